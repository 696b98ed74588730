/** Which cases the queue shows, in what order, and which of them are folded into floods. */

import { actor } from "../../api/session";
import { t } from "../../i18n";
import { isAlarm, isOpen, isOverdue, isUntaken, isUpkeep, occupantsText, placeText, type Case } from "./facts";
import { kindLabel } from "./words";

/** So many cases of one kind in one community within this time are a flood. */
const FLOOD_CASES = 5;
const FLOOD_US = 600e6;

export const isAssignedToMe = (alert: Case): boolean => isOpen(alert) && alert.assignee === actor();

/** Also a case that one has sent somebody to. */
export const isMine = (alert: Case): boolean => isAssignedToMe(alert) || (isOpen(alert) && alert.followed_by === actor());

/** They combine, except for `closed`. It and `upkeep` are lists of their own. */
export const FILTERS: Record<string, [string, (alert: Case, now: number) => boolean]> = {
  untaken: [t("待确认", "Untaken"), isUntaken],
  danger: [t("险情", "Danger"), (alert) => isOpen(alert) && alert.category === "danger"],
  overdue: [t("已超时", "Overdue"), isOverdue],
  mine: [t("我的", "Mine"), (alert) => isMine(alert) || alert.to_act.includes(actor())],
  upkeep: [t("设备维护", "Upkeep"), isUpkeep],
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

/** The node's order, except that taking a case puts it behind the untaken of its rank. Closed cases come by their end. */
export function byUrgency(now: number): (a: Case, b: Case) => number {
  return (a, b) =>
    b.closed_us - a.closed_us ||
    a.rank - b.rank ||
    Number(isUntaken(b, now)) - Number(isUntaken(a, now)) ||
    a.raised_us - b.raised_us ||
    (a.alert_id < b.alert_id ? -1 : 1);
}

/** The list that the other filters narrow down. */
export function listOf(all: Case[], only: string[]): Case[] {
  if (only.includes("closed")) return all.filter((alert) => !isOpen(alert));
  return all.filter(only.includes("upkeep") ? isUpkeep : isAlarm);
}

/** The filters after a press on one of them. */
export function toggled(only: string[], name: string): string[] {
  if (only.includes(name)) return only.filter((each) => each !== name);
  if (name === "closed" || name === "upkeep") return [name];
  return [...only.filter((each) => each !== "closed" && !(each === "upkeep" && name === "danger")), name];
}

/** The number on a filter's button: its cases in the list that it applies to. */
export function countOf(all: Case[], only: string[], name: string, now: number): number {
  const list = listOf(all, only.includes(name) ? only : toggled(only, name));
  return list.filter((alert) => FILTERS[name]?.[1](alert, now)).length;
}

export function select(all: Case[], only: string[], search: string, now: number): Case[] {
  const words = search.toLowerCase().split(/\s+/).filter(Boolean);
  const isWanted = (alert: Case): boolean =>
    only.every((name) => FILTERS[name]?.[1](alert, now)) && words.every((word) => searchText(alert).includes(word));
  return listOf(all, only).filter(isWanted).sort(byUrgency(now));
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
