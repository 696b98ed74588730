/** The escalation policy, which the API calls the linkage. */

import type { ReactNode } from "react";
import { rpc, type Api } from "../../../api/client";
import { useRpc } from "../../../api/queries";
import { actor, staffName } from "../../../api/session";
import { t } from "../../../i18n";
import { dateTime, HIDDEN } from "../../../ui/format";
import { Empty, Panel } from "../../../ui/layout";
import { Loaded } from "../../../ui/Loaded";
import { Table } from "../../../ui/Table";
import { kindLabel } from "../../desk/words";
import { asArray, asObject, describe, span, type JsonObject, type Options, type Spec } from "../editor/spec";
import { useEdit, Versioned } from "../editor/Versioned";
import { ALERT_KINDS, bandLabel, bandOptions, bandsOf, DAYS, LEVELS, SEVERITIES, STEPS } from "./words";

const byLevel = (label: string, type: "seconds" | "text"): Spec => ({
  type: "tuple",
  label,
  parts: LEVELS.map(([, title]) => ({ type, label: title })),
});
const timeOfDay = (label: string): Spec => ({
  type: "text",
  label,
  pattern: "\\d{1,2}:\\d\\d",
  help: t("如 08:30", "Such as 08:30"),
});

function policySpec(bands: Options, alertKinds: Options): Spec & { type: "list" } {
  const kinds: Spec = { type: "choices", label: t("预警类型", "Kinds"), options: alertKinds, none: t("全部类型", "all kinds") };
  const severities: Spec = { type: "choices", label: t("严重程度", "Severities"), options: SEVERITIES, none: t("不限", "any") };
  const when: Spec = { type: "choices", label: t("时段", "Times of day"), options: bands, none: t("全天", "always") };
  const told: Spec = { type: "choices", label: t("立即通知", "Notified at once"), options: LEVELS };
  const steps = Object.entries({ ...STEPS, verify_s: t("核实时限", "Verify within") });
  const deadlines: Spec = {
    type: "group",
    label: t("单独设定时限", "Deadlines of its own"),
    help: t(
      "否则使用“预警规则”中按严重程度设定的时限。超时后升级到下一级。",
      "Otherwise those of the alert rules apply. A missed one escalates to the next level.",
    ),
    blank: Object.fromEntries(steps.map(([key], at) => [key, LEVELS.map(() => [300, 900, 1800, 7200, 86_400][at])])),
    fields: Object.fromEntries(steps.map(([key, label]) => [key, byLevel(label, "seconds")])),
  };
  function summary(policy: JsonObject): string {
    const limits = [
      asArray(policy.severities).length > 0 && describe(severities, policy.severities),
      asArray(policy.bands).length > 0 && describe(when, policy.bands),
    ];
    const levels = asArray(policy.tell_at_once).join(t("、", ", "));
    const ack = asArray(asObject(policy.deadlines).ack_s).map(span).join(" / ");
    const effects = [levels && t(`立即通知 ${levels} 级`, `notifies level ${levels}`), ack && `${STEPS.ack_s} ${ack}`];
    return [describe(kinds, policy.kinds), ...limits, ...effects].filter(Boolean).join(" · ");
  }
  return {
    type: "list",
    label: t("联动规则", "Policies"),
    help: t(
      "自上而下，第一条符合的生效；都不符合则通知一级。",
      "The first that matches applies. Without one, level 1 is notified.",
    ),
    add: t("添加联动规则", "Add a policy"),
    isOrdered: true,
    blank: { kinds: [], severities: [], bands: [], tell_at_once: [1], deadlines: null },
    summary,
    item: {
      type: "group",
      label: "",
      fields: { kinds, severities, ...(bands.length > 0 && { bands: when }), tell_at_once: told, deadlines },
    },
  };
}

const QUIET: Spec = {
  type: "tuple",
  label: t("免打扰时段", "Quiet hours"),
  help: t(
    "其间不询问无活动：只需询问的推迟到时段结束，达到报警阈值的直接报警。夜间外出和徘徊照常询问。",
    "Nobody is asked about stillness then: a prompt waits for their end, and what must ring rings at once. Outings and wandering are still asked about.",
  ),
  parts: [timeOfDay(t("开始", "From")), timeOfDay(t("结束", "Until"))],
  blank: ["22:00", "07:00"],
};

const waitsSpec = (label: string, help: string, blank: JsonObject, more: Record<string, Spec> = {}): Spec => ({
  type: "group",
  label,
  help,
  blank,
  fields: {
    resident_s: { type: "seconds", label: t("等待本人答复", "Wait for the resident") },
    family_s: { type: "seconds", label: t("等待家属答复", "Wait for the family") },
    ...more,
  },
});

const FALL_WAITS = { resident_s: 50, family_s: 30 };
const STILLNESS_WAITS = { resident_s: 900, family_s: 840 };

const CHECK_IN: Spec = {
  type: "group",
  label: t("报警前先做平安确认", "Check in before a case rings"),
  help: t(
    "先问本人，再问家属，无答复才报警。需要电话、设备消息或链接渠道。无法询问的人，只在达到较高的报警阈值时才报警。",
    "The resident is asked, then the family. It needs a channel for calls, devices or links. For whoever cannot be asked, only the higher threshold rings.",
  ),
  blank: { fall: FALL_WAITS, stillness: STILLNESS_WAITS, consent: "recorded", webhook: false },
  fields: {
    fall: waitsSpec(t("模型发现的跌倒", "A model's fall"), t("合计最多 90 秒。", "Up to 90 seconds in all."), FALL_WAITS),
    stillness: waitsSpec(
      t("长时间无活动、夜间外出和徘徊", "Stillness, outings and wandering"),
      t("合计最多 30 分钟。", "Up to 30 minutes in all."),
      STILLNESS_WAITS,
      { quiet: QUIET },
    ),
    consent: {
      type: "choice",
      label: t("询问谁", "Who is asked"),
      options: [["recorded", t("已登记同意的居民", "Residents who have agreed")], ["presumed", t("未拒绝的居民", "All who have not refused")]],
    },
    webhook: { type: "flag", label: t("对接系统会转达询问", "The webhook's receiver passes prompts on") },
  },
};

const linkageSpec = (bands: Options, alertKinds: Options): Spec => ({
  type: "group",
  label: "",
  fields: {
    policies: policySpec(bands, alertKinds),
    check_in: CHECK_IN,
    bands: {
      type: "list",
      label: t("时段", "Times of day"),
      help: t("供值班表和联动规则使用，可跨午夜。", "For shifts and policies. One may cross midnight."),
      add: t("添加时段", "Add a time of day"),
      blank: { name: "", from: "08:00", until: "20:00", days: [] },
      summary: bandLabel,
      item: {
        type: "group",
        label: "",
        fields: {
          name: { type: "text", label: t("时段名称", "Name") },
          from: timeOfDay(t("开始", "From")),
          until: timeOfDay(t("结束", "Until")),
          days: { type: "choices", label: t("星期", "Days"), options: DAYS, none: t("每天", "every day") },
        },
      },
    },
    fallback: byLevel(t("无人值班时通知谁", "Who is notified when nobody is on duty"), "text"),
    reminder_s: { type: "seconds", label: t("三级催办间隔", "Between reminders to level 3") },
    verify_s: { type: "seconds", label: t("默认核实时限", "Verify within, by default") },
    reopen_within_s: { type: "seconds", label: t("办结后再发即重开", "Reopen if it returns within") },
    tell_closed: { type: "flag", label: t("办结时告知已通知的人", "Tell those who were reached when a case ends") },
    silence_s: { type: "seconds", label: t("默认暂停时长", "Usual length of a silence"), isRare: true },
    silence_max_s: { type: "seconds", label: t("最长暂停时长", "Longest silence"), isRare: true },
    same_hazard: {
      type: "list",
      label: t("合并为同一案件的类型", "Kinds that share a case"),
      isRare: true,
      add: t("添加一组", "Add a group"),
      blank: [],
      item: { type: "choices", label: t("同一组", "One group"), options: alertKinds },
    },
    delivering: {
      type: "group",
      label: t("通知失败后的重试", "Retries of notices"),
      isRare: true,
      fields: {
        pause_s: { type: "seconds", label: t("首次间隔", "First pause") },
        pause_max_s: { type: "seconds", label: t("最长间隔", "Longest pause") },
        give_up_s: { type: "seconds", label: t("多久后放弃", "Give up after") },
        attempts_max: { type: "number", label: t("最多尝试次数", "Most attempts"), help: t("20 表示不限", "20 sets no limit") },
      },
    },
  },
});

/** The usual kinds of cases, and those that the site's own rules raise. */
function useAlertKinds(): Options {
  const rules = JSON.parse(useRpc("Rules/Get", {}).data?.text ?? "{}") as JsonObject;
  const raised = Object.values(rules)
    .flatMap((part) => (Array.isArray(part) ? part : [part]))
    .flatMap((rule) => asObject(rule).alert ?? []);
  return [...new Set([...ALERT_KINDS.map(([code]) => code), ...raised].map(String))].map((code) => [code, kindLabel(code)]);
}

function LinkageForm({ linkage }: { linkage: Api["Linkage"] }): ReactNode {
  const edit = useEdit("linkage", linkage.json);
  const alertKinds = useAlertKinds();
  const history = (
    <Panel title={t("最近 50 个版本", "The last 50 versions")}>
      <Table
        label={t("历史版本", "Versions")}
        rows={linkage.changes}
        empty={<Empty title={t("正在使用系统自带的设置", "The built-in settings are in force")} />}
        columns={[
          { title: t("版本", "Version"), cell: (change) => change.version },
          { title: t("生效时间", "In force from"), cell: (change) => dateTime(change.at_us) },
          { title: t("操作人", "By"), cell: (change) => (change.hidden.includes("actor") ? HIDDEN : staffName(change.actor)) },
        ]}
      />
    </Panel>
  );
  return (
    <Versioned
      edit={edit}
      spec={linkageSpec(bandOptions(bandsOf(edit.edited)), alertKinds)}
      title={t(`三级联动（版本 ${linkage.version}）`, `Escalation (version ${linkage.version})`)}
      save={(json) => rpc("Alerts/SetLinkage", { toml: json, actor: actor() })}
      aside={history}
    />
  );
}

export function Deadlines(): ReactNode {
  // The history is read from the warehouse, which may be a moment behind.
  const query = useRpc("Alerts/GetLinkage", { history: true }, { refetchInterval: 5000 });
  return <Loaded query={query}>{(linkage) => <LinkageForm linkage={linkage} />}</Loaded>;
}
