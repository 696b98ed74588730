/** The fields that several families of rules share. */

import { t } from "../../../i18n";
import { kindLabel, severityLabel } from "../../desk/words";
import type { JsonObject, Options, Spec } from "../editor/spec";
import { ALERT_KINDS, LEVELS, SEVERITIES } from "./words";

type Fields = Record<string, Spec>;

export const number = (label: string, help?: string): Spec => ({ type: "number", label, help });
export const seconds = (label: string, help?: string): Spec => ({ type: "seconds", label, help });
export const flag = (label: string): Spec => ({ type: "flag", label });
export const optional = (label: string, help: string): Spec => ({ type: "number", label, help, isOptional: true });
export const group = (label: string, fields: Fields): Spec => ({ type: "group", label, fields });
export const rare = (fields: Fields): Fields =>
  Object.fromEntries(Object.entries(fields).map(([key, spec]) => [key, { ...spec, isRare: true }]));

export function family(
  label: string,
  add: string,
  summary: (rule: JsonObject) => string,
  blank: JsonObject,
  fields: Fields,
): Spec {
  return { type: "list", label, add, summary, blank, item: group("", fields) };
}

export const OFF = t("0 表示不用", "0 turns it off");
export const TIMES: Options = [
  ["always", t("任何时候", "Always")],
  ["day", t("白天", "By day")],
  ["night", t("夜间", "At night")],
];
export const WHEN: Options = [
  ...TIMES,
  ["in_bed", t("在床时", "In bed")],
  ["not_out_of_bed", t("未离床时", "Unless out of bed")],
];

export const GRADE: Fields = {
  severity: { type: "choice", label: t("严重程度", "Severity"), options: SEVERITIES },
  level: { type: "choice", label: t("立即通知", "Notified at once"), options: LEVELS },
};
export const alert: Spec = { type: "choice", label: t("预警类型", "Kind of case"), options: ALERT_KINDS, isOpen: true };
export const RAISES: Fields = { alert, ...GRADE };
export const NEW_CASE = { alert: "", severity: "major", level: 1 };
export const when = { type: "choice", label: t("适用时间", "When"), options: WHEN } satisfies Spec;
export const threshold = number(t("阈值", "Threshold"));
export const below = flag(t("读数不高于阈值才算（否则是不低于）", "Readings at or below the threshold match, not at or above"));
export const within_s = seconds(t("时间范围", "Within"));
export const keep_s = seconds(t("恢复后保持多久才解除", "Clears after staying normal for"));

export const raising = (rule: JsonObject, condition: string): string =>
  [kindLabel(String(rule.alert)), severityLabel(String(rule.severity)), condition].filter(Boolean).join(" · ");
