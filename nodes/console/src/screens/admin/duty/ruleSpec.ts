/** The form for a rule set. deploy/examples/rules.toml explains the keys. */

import { t } from "../../../i18n";
import { eventKindLabel, kindLabel, severityLabel } from "../../desk/words";
import {
  asArray,
  asObject,
  listed,
  optionLabel,
  span,
  type Json,
  type JsonObject,
  type Options,
  type Spec,
} from "../editor/spec";
import {
  alert,
  below,
  family,
  flag,
  GRADE,
  group,
  keep_s,
  NEW_CASE,
  number,
  OFF,
  optional,
  RAISES,
  raising,
  rare,
  seconds,
  threshold,
  TIMES,
  WHEN,
  when,
  within_s,
} from "./ruleParts";
import { ALERT_KINDS, STEPS } from "./words";

/** `units` has the unit of each kind of event, and `deviceKinds` the register's kinds of devices. */
export function ruleSpec(units: Map<string, string>, deviceKinds: Options): Spec {
  const unit = (kind: Json): string => (["1", undefined].includes(units.get(String(kind))) ? "" : ` ${units.get(String(kind))}`);
  const sensor = (kind: Json): string => (kind === "presence" ? t("有人活动", "Any movement") : eventKindLabel(String(kind)));
  const sensors: Options = [...units.keys()].map((code) => [code, sensor(code) + unit(code)]);
  const kind = { type: "choice", label: t("监测项", "Readings of"), options: sensors } satisfies Spec;
  const reading = (it: JsonObject): string =>
    it.kind === "presence" ? sensor(it.kind) : `${sensor(it.kind)} ${it.below ? "≤" : "≥"} ${it.threshold ?? ""}${unit(it.kind)}`;
  function condition(rule: JsonObject): string {
    const [count, within] = [rule.count, span(rule.within_s)];
    const how = rule.for_s
      ? t(`持续 ${span(rule.for_s)}`, `for ${span(rule.for_s)}`)
      : rule.slope_per_min
        ? t(`每分钟变化 ${rule.slope_per_min}`, `changing by ${rule.slope_per_min} a minute`)
        : rule.of
          ? t(`连续 ${rule.of} 次中有 ${count} 次`, `${count} of ${rule.of} readings`)
          : t(`${within}内 ${count} 次`, `${count} × in ${within}`);
    return [reading(rule), how, rule.when && rule.when !== "always" && optionLabel(WHEN, rule.when)]
      .filter(Boolean)
      .join(t("，", ", "));
  }

  const alerts = family(
    t("读数超限", "Readings beyond a threshold"),
    t("添加读数规则", "Add a threshold rule"),
    (rule) => raising(rule, condition(rule)),
    {
      ...NEW_CASE,
      kind: "",
      threshold: 1,
      count: 1,
      within_s: 60,
      when: "always",
      of: 0,
      for_s: 0,
      for_cap_s: 0,
      keep_s: 0,
      debounce_ms: 0,
      paging_age_s: 0,
    },
    {
      ...RAISES,
      kind,
      threshold,
      count: number(t("达到次数", "Matching readings")),
      within_s,
      when,
      below,
      ...rare({
        for_s: seconds(t("改为按持续时间", "Instead: lasting for"), OFF),
        for_cap_s: seconds(t("多久未解除也预警", "Also if not revoked for"), OFF),
        of: number(t("改为按连续几次读数", "Instead: among so many in a row"), OFF),
        slope_per_min: optional(t("改为按每分钟变化量", "Instead: change a minute"), t("留空表示不用", "Empty turns it off")),
        clear: optional(t("解除值", "Clears at"), t("留空即阈值", "Empty: the threshold")),
        keep_s,
        debounce_ms: number(t("去抖（毫秒）", "Debounce (ms)")),
        paging_age_s: seconds(
          t("迟到多久不再预警", "Ignore readings older than"),
          t("0 表示按通用设置", "0: as in the general settings"),
        ),
      }),
    },
  );

  const part = { kind: "", threshold: 1, below: false };
  const together = family(
    t("多个传感器同时", "Several sensors together"),
    t("添加组合规则", "Add a combined rule"),
    (rule) => raising(rule, listed(asArray(rule.parts).map((each) => reading(asObject(each))))),
    { ...NEW_CASE, parts: [part, part], need: 0, within_s: 300, keep_s: 0 },
    {
      ...RAISES,
      within_s,
      need: number(t("需满足几项", "Parts needed"), t("0 表示全部", "0: all")),
      keep_s,
      parts: {
        type: "list",
        label: t("条件", "Parts"),
        add: t("添加条件", "Add a part"),
        blank: part,
        item: group("", { kind: { ...kind, options: [...sensors, ["presence", sensor("presence")]] }, threshold, below }),
      },
    },
  );

  const inactivity = family(
    t("长时间无活动", "Inactivity"),
    t("添加无活动规则", "Add an inactivity rule"),
    (rule) => raising(rule, t(`超过 ${rule.limit_h} 小时`, `after ${rule.limit_h} h`)),
    {
      ...NEW_CASE,
      kinds: [],
      limit_h: 6,
      habit_times: 1.5,
      night_times: 0,
      asleep_h: 0,
      after_door_h: 0,
      first_week_h: 0,
      known_days: 7,
      deaf_beats: 0,
      deaf_grace_h: 0,
    },
    {
      ...RAISES,
      limit_h: number(t("无活动小时数", "Hours without movement")),
      habit_times: number(t("且超过平时的几倍", "And times the home's habit"), OFF),
      kinds: { type: "choices", label: t("哪些算活动", "What counts as movement"), options: sensors },
      ...rare({
        at_night: flag(t("夜间也计时", "Night hours count like day hours")),
        night_times: number(t("夜间须超过平时的几倍", "At night, times the habit"), OFF),
        asleep_h: number(t("测到呼吸时的小时数", "Hours while breath is seen"), OFF),
        after_door_h: number(t("出门之后的小时数", "Hours after the front door"), OFF),
        first_week_h: number(t("新装期间的小时数", "Hours in a new home"), OFF),
        known_days: number(t("新装期天数", "Days that a home is new")),
        deaf_beats: number(t("丢几次心跳后不判断", "Missed heartbeats that suspend it"), OFF),
        deaf_grace_h: number(t("恢复后宽限小时数", "Hours of grace after that")),
      }),
    },
  );

  const outings = family(
    t("外出未归", "Outings"),
    t("添加外出规则", "Add an outing rule"),
    (rule) => {
      const [away, ring] = [span(rule.away_s), span(rule.ring_s)];
      const times = rule.ring_s ? t(`${away}后询问，${ring}后报警`, `asks after ${away}, rings after ${ring}`) : away;
      return raising(rule, `${optionLabel(WHEN, rule.when)} ${times}`);
    },
    { ...NEW_CASE, away_s: 1800, when: "night" },
    {
      ...RAISES,
      away_s: seconds(t("离家多久", "Away for")),
      ring_s: {
        type: "seconds",
        label: t("先只询问本人，多久后报警", "Only ask at first, and ring after"),
        help: t("留空则到“离家多久”即生成预警", "Empty: a case opens after “Away for”"),
        isOptional: true,
      },
      habit_times: optional(
        t("且超过平时夜间外出的几倍", "And times the usual outing"),
        t("仅用于夜间；留空表示不用", "Only at night. Empty turns it off"),
      ),
      when: { ...when, options: TIMES },
    },
  );

  const wandering: Spec = {
    type: "group",
    label: t("发现夜间徘徊", "Look for wandering at night"),
    help: t("先询问本人；无法询问时生成任务。", "The resident is asked. Where that is not possible, it makes a task."),
    blank: { alert: "wandering", count: 4, habit_times: 2, known_days: 7 },
    fields: {
      alert,
      count: number(t("一小时内开门次数", "Uses of the door in an hour")),
      habit_times: number(t("且超过平时次数的几倍", "And times the usual number"), OFF),
      known_days: number(t("至少已监测几天", "Days that the home must be known")),
    },
  };

  const measures: Options = [
    ["mean", t("平均值", "Mean")],
    ["count", t("次数", "Count")],
    ["longest", t("最长持续秒数", "Longest, in seconds")],
  ];
  const nights = family(
    t("与往常不同的夜晚", "Unusual nights"),
    t("添加夜间规则", "Add a night rule"),
    (rule) => raising(rule, `${sensor(rule.kind)} ${optionLabel(measures, rule.measure)}`),
    {
      ...NEW_CASE,
      kind: "",
      measure: "mean",
      threshold: 1,
      when: "always",
      above_sd: 3,
      above_percentile: 0,
      least: 2,
      nights: 14,
      known: 7,
      readings: 30,
    },
    {
      ...RAISES,
      kind,
      measure: { type: "choice", label: t("比较什么", "What is compared"), options: measures },
      above_sd: number(t("高出几个标准差", "Standard deviations above"), OFF),
      above_percentile: number(t("或高于第几百分位", "Or above the percentile"), OFF),
      least: number(t("且至少高出", "And at least above the mean")),
      ...rare({
        threshold,
        when,
        below,
        nights: number(t("参照最近几晚", "Nights that are kept")),
        known: number(t("至少已有几晚", "Nights needed first")),
        readings: number(t("每晚至少几个读数", "Readings for a mean")),
      }),
    },
  );

  const flapping = family(
    t("反复跳变的传感器", "Flapping sensors"),
    t("添加跳变规则", "Add a flapping rule"),
    (rule) =>
      `${sensor(rule.kind)} ${t(`${span(rule.within_s)}内跳变 ${rule.changes} 次`, `changes ${rule.changes} times in ${span(rule.within_s)}`)}`,
    { kind: "", level: 1, changes: 12, within_s: 600, quiet_s: 1800, mute: false },
    {
      kind,
      level: threshold,
      changes: number(t("跳变次数", "Changes")),
      within_s,
      quiet_s: seconds(t("稳定多久后解除", "Clears after")),
      mute: flag(t("故障期间不理会它的读数", "Ignore its readings meanwhile")),
    },
  );

  const classes: Options = [...deviceKinds, ["*danger", t("其他险情报警设备", "Other devices that report dangers")]];
  const devices = family(
    t("设备在线与电量", "Devices"),
    t("添加设备类型", "Add a kind of device"),
    (it) =>
      `${optionLabel(classes, it.class)} ${t(`每 ${span(it.heartbeat_s)}上报，缺 ${it.missed} 次算离线`, `reports every ${span(it.heartbeat_s)}, offline after ${it.missed} missed`)}`,
    { class: "", heartbeat_s: 86_400, missed: 3, battery_low: 20, battery_critical: 10, low_days: 0, life_years: 0 },
    {
      class: { type: "choice", label: t("设备类型", "Kind of device"), options: classes, isOpen: true },
      heartbeat_s: seconds(t("上报间隔", "Reports every")),
      missed: number(t("缺几次算离线", "Offline after so many missed")),
      battery_low: number(t("电量低（%）", "Battery low (%)"), OFF),
      battery_critical: number(t("电量将尽（%）", "Battery nearly empty (%)"), OFF),
      low_days: number(t("预计几天内耗尽也算低", "Also low with fewer days left"), OFF),
      life_years: number(t("使用年限", "Years of life"), OFF),
      offline: {
        type: "group",
        label: t("离线时单独设定级别", "A severity of its own when offline"),
        fields: GRADE,
        blank: { severity: "minor", level: 1 },
      },
    },
  );

  const deadlines = (severity: string): Spec =>
    group(
      t(`${severityLabel(severity)}案件的时限`, `Deadlines of ${severity} cases`),
      Object.fromEntries(Object.entries(STEPS).map(([key, label]) => [key, seconds(label)])),
    );
  const deviceAlerts = Object.entries({
    offline: "device_offline",
    fault: "device_fault",
    battery_low: "battery_low",
    battery_critical: "battery_critical",
    end_of_life: "end_of_life",
    outage: "outage",
  });

  return group("", {
    alerts,
    together,
    inactivity,
    outings,
    wandering,
    nights,
    bed_exit: {
      type: "group",
      label: t("夜间离床未归时预警", "Alert when somebody is not back in bed"),
      help: t("严重程度为“一般”时生成任务，不进值班台。", "At the severity minor it makes a task, not a case."),
      blank: { ...NEW_CASE, alert: "out_of_bed", out_s: 1800 },
      fields: { ...RAISES, out_s: seconds(t("离床多久", "Out of bed for")) },
    },
    critical: deadlines("critical"),
    major: deadlines("major"),
    minor: deadlines("minor"),
    devices,
    ...rare({
      flapping,
      device_alerts: group(
        t("设备预警的级别", "Severity of alerts about devices"),
        Object.fromEntries(deviceAlerts.map(([key, code]) => [key, group(kindLabel(code), GRADE)])),
      ),
      outage: group(t("判为停电断网", "What counts as an outage"), {
        percent: number(t("失联设备比例（%）", "Silent devices (%)")),
        at_least: number(t("且至少几台", "And at least")),
        grace_s: seconds(t("恢复后的宽限", "Grace afterwards")),
      }),
      hours: group(t("夜间", "The night"), {
        night_from_h: number(t("几点开始", "From the hour")),
        night_to_h: number(t("几点结束", "Until the hour")),
      }),
      maintenance: group(t("检修静默的限制", "Limits of silences"), {
        silence_max_s: seconds(t("最长静默", "Longest silence")),
        hazard_max_s: seconds(t("险情最长静默", "Longest for hazards")),
        hazard_pause_s: seconds(t("间隔多久算两次", "Pause that separates two")),
        hazards: { type: "choices", label: t("哪些算险情", "Hazards"), options: ALERT_KINDS },
      }),
      paging_age_s: seconds(t("迟到多久不再预警", "Ignore readings older than")),
      bed_word_s: seconds(t("床垫读数有效期", "A bed's reading holds for")),
      score_interval_s: seconds(t("两次评分的最短间隔", "Least time between two scores")),
      withdrawn: { type: "names", label: t("表示设备已拆除的状态", "States of a device that is out of service") },
    }),
  });
}
