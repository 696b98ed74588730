import { labels, t } from "../../i18n";
import type { Tone } from "../../ui/layout";

export const FINDINGS = {
  well: t("情况良好", "Well"),
  needs_help: t("需要帮助", "Needs help"),
  not_at_home: t("不在家", "Not at home"),
};
export const findingLabel = labels(FINDINGS);

export const tierLabel = labels({
  daily: t("每日探访", "Daily"),
  weekly: t("每周探访", "Weekly"),
  monthly: t("每月探访", "Monthly"),
  quarterly: t("每季探访", "Quarterly"),
});

/** Where somebody is in an evacuation. */
export const MARKS = [
  { state: "waiting", title: t("未确认", "Unchecked"), tone: "secondary" },
  { state: "needs_help", title: t("需协助", "Needs help"), tone: "danger" },
  { state: "refused", title: t("不肯走", "Refuses"), tone: "warning" },
  { state: "away", title: t("不在家", "Away"), tone: "info" },
  { state: "safe", title: t("已转移", "Safe"), tone: "success" },
] as const satisfies { state: string; title: string; tone: Tone }[];

export const markOf = (state?: string): (typeof MARKS)[number] => MARKS.find((mark) => mark.state === state) ?? MARKS[0];

export const visitPath = (resident: string): string => `/field/visit/${encodeURIComponent(resident)}`;
export const assessPath = (resident: string): string => `/field/assess/${encodeURIComponent(resident)}`;
export const rollPath = (evacuation: string): string => `/field/evacuations/${encodeURIComponent(evacuation)}`;

const NOTE_BYTES_MAX = 1000;

/** Throws if a note is longer than the node takes. */
export function checkNote(note: string): string {
  if (new Blob([note]).size <= NOTE_BYTES_MAX) return note;
  throw new Error(t("请写短一些，最多约 330 个汉字。", `Write at most ${NOTE_BYTES_MAX} bytes.`));
}
