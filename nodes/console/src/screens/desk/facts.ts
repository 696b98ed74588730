/** What the bar, the queue and the case's page all say about a case. */

import type { Api } from "../../api/client";
import { connection, nowUs } from "../../api/live";
import { labels, t } from "../../i18n";
import { useStore } from "../../store";
import { addressText, ageText, joined, nameText } from "../people/describe";

export type Case = Api["Alert"];

/** The cluster's time. It redraws the component with every message of the stream, about once a second. */
export function useNow(): number {
  useStore(connection);
  return nowUs();
}

export const casePath = (id: string): string => `/desk/${id}`;

export const isOpen = (alert: Case): boolean => alert.work !== "closed";

export const isUpkeep = (alert: Case): boolean => isOpen(alert) && alert.category === "upkeep";

/** Whether it is in the main queue. */
export const isAlarm = (alert: Case): boolean => isOpen(alert) && !isUpkeep(alert);

export const isSilent = (alert: Case, now: number): boolean => isOpen(alert) && alert.silent_until_us > now;

/** Whether it waits for somebody to take it. */
export const isUntaken = (alert: Case, now: number): boolean => alert.unanswered_since_us > 0 && !isSilent(alert, now);

/** Whether an alarm has come after somebody took it, and waits to be acknowledged. */
export const hasNewAlarm = (alert: Case): boolean => alert.unanswered_since_us > 0 && !["new", "l1_notified"].includes(alert.work);

/** The node sets a new deadline as soon as one is missed. The case stays overdue until somebody acts. */
export function isOverdue(alert: Case, now: number): boolean {
  if (!isOpen(alert) || isSilent(alert, now) || !alert.due_us) return false;
  return alert.due_us < now || alert.missed.includes(alert.awaited) || (isUntaken(alert, now) && alert.missed.length > 0);
}

/** The cases that ring, by rank and then the newest first. */
export function urgent(all: Iterable<Case>, now: number): Case[] {
  const waiting = [...all].filter((alert) => alert.rings && isUntaken(alert, now));
  return waiting.sort((a, b) => a.rank - b.rank || b.unanswered_since_us - a.unanswered_since_us || (a.alert_id < b.alert_id ? 1 : -1));
}

/** As `OLD_POSITION_US` of the node. */
const OLD_POSITION_MIN = 10;

/** How long before the case its position was fixed, if that is too long to say where somebody is. */
export function positionAge({ position, opened_us }: Case): string | undefined {
  const minutes = position ? Math.floor((opened_us - position.at_us) / 60e6) : 0;
  const [hours, days] = [Math.floor(minutes / 60), Math.floor(minutes / 1440)];
  if (minutes < OLD_POSITION_MIN) return undefined;
  return days ? t(`${days} 天`, `${days} d`) : hours ? t(`${hours} 小时`, `${hours} h`) : t(`${minutes} 分钟`, `${minutes} min`);
}

export function positionText({ latitude, longitude, accuracy_m }: Api["AlarmPosition"]): string {
  const accuracy = accuracy_m ? ` ±${Math.round(accuracy_m)} m` : "";
  return `${t("定位", "Position")} ${latitude.toFixed(5)}, ${longitude.toFixed(5)}${accuracy}`;
}

/** The source or gateway that a case is about as a whole, if any. */
export const sourceOf = (alert: Case): string => (alert.dwelling_id ? "" : (/^gateway:(.*)/.exec(alert.resident_key)?.[1] ?? ""));

/** What the registers do not know stays the key that the case came with. */
export function placeText(alert: Case): string {
  if (alert.position && !positionAge(alert)) return positionText(alert.position);
  if (sourceOf(alert)) return t(`数据来源 ${sourceOf(alert)}`, `Source ${sourceOf(alert)}`);
  const home = addressText(alert.home, alert.address) || alert.dwelling_id || alert.resident_key || alert.region;
  return joined(home, ...(alert.rooms ?? []));
}

/** Without the street, so that the door is in sight where there is little room. */
export function shortPlaceText(alert: Case): string {
  return placeText({ ...alert, home: alert.home && { ...alert.home, street: alert.home.community ? "" : alert.home.street } });
}

/** Those who are at home come first, the oldest of them on top. */
export const oldestFirst = (alert: Case): Api["Occupant"][] =>
  alert.occupants.toSorted((a, b) => Number(Boolean(a.whereabouts)) - Number(Boolean(b.whereabouts)) || (b.age ?? 0) - (a.age ?? 0));

const whereaboutsLabel = labels({
  hospital: t("（住院中）", " (in hospital)"),
  away: t("（离家中）", " (away)"),
  moved: t("（已搬走）", " (has moved)"),
  deceased: t("（已去世）", " (has died)"),
});

const listed = (people: Api["Occupant"][]): string =>
  people.map((each) => `${nameText(each)} ${ageText(each.age)}`.trim() + whereaboutsLabel(each.whereabouts ?? "")).join(", ");

/** Whom a case is about: the wearer, or else everybody in the home. */
export const peopleText = (alert: Case): string => listed(alert.is_personal ? alert.occupants.slice(0, 1) : oldestFirst(alert));

/** The same, followed by those who live with the wearer. */
export function occupantsText(alert: Case): string {
  const others = alert.is_personal ? listed(alert.occupants.slice(1)) : "";
  return peopleText(alert) + (others && t(`（同住：${others}）`, ` (lives with ${others})`));
}
