/** Which cases the queue shows, in what order, and which of them are folded into floods. */

import { actor } from "../../api/session";
import { t } from "../../i18n";
import { isOpen, isOverdue, isUntaken, occupantsText, placeText, type Case } from "./facts";
import { kindLabel } from "./words";

/** So many cases of one kind in one community within this time are a flood. */
const FLOOD_CASES = 5;
const FLOOD_US = 600e6;
const SEVERITIES = ["minor", "major", "critical"];

export const isAssignedToMe = (alert: Case): boolean => isOpen(alert) && alert.assignee === actor();

/** They combine, except for `closed`. */
export const FILTERS: Record<string, [string, (alert: Case, now: number) => boolean]> = {
  untaken: [t("待确认", "Untaken"), isUntaken],
  critical: [t("危急", "Critical"), (alert) => isOpen(alert) && alert.severity === "critical"],
  overdue: [t("已超时", "Overdue"), isOverdue],
  mine: [t("我的", "Mine"), (alert) => isAssignedToMe(alert) || alert.to_act.includes(actor())],
  closed: [t("最近办结", "Closed"), (alert) => !isOpen(alert)],
};

/** A case is replaced when it changes, so its text is computed once. */
const searchTexts = new WeakMap<Case, string>();

function searchText(alert: Case): string {
  const { alert_id, kind, dwelling_id, resident_key, region, assignee } = alert;
  const text =
    searchTexts.get(alert) ??
    [
      alert_id,
      kind,
      kindLabel(kind),
      placeText(alert),
      occupantsText(alert),
      dwelling_id,
      resident_key,
      region,
      assignee,
      ...alert.occupants.map((each) => each.resident_key),
    ]
      .join(" ")
      .toLowerCase();
  searchTexts.set(alert, text);
  return text;
}

/** The gravest first, then those that nobody has taken, then by deadline. Closed cases come by the time of closing. */
export function byUrgency(now: number): (a: Case, b: Case) => number {
  const due = (alert: Case): number => alert.due_us || Number.MAX_SAFE_INTEGER;
  return (a, b) =>
    b.closed_us - a.closed_us ||
    SEVERITIES.indexOf(b.severity) - SEVERITIES.indexOf(a.severity) ||
    Number(isUntaken(b, now)) - Number(isUntaken(a, now)) ||
    due(a) - due(b) ||
    (a.alert_id < b.alert_id ? -1 : 1);
}

export function select(all: Case[], only: string[], search: string, now: number): Case[] {
  const words = search.toLowerCase().split(/\s+/).filter(Boolean);
  const isWanted = (alert: Case): boolean =>
    isOpen(alert) !== only.includes("closed") &&
    only.every((name) => FILTERS[name]?.[1](alert, now)) &&
    words.every((word) => searchText(alert).includes(word));
  return all.filter(isWanted).sort(byUrgency(now));
}

export const floodPath = (alert: Case): string => `/desk/flood/${alert.kind}/${alert.region || "-"}`;

function isFlood(group: Case[]): boolean {
  const times = group.map((alert) => alert.opened_us).sort((a, b) => a - b);
  return times.some((time, at) => (times[at + FLOOD_CASES - 1] ?? Infinity) - time <= FLOOD_US);
}

/** The cases of each flood, by its address. */
export function findFloods(sorted: Case[]): Map<string, Case[]> {
  const groups = new Map<string, Case[]>();
  for (const alert of sorted) {
    const path = floodPath(alert);
    if (!groups.get(path)?.push(alert)) groups.set(path, [alert]);
  }
  return new Map([...groups].filter(([, group]) => isFlood(group)));
}
