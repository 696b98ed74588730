/** The words for steps, roles and outcomes, and the times in a case's history. */

import { staffName } from "../../api/session";
import { labels, t } from "../../i18n";
import { date, timeWithSeconds } from "../../ui/format";

export const actionLabel = labels({
  ack: t("确认受理", "Take"),
  dispatch: t("派人", "Send somebody"),
  depart: t("已出发", "On the way"),
  arrive: t("已到场", "Arrived"),
  feedback: t("反馈结果", "Report back"),
  verify: t("核实", "Verify"),
  close: t("办结", "Close"),
  reopen: t("重开", "Reopen"),
  silence: t("静默", "Silence"),
  reassign: t("转派", "Reassign"),
  escalate: t("上报", "Escalate"),
  inform: t("抄报", "Inform next level"),
  merge: t("并案", "Merge"),
  call: t("通话", "Call"),
  handover: t("交接班", "Handover"),
});

const relationLabel = labels({
  resident: t("本人", "the resident"),
  child: t("子女", "child"),
  spouse: t("配偶", "spouse"),
  guardian: t("监护人", "guardian"),
  neighbour: t("邻居", "neighbour"),
  volunteer: t("志愿者", "volunteer"),
  grid_worker: t("网格员", "grid worker"),
  centre: t("指挥中心", "centre"),
  fallback: t("兜底联系人", "fallback"),
  assignee: t("承办人", "assignee"),
  machine: t("系统", "system"),
});

/** What somebody is to a case, or what a colleague is called. */
export const roleLabel = (name: string): string => relationLabel(staffName(name));

export const levelLabel = labels({ 0: t("本人", "the resident"), 1: t("家属或邻居", "family or neighbour"), 2: t("网格", "grid"), 3: t("指挥中心", "centre") });

export const conditionLabel = labels({
  pending: t("待定", "Pending"),
  firing: t("仍在报警", "Still firing"),
  clearing: t("缓解中", "Clearing"),
  cleared: t("已解除", "Cleared"),
});

export const TAKING_LAPSES = t(
  "受理后须在期限内派人或反馈结果，否则退回“待确认”并继续升级。",
  "Once a case is taken, send somebody or report back by its deadline. Otherwise it is untaken again, and escalates.",
);

export const SETTLED = "settled_by_telephone";
/** What is known by telephone, so that nobody has to be sent. */
export const BY_TELEPHONE = [SETTLED, "false_alarm", "test", "duplicate"];

export const OUTCOMES = {
  handled: t("已处置", "Handled"),
  settled_by_telephone: t("属实，已电话处置", "Real, settled by telephone"),
  helped_at_home: t("居家处置", "Helped at home"),
  taken_to_hospital: t("已送医", "Taken to hospital"),
  found_dead: t("发现已去世", "Found dead"),
  pipe_replaced: t("已更换管道", "Pipe replaced"),
  device_replaced: t("已更换设备", "Device replaced"),
  false_alarm: t("误报", "False alarm"),
  test: t("测试", "Test"),
  duplicate: t("重复", "Duplicate"),
};

const CHECK_IN_ENDS = {
  well: t("答复平安", "Is well"),
  moved: t("恢复活动", "Somebody moved"),
  unreachable: t("无法询问", "Nobody could be asked"),
};
export const outcomeLabel = labels({ ...OUTCOMES, ...CHECK_IN_ENDS, withdrawn: t("已撤回", "Withdrawn") });

export const checkInLabel = labels({
  ...CHECK_IN_ENDS,
  help: t("需要帮助", "Needs help"),
  unanswered: t("无人应答", "Nobody answered"),
  overtaken: t("提前转人工", "Staff or another alarm came first"),
});

export const receiptLabel = labels({
  received: t("手机已收到", "Received"),
  failed: t("运营商未能送达", "The carrier failed"),
  picked_up: t("已接听", "Picked up"),
  no_answer: t("未接听", "Not picked up"),
});

export const CALL_RESULTS = {
  reached: t("已接通", "Reached"),
  no_answer: t("未接通", "No answer"),
  busy: t("占线", "Busy"),
  wrong_number: t("号码有误", "Wrong number"),
};
export const callResultLabel = labels(CALL_RESULTS);

const MOMENT = /\d{4}-\d\d-\d\dT[\d:.]+(?:Z|[+-]\d\d:\d\d)/g;

export const momentText = (us: number): string => `${date(us).slice(5)} ${timeWithSeconds(us)}`;

/** Puts the times in what the node wrote into the district's zone. */
export const withLocalTimes = (text: string): string =>
  text.replace(MOMENT, (moment) => (Date.parse(moment) ? momentText(Date.parse(moment) * 1000) : moment));
