/** The words of a case's history. What the node writes in English is put into Chinese, and what people wrote stays. */

import { staffName } from "../../api/session";
import { labels, language, t } from "../../i18n";
import { date, timeWithSeconds } from "../../ui/format";
import { bandLabel } from "../models/words";
import { eventKindLabel, kindLabel } from "./words";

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

const WAYS: Record<string, string> = { device: "设备", link: "链接" };

export const CALL_RESULTS = {
  reached: t("已接通", "Reached"),
  no_answer: t("未接通", "No answer"),
  busy: t("占线", "Busy"),
  wrong_number: t("号码有误", "Wrong number"),
};
export const callResultLabel = labels(CALL_RESULTS);

type Phrases = [RegExp, (...found: string[]) => string][];

export function seconds(text: string): string {
  const count = Number(text);
  if (count % 3600 === 0) return `${count / 3600}小时`;
  return count % 60 === 0 ? `${count / 60}分钟` : `${count}秒`;
}

const beyond = (side: string): string => (side === "over" ? "达到或高于" : "达到或低于");

const EVENT_FIELDS: Record<string, string> = {
  event_time_us: "时间",
  event_id: "事件编号",
  device_id: "设备编号",
  source: "来源",
  kind: "类型",
  value: "数值",
  unit: "单位",
  attributes: "附加属性",
};

const REASONS: Phrases = [
  [/^check-in: asked /g, () => "平安确认：询问"],
  [
    /^check-in: (late answer )?(\w+)(?:, from (.*) by (\S+))?$/g,
    (_, late, result, who, way) => `平安确认：${late ? "迟到的答复，" : ""}${checkInLabel(result)}${who ? `（${who}，经${WAYS[way] ?? way}）` : ""}`,
  ],
  [/no model reads its samples, so it detects no fall/g, () => "没有模型读取它的加速度数据，无法发现跌倒"],
  [/^closed by the check-in/g, () => "经平安确认办结"],
  [/^receipt: (.*) by (\S+): (\w+)$/g, (_, who, channel, status) => `回执：${who}，${channel}，${receiptLabel(status)}`],
  [/^new alarm: (\w+)/g, (_, kind) => `再次报警：${eventKindLabel(kindLabel(kind))}`],
  [/^level (\d) cannot be reached(: )?/g, (_, level, more) => `第${level}级无法联系${more ? "，" : ""}`],
  [/^the family was asked already(: )?/g, (_, more) => `已询问过家属${more ? "，" : ""}`],
  [/nobody has moved since the check-in of (\S+)/g, (_, id) => `${id}的平安确认之后仍无活动`],
  [/help was asked for at the check-in of ([\w-]+)/g, (_, id) => `在${id}的平安确认中答复需要帮助`],
  [
    /(\d+) readings of (\w+) at or (over|under) ([\d.]+) within (\d+) s/g,
    (_, n, kind, side, limit, s) => `${seconds(s)}内${eventKindLabel(kind)}读数${beyond(side)}${limit}共${n}次`,
  ],
  [
    /(\d+) of (\d+) readings of (\w+) at or (over|under) ([\d.]+)/g,
    (_, n, of, kind, side, limit) => `${eventKindLabel(kind)}${of}次读数中${n}次${beyond(side)}${limit}`,
  ],
  [
    /(\w+) at or (over|under) ([\d.]+) for (\d+) s/g,
    (_, kind, side, limit, s) => `${eventKindLabel(kind)}${beyond(side)}${limit}持续${seconds(s)}`,
  ],
  [
    /(\w+) at or (over|under) ([\d.]+), changing ([\d.]+) a minute/g,
    (_, kind, side, limit, slope) => `${eventKindLabel(kind)}${beyond(side)}${limit}，每分钟变化${slope}`,
  ],
  [
    /no (movement|door) since (\S+) \((\S+) local time\), for (\d+) h (\d+) min/g,
    (_, what, _at, local, h, min) => `自当地时间${local}起${what === "door" ? "未开门" : "无活动"}已${h}小时${min}分`,
  ],
  [
    /the longest (?:usual silence between (\d+) and (\d+) o'clock|time between two doors) is (not known|(\d+) h (\d+) min)/g,
    (_, from, to, span, h, min) =>
      `${from ? `${from}至${to}时平常最长静止` : "平常两次开门最长间隔"}${span === "not known" ? "未知" : `${h}小时${min}分`}`,
  ],
  [
    /the front door was used at \S+ \((\S+) local time\); in (\d+) min nobody was seen indoors/g,
    (_, local, min) => `当地时间${local}开过入户门，此后${min}分钟室内无人活动`,
  ],
  [
    /the front door was used (\d+) times in an hour; (\d+) are usual at night/g,
    (_, uses, usual) => `一小时内开入户门${uses}次，平常夜间为${usual}次`,
  ],
  [/event (\S+) of (\S+) came late: somebody was in/g, (_, id, at) => `${at}的事件${id}迟到，当时有人在家`],
  [/the last was the door, so that somebody may be out/g, () => "最后是开门，可能外出"],
  [/breath was seen until (\S+)/g, (_, at) => `${at}前仍有呼吸`],
  [/the battery of (\S+) is at (\d+) %/g, (_, device, percent) => `${device}电量${percent}%`],
  [/, (\d+) days are left/g, (_, days) => `，还可用${days}天`],
  [/(\S+) was last heard at (\S+)/g, (_, device, at) => `${device}最后一次上报于${at}`],
  [/it reports, but has never sent a reading of (\w+)/g, (_, kind) => `设备在线，但从未上报${eventKindLabel(kind)}读数`],
  [/an alarm field is not understood: /g, () => "有报警字段无法识别，请核实："],
  [/out of bed since (\S+)/g, (_, at) => `自${at}起离床`],
  [
    /the (\w+) sensor changed (\d+) times within (\d+) s/g,
    (_, kind, n, s) => `${eventKindLabel(kind)}传感器${seconds(s)}内变动${n}次`,
  ],
  [/\bno (\w+) by (\S+): /g, (_, step, at) => `到 ${at} 仍未${actionLabel(step)}，`],
  [/the silence ended/g, () => "静默结束"],
  [/a resident was erased/g, () => "一位居民的信息已删除"],
  [/consent was withdrawn, told no more: /g, () => "居民已撤回同意，不再通知："],
  [/suppressed: explained by (\S+)/g, (_, by) => `不通知，已由${by}说明`],
  [/it was the test of (\S+)/g, (_, silence) => `属于静默${silence}的测试`],
  [/nobody on the roster of ([^;,]+)/g, (_, place) => `${place}的值班表上无人`],
  [/ is absent and nobody stands in/g, () => "请假且无人替班"],
  [/ stands in for /g, () => "替班，代"],
  [/ was reached late, by a notice \(\w+\) that was taken back/g, () => "迟收到一条已撤回的通知"],
  [/told that (\S+) is closed/g, (_, id) => `已告知${id}办结`],
  [/nobody is on duty, fall-back recipient (\S+)/g, (_, who) => `无人值班，通知兜底联系人${roleLabel(who)}`],
  [/nobody is told: explained by (\S+)/g, (_, by) => `不通知，已由${by}说明`],
  [/(?:still )?nobody is told: silence (\S+)/g, (_, by) => `不通知，处于静默${by}`],
  [/told again level (\d): /g, (_, level) => `再次通知第${level}级：`],
  [/told level (\d): /g, (_, level) => `通知第${level}级：`],
  [/\btold /g, () => "通知"],
  [/\blevel (\d): /g, (_, level) => `第${level}级：`],
  [/; doubtful: /g, () => "；存疑："],
  [/it came (\d+) h (\d+) min late/g, (_, h, min) => `迟到${h}小时${min}分`],
  [/it has an unknown field/g, () => "含有未知字段"],
  [/its sender works in another region/g, () => "发送方属于其他辖区"],
  [/it sent a flood of doubtful alarms/g, () => "该来源发来大量存疑报警"],
  [/it sent alarms that are over a week old, without replay/g, () => "该来源发来一周以前的报警，未标记为历史数据"],
  [/it sent a message that cannot be read, which is among the dead letters/g, () => "发来无法识别的消息，可能是报警，请查看死信"],
  [/found of (\S+): (\w+)$/g, (_, device, kind) => `${device}：${kindLabel(kind)}`],
  [/its id was used before/g, () => "事件编号曾被使用"],
  [/it is the first reading after a restart/g, () => "设备重启后的首个读数"],
  [/it repeats the device's last state/g, () => "与设备上次状态相同"],
  [/the device's clock says (\S+)/g, (_, at) => `设备时钟为${at}`],
  [/no valid (\w+)/g, (_, field) => `${EVENT_FIELDS[field] ?? field}缺失或无效`],
  [/this person is recorded as away/g, () => "本人已登记离家"],
  [/(every|some)body who lives here is recorded as away/g, (_, who) => (who === "every" ? "全家已登记离家" : "有住户已登记离家")],
  [/(\d+) of (\d+) homes of \S+ fell silent together and cannot be monitored/g, (_, some, all) => `${all}户中有${some}户同时失联，无法监测`],
  [/^(?:\S+ \S+: )?score ([\d.]+)(?:, band (\w*))?/g, (_, score, band) => `评分 ${score}${band ? `（${bandLabel(band)}）` : ""}`],
  [/(\p{Script=Han}[^;/]*) \/ [^;]*/gu, (_, chinese) => chinese],
  [/a drill, started by (\S+)/g, (_, who) => `演练，由${staffName(who)}发起`],
  [/fired again: /g, () => "再次报警："],
  [/corrected: /g, () => "更正："],
  [/released: (\S+) has lost access/g, (_, who) => `${staffName(who)}已无权处置，退回待办`],
  [/\b(centre|district)\b(?!\))/g, (_, word) => (word === "centre" ? "指挥中心" : "全区")],
  [/no longer suppressed/g, () => "不再静默"],
  [/\((\w+)\)/g, (all, role) => (roleLabel(role) === role ? all : `（${roleLabel(role)}）`)],
  [/^(\w+): /g, (all, kind) => (actionLabel(kindLabel(kind)) === kind ? all : `${actionLabel(kindLabel(kind))}：`)],
];

const MOMENT = /\d{4}-\d\d-\d\dT[\d:.]+(?:Z|[+-]\d\d:\d\d)/g;

export const momentText = (us: number): string => `${date(us).slice(5)} ${timeWithSeconds(us)}`;

/** Why the machine did something, with times in the district's zone. */
export function reasonText(text: string): string {
  const said = language === "zh" ? REASONS.reduce((sofar, [pattern, write]) => sofar.replace(pattern, write), text) : text;
  return said.replace(MOMENT, (moment) => (Date.parse(moment) ? momentText(Date.parse(moment) * 1000) : moment));
}

const DETAIL_TITLES: Record<string, string> = {
  outcome: t("结果", "outcome"),
  to: t("对象", "to"),
  reference: t("附件编号", "reference"),
};

/** What a person did, from a line such as `feedback: NOTE [outcome test]; told li (centre)`. */
export function deedText(text: string): string {
  const [, action = "", note = "", details = "", told] =
    /^(\w+):? ?([^]*?)((?: ?\[(?:outcome|to|reference) [^\]]*\])*)(?:; (told [^;]*))?$/.exec(text) ?? [];
  if (actionLabel(action) === action) return text;
  const parts = Array.from(
    details.matchAll(/\[(\w+) ([^\]]*)\]/g),
    ([, name = "", value = ""]) => `${DETAIL_TITLES[name]} ${name === "outcome" ? callResultLabel(outcomeLabel(value)) : staffName(value)}`,
  );
  const own = action === "handover" ? note.replace(/^from (.*) to /, "$1 → ") : note;
  return [actionLabel(action), own, ...parts, told && reasonText(told)].filter(Boolean).join(" · ");
}
