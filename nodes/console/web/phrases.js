// @ts-check
// What the node says in English, for the Chinese page. What people wrote stays as they wrote it.

import {language, word} from "./words.js";

/** A number of seconds in its largest whole unit. @param {string} text */
function seconds(text) {
  const s = Number(text);
  if (s % 3600 === 0) return `${s / 3600}小时`;
  return s % 60 === 0 ? `${s / 60}分钟` : `${s}秒`;
}

/** @type {[RegExp, (...found: string[]) => string][]} */
const REASONS = [
  [/(\d+) readings of (\w+) at or (over|under) ([\d.]+) within (\d+) s/g,
    (_, n, kind, side, limit, s) => `${seconds(s)}内${word(kind)}读数${side === "over" ? "达到或高于" : "达到或低于"}${limit}共${n}次`],
  [/(\d+) of (\d+) readings of (\w+) at or (over|under) ([\d.]+)/g,
    (_, n, of, kind, side, limit) => `${word(kind)}${of}次读数中${n}次${side === "over" ? "达到或高于" : "达到或低于"}${limit}`],
  [/(\w+) at or (over|under) ([\d.]+) for (\d+) s/g,
    (_, kind, side, limit, s) => `${word(kind)}${side === "over" ? "达到或高于" : "达到或低于"}${limit}持续${seconds(s)}`],
  [/(\w+) at or (over|under) ([\d.]+), changing ([\d.]+) a minute/g,
    (_, kind, side, limit, slope) => `${word(kind)}${side === "over" ? "达到或高于" : "达到或低于"}${limit}，每分钟变化${slope}`],
  [/no (movement|door) since (\S+) \((\S+) local time\), for (\d+) h (\d+) min/g,
    (_, what, _at, local, h, min) => `自当地时间${local}起${what === "door" ? "未开门" : "无活动"}已${h}小时${min}分`],
  [/the longest (?:usual silence between (\d+) and (\d+) o'clock|time between two doors) is (not known|(\d+) h (\d+) min)/g,
    (_, from, to, span, h, min) => `${from ? `${from}至${to}时平常最长静止` : "平常两次开门最长间隔"}${span === "not known" ? "未知" : `${h}小时${min}分`}`],
  [/the last was the door, so that somebody may be out/g, () => "最后是开门，可能外出"],
  [/breath was seen until (\S+)/g, (_, at) => `${at}前仍有呼吸`],
  [/the battery of (\S+) is at (\d+) %/g, (_, device, percent) => `${device}电量${percent}%`],
  [/, (\d+) days are left/g, (_, days) => `，还可用${days}天`],
  [/(\S+) was last heard at (\S+)/g, (_, device, at) => `${device}最后一次上报于${at}`],
  [/out of bed since (\S+)/g, (_, at) => `自${at}起离床`],
  [/the (\w+) sensor changed (\d+) times within (\d+) s/g, (_, kind, n, s) => `${word(kind)}传感器${seconds(s)}内变动${n}次`],
  [/nobody is on duty, fall-back recipient (\S+)/g, (_, who) => `无人值班，通知兜底联系人${word(who)}`],
  [/nobody is told: explained by (\S+)/g, (_, by) => `不通知，已由${by}说明`],
  [/nobody is told: silence (\S+)/g, (_, by) => `不通知，处于静默${by}`],
  [/told again level (\d): /g, (_, level) => `再次通知第${level}级：`],
  [/told level (\d): /g, (_, level) => `通知第${level}级：`],
  [/\btold /g, () => "通知"],
  [/\blevel (\d): /g, (_, level) => `第${level}级：`],
  [/; doubtful: /g, () => "；存疑："],
  [/its id was used before/g, () => "事件编号曾被使用"],
  [/it is the first reading after a restart/g, () => "设备重启后的首个读数"],
  [/it repeats the device's last state/g, () => "与设备上次状态相同"],
  [/the device's clock says (\S+)/g, (_, at) => `设备时钟为${at}`],
  [/no valid (\w+)/g, (_, field) => `${field === "event_time_us" ? "时间" : field === "event_id" ? "事件编号" : field}缺失或无效`],
  [/fired again: /g, () => "再次报警："],
  [/corrected: /g, () => "更正："],
  [/no longer suppressed/g, () => "不再静默"],
  [/\((\w+)\)/g, (all, role) => word(role) === role ? all : `（${word(role)}）`],
  [/^(\w+): /g, (all, kind) => word(kind) === kind ? all : `${word(kind)}：`],
];

/** Why the machine did something. @param {string} text */
export function reason(text) {
  if (language.now !== "zh") return text;
  return REASONS.reduce((said, [pattern, write]) => said.replace(pattern, write), text);
}

/** What a person did and wrote, `ack: note [outcome test]`: their words stay. @param {string} text */
export function deed(text) {
  if (language.now !== "zh") return text;
  const found = /^(\w+)(?:: ([^]*))?$/.exec(text);
  return found && word(found[1]) !== found[1] ? word(found[1]) + (found[2] ? `：${found[2]}` : "") : text;
}

/** @type {[RegExp, (...found: string[]) => string][]} */
const REFUSALS = [
  [/^cannot (\w+) alert (\S+) in state (\w+): ([^;]*)(?:; possible now: (.*))?$/,
    (_, action, _id, state, _why, others) => `现在是“${word(state)}”，不能${word(action)}${others ? `；可以：${others.split(", ").map(word).join("、")}` : ""}`],
  [/^closing needs an outcome.*$/, () => "办结需要填写结果"],
  [/^say who has it in hand from now on.*$/, () => "请填写转给谁"],
  [/^say who acts.*$/, () => "请填写处置人"],
  [/^alert (\S+) may be silenced for (\d+) seconds from the first time on, (\d+) seconds ago: for (\d+) more.*$/,
    (_, _id, limit, _ago, left) => `本条最多静默${seconds(limit)}，还剩${seconds(left)}`],
  [/^alert (\S+) may be silenced for (\d+) seconds.*$/, (_, _id, limit) => `本条最多静默${seconds(limit)}`],
  [/^(\S+) may not hear of alert .*$/, (_, who) => `${who}不能接手：居民未同意告知此人`],
  [/^no alert "(.*?)".*$/, (_, id) => `没有预警“${id}”`],
  [/^alert (\S+) is closed: merge into an open one$/, (_, id) => `${id}已办结，请并入未办结的预警`],
  [/^no resident "(.*)"$/, (_, key) => `没有居民“${key}”`],
];

/** Why the node refused. @param {string} text */
export function refusal(text) {
  if (language.now !== "zh") return text;
  const known = REFUSALS.find(([pattern]) => pattern.test(text));
  return known ? text.replace(known[0], known[1]) : text;
}
