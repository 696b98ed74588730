import { labels, t } from "../../i18n";
import type { Tone } from "../../ui/layout";

export const stateLabel = labels({
  waiting: t("待审批", "Waiting"),
  granted: t("发放中", "Granted"),
  held: t("暂停发放", "On hold"),
  refused: t("不予批准", "Refused"),
  stopped: t("已停发", "Stopped"),
  ended: t("已终止", "Ended"),
});

const TONES: Record<string, Tone> = {
  waiting: "info",
  granted: "success",
  held: "warning",
  in_force: "success",
  drafted: "info",
  approved: "info",
  sealed: "info",
  sent: "warning",
  answered: "success",
  reconciled: "success",
};

/** Of the state of an application, a policy's text or a batch. */
export const stateTone = (state: string): Tone => TONES[state] ?? "secondary";

export const stageLabel = labels({
  accept: t("受理", "Accept"),
  check: t("初审", "Check"),
  visit: t("入户调查", "Home visit"),
  post: t("公示", "Post in public"),
  review: t("定期复核", "Periodic review"),
  proof_of_life: t("生存认证", "Proof of life"),
});

export const CHANNELS = {
  counter: t("窗口", "Counter"),
  visit: t("上门", "At home"),
  telephone: t("电话", "Telephone"),
  online: t("网上", "Online"),
};

export const channelLabel = labels({
  ...CHANNELS,
  automatic: t("免申即享", "Without applying"),
  take_over: t("从原系统转入", "Taken over"),
});

export const matchLabel = labels({
  full: t("符合条件", "Entitled"),
  partial: t("尚缺信息", "Facts are missing"),
  none: t("不符合条件", "Not entitled"),
});

export const paysLabel = labels({
  month: t("按月发放", "Monthly"),
  quarter: t("按季发放", "Quarterly"),
  quarter_in_advance: t("按季预发", "Quarterly in advance"),
  year: t("按年发放", "Yearly"),
  once: t("一次性发放", "Once"),
});

const GROUNDS = {
  policy: t("按政策", "By the policy"),
  manual: t("人工核定", "Set by a person"),
  cut_waits: t("调减待审批", "A cut waits"),
  paid_elsewhere: t("已随原家庭发放", "Paid with the former household"),
  raise_waits: t("调增待审批", "A raise waits"),
  facts_missing: t("缺少信息", "Facts are missing"),
  stopped: t("已停发", "Stopped"),
  gone: t("死亡或迁出", "Died or left"),
  excluded: t("与其他补贴互斥", "Excluded by another benefit"),
  outdone: t("已按更高一项发放", "A higher benefit is paid"),
  duplicate: t("本户已另有一份", "The household has another grant"),
};

export const groundLabel = labels(GROUNDS);

/** The exceptions and changes of a batch's line. */
export const markLabel = labels({
  ...GROUNDS,
  not_due: t("已不应发放", "No longer due"),
  unsupported: t("政策不支持此金额", "Not supported by the policy"),
  listed_as_paid: t("名单显示该月已发放，待决定", "Listed as paid: waits for a decision"),
  list_differs: t("与名单所列金额不符", "A list states another amount"),
  above_ceiling: t("超过限额", "Above the ceiling"),
  challenged: t("有群众异议", "Challenged"),
  review_overdue: t("复核逾期", "Review overdue"),
  proof_of_life_overdue: t("生存认证逾期", "Proof of life overdue"),
  other_payee: t("他人代领", "Another payee"),
  payee_dead: t("收款人已故", "The payee has died"),
  no_account: t("无银行账号", "No account"),
  account_closed: t("账户已销户", "Account closed"),
  other_holder: t("他人名下账户", "Somebody else's account"),
  shared_account: t("多人共用账号", "Shared account"),
  paid_anyway: t("名单显示已发，仍然发放", "Paid although a list has it"),
  new: t("新增", "New"),
  raised: t("调增", "Raised"),
  lowered: t("调减", "Lowered"),
  arrears: t("补发", "Arrears"),
  retry: t("重发", "Another attempt"),
  offset: t("抵扣", "Offset"),
  payee_changed: t("收款人变更", "Payee changed"),
  account_changed: t("账号变更", "Account changed"),
  absent: t("上月有、本月无", "Paid last month, absent now"),
});

export const batchLabel = labels({
  drafted: t("待审核", "To be approved"),
  approved: t("已审核", "Approved"),
  sealed: t("待送银行", "To be sent"),
  sent: t("待银行回盘", "At the bank"),
  answered: t("已回盘", "Answered"),
  reconciled: t("已对账", "Reconciled"),
  closed: t("已结账", "Closed"),
  cancelled: t("已作废", "Cancelled"),
});

export const textLabel = labels({
  waiting: t("待批准", "To be approved"),
  in_force: t("施行中", "In force"),
  replaced: t("已被替代", "Replaced"),
  withdrawn: t("已撤销", "Withdrawn"),
});

export const REASON = t("理由", "Reason");
export const POLICY = t("补贴项目", "Policy");
export const NONE = "—";

/** Spells out a lookup such as `by 年龄: [80, 89, 50元], [90, 100元]`. */
export function formulaOf({ formula }: { formula: string }): string {
  const [, amount = "", condition] = /^(.*?)(?:, if (.*))?$/s.exec(formula) ?? [];
  const [, fact, rows] = /^by (.*?): \[(.*)\]$/s.exec(amount) ?? [];
  const lines = rows?.split("], [").map((row) => {
    const cells = row.split(", ");
    const from = /^\d/.test(row) ? t(`${cells[0]} 起`, `from ${cells[0]}`) : cells[0];
    return `${fact} ${cells.length > 2 ? `${cells[0]}–${cells[1]}` : from}${t("：", ": ")}${cells.at(-1)}`;
  });
  return [condition && t(`当 ${condition} 时`, `if ${condition}`), ...(lines ?? [amount])].filter(Boolean).join("\n");
}
