/** Which score, case or finding creates which task. */

import type { ReactNode } from "react";
import { rpc } from "../../../api/client";
import { useRpc } from "../../../api/queries";
import { t } from "../../../i18n";
import { Loaded } from "../../../ui/Loaded";
import { BANDS, bandLabel, modelLabel } from "../../models/words";
import { joined } from "../../people/describe";
import { ownerLabel, OWNERS } from "../../tasks/words";
import { asArray, type Spec } from "../editor/spec";
import { useEdit, Versioned } from "../editor/Versioned";
import { ALERT_KINDS } from "./words";

const MODELS = ["fall_risk", "home_hazard", "activity", "satisfaction"];
const ACTIONS = { visit: t("上门", "Visit"), call: t("电话联系", "Call"), ask: t("问询", "Ask"), repair: t("维修", "Repair"), inspect: t("检查", "Inspect") };
const FINDINGS = {
  needs_help: t("走访时需要帮助", "A visit found that help is needed"),
  real_fall: t("属实的跌倒", "A real fall"),
  back_from_hospital: t("出院回家", "Back from hospital"),
  problem_confirmed: t("任务核查属实", "A task found the problem real"),
  visit_due: t("探访到期", "A routine visit is due"),
  minor_sign: t("传感器发现不紧急的情况", "Sensors found something that is not urgent"),
};

const condition = (label: string): Spec => ({ type: "number", label, isOptional: true, isRare: true });

const RULE: Spec = {
  type: "group",
  label: "",
  fields: {
    title_zh: { type: "text", label: t("名称", "Title in Chinese") },
    why_zh: { type: "text", label: t("说明", "Why, in Chinese") },
    model: { type: "choice", label: t("模型", "Model"), isOpen: true, options: [["", t("（无）", "(none)")], ...MODELS.map((it) => [it, modelLabel(it)] as const)] },
    bands: { type: "choices", label: t("档次", "Bands"), options: Object.keys(BANDS).map((it) => [it, bandLabel(it)]) },
    role: { type: "choice", label: t("由谁办理", "Who does it"), isOpen: true, options: Object.entries(OWNERS) },
    action: { type: "choice", label: t("办理方式", "How"), options: Object.entries(ACTIONS) },
    priority: { type: "number", label: t("优先级（0 至 9，9 最先）", "Priority, 0 to 9") },
    due_days: { type: "number", label: t("几天内办完", "Due within days") },
    rest_days: { type: "number", label: t("办结后几天内不再生成", "Days of rest after it") },
    kind: { type: "text", label: t("代码", "Code"), pattern: "\\w+", isRare: true },
    title: { type: "text", label: t("英文名称", "Title in English"), isRare: true },
    why: { type: "text", label: t("英文说明", "Why, in English"), isRare: true },
    min_score: condition(t("最低分", "Least score")),
    min_age: condition(t("最低年龄", "Least age")),
    count: condition(t("至少几天或几次", "Least days or services")),
    within_days: condition(t("统计天数", "Within days")),
    provider_share: condition(t("占机构服务的比例", "Share of a provider's services")),
    rising: { type: "flag", label: t("须逐日加重", "Must rise each day"), isRare: true },
    lowest_first: { type: "flag", label: t("低分优先", "Lowest score first"), isRare: true },
    finding: { type: "choice", label: t("或由此生成", "Or from this finding"), options: [["", t("（无）", "(none)")], ...Object.entries(FINDINGS)], isRare: true },
    cases: { type: "choices", label: t("或由这些预警生成", "Or from these cases"), options: ALERT_KINDS, isRare: true },
  },
};

const spec = (kind: string): Spec => ({
  type: "group",
  label: "",
  fields: {
    per_day: { type: "number", label: t("每人每天的任务数", "Tasks for a worker and day") },
    rules: {
      type: "list",
      label: t("规则", "Rules"),
      add: t("添加规则", "Add a rule"),
      item: RULE,
      summary: (it) => joined(t(String(it.title_zh), String(it.title)), modelLabel(String(it.model ?? "")), ownerLabel(String(it.role))),
      blank: { kind, title_zh: "新任务", title: "Task", why_zh: "", why: "A score asks for it.", model: "fall_risk", action: "call", role: "caseworker", priority: 2, due_days: 30, rest_days: 90 },
    },
  },
});

const withoutBlanks = (json: string): string => JSON.stringify(JSON.parse(json), (_, value: unknown) => (value === "" ? undefined : value));

function RulesForm({ json }: { json: string }): ReactNode {
  const edit = useEdit("task-rules", json);
  return (
    <Versioned
      edit={edit}
      spec={spec(`rule_${String(edit.saved.version)}_${asArray(edit.edited.rules).length}`)}
      title={t("哪些评分生成哪些任务", "Which score creates which task")}
      save={(text) => rpc("Tasks/SetRules", { text: withoutBlanks(text) })}
    />
  );
}

export function TaskRules(): ReactNode {
  return <Loaded query={useRpc("Tasks/GetRules", {})}>{({ json }) => <RulesForm json={json} />}</Loaded>;
}
