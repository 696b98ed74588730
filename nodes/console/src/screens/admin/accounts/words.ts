import { rpc, type Api, type Input } from "../../../api/client";
import { labels, t } from "../../../i18n";
import { announce } from "../../../ui/actions";

export type Directory = Api["ListAccountsResponse"];

export const accountPath = (name: string): string => `/admin/accounts/${encodeURIComponent(name)}`;

/** The English title of a role is a phrase, so its name is shown. */
export function roleLabel({ roles }: Directory, name: string): string {
  return t(roles.find((role) => role.name === name)?.title_zh ?? name, name.replaceAll("_", " "));
}

export function rightLabel({ rights }: Directory, code: string): string {
  const right = rights.find((each) => each.code === code);
  return right ? t(right.title_zh, right.title) : code;
}

export const classLabel = labels({
  open: t("公开", "open"),
  internal: t("内部", "internal"),
  personal: t("个人信息", "personal"),
  sensitive: t("敏感个人信息", "sensitive"),
});

/** Of the audit log, and of proposals. */
export const actionLabel = labels({
  sign_in: t("登录", "Signed in"),
  fail: t("登录失败", "Failed to sign in"),
  end: t("结束会话或令牌", "Ended a session or token"),
  found: t("创建首个账号", "Made the first account"),
  set_account: t("设置账号和角色", "Set an account"),
  set_password: t("设置密码", "Set a password"),
  reset: t("在服务器上重置密码", "Reset a password at a node"),
  lock: t("锁定账号", "Locked an account"),
  unlock: t("解锁账号", "Unlocked an account"),
  remove: t("删除账号", "Removed an account"),
  issue_token: t("签发令牌", "Issued a token"),
  set_feeds: t("设置可报送的数据", "Set feeds"),
  set_role: t("定义角色", "Defined a role"),
  drop_role: t("删除角色", "Dropped a role"),
  set_settings: t("修改安全设置", "Changed security settings"),
  agree: t("同意提案", "Agreed to a proposal"),
  decline: t("驳回提案", "Declined a proposal"),
  totp_enrol: t("开始绑定动态口令", "Began to enrol an authenticator"),
  totp_confirm: t("绑定动态口令", "Enrolled an authenticator"),
  totp_reset: t("重置动态口令", "Reset an authenticator"),
  issue_join: t("邀请节点", "Invited a node"),
  use_join: t("节点加入", "A node joined"),
  test_channel: t("测试通知渠道", "Tested a channel"),
  break_glass: t("紧急查看", "Emergency access"),
  review: t("复核紧急查看", "Reviewed an emergency"),
  refused: t("被拒绝", "Was refused"),
  read_access_log: t("查看访问记录", "Read the audit log"),
  portrait: t("查看居民画像", "Opened a portrait"),
  search: t("查找居民", "Searched for residents"),
  list: t("查看名单", "Read a list"),
  housemates: t("查看同住人", "Saw housemates"),
  reveal: t("查看姓名和号码", "Revealed names and numbers"),
  set_identity: t("修改身份信息", "Changed an identity"),
  correct: t("更正记录", "Corrected a record"),
  record_visit: t("记录走访", "Recorded a visit"),
  set_source: t("接入或修改数据源", "Added or changed a source"),
  remove_source: t("删除数据源", "Removed a source"),
  set_channel: t("设置通知渠道", "Set up a channel"),
  acknowledge_uncovered: t("接受险情失去防护", "Acknowledged an uncovered danger"),
  set_task_rules: t("修改任务规则", "Changed the task rules"),
  record_absence: t("登记离家", "Recorded an absence"),
  record_change: t("登记情况变化", "Recorded a change in a life"),
  check_change: t("查看同住人和设备", "Saw housemates and devices"),
  end_absence: t("结束离家", "Ended an absence"),
  record_assessment: t("记录评估", "Recorded an assessment"),
  cases: t("查看预警案件", "Saw cases"),
  subsidies: t("办理补贴", "Worked on subsidies"),
  decision: t("查看决定", "Saw a decision"),
  score: t("调用模型", "Asked a model"),
  watch_scores: t("查看实时评分", "Watched scores"),
  try_rules: t("试算预警规则", "Tried alert rules"),
  query: t("SQL 查询", "Ran a query"),
  report: t("查看报表", "Ran a report"),
  export: t("导出个人数据", "Exported a person's data"),
  import: t("导入数据", "Imported data"),
  review_matches: t("核对疑似重复", "Reviewed matches"),
  devices: t("查看设备", "Saw devices"),
  dead_letters: t("查看被拒数据", "Saw rejected input"),
  list_erasures: t("查看已删除人员", "Listed erasures"),
});

/** Takes a step with an account, and says whether it was done or only proposed. */
export async function step(request: Input<"Access/StepAccount">, done: string): Promise<boolean> {
  const { waits } = await rpc("Access/StepAccount", request);
  announce(
    waits
      ? t(`尚未生效：提案 ${waits} 等待另一位管理员批准`, `Not in force yet: proposal ${waits} waits for another administrator`)
      : done,
  );
  return !waits;
}
