/** The values of date and time inputs, which are in the district's zone whatever the browser's is. */

import { dateTime } from "../../ui/format";

export const DAY_US = 86_400e6;

export const toInput = (us: number): string => dateTime(us).replace(" ", "T");

/** Of `2026-12-21` or `2026-12-21T07:05`. It is 0 for an empty or invalid text. */
export function fromInput(text: string): number {
  const asUtc = (local: string): number => Date.parse(`${local}Z`) * 1000;
  const wanted = asUtc(text.includes("T") ? text : `${text}T00:00`);
  if (!(wanted > DAY_US && wanted < Number.MAX_SAFE_INTEGER)) return 0;
  // The second round corrects the offset on a day when the clocks change.
  return [0, 1].reduce((us) => us + wanted - asUtc(toInput(us)), wanted);
}

export const addDays = (day: string, days: number): string =>
  new Date(Date.parse(day) + (days * DAY_US) / 1000).toISOString().slice(0, 10);
