/** Numbers and times as people read them. Times are in the district's zone, whatever the browser's is. */

import { session } from "../api/session";
import { locale, t } from "../i18n";

/** Unknown, hidden and zero are three things. */
export const UNKNOWN = t("不详", "unknown");
export const HIDDEN = t("不予显示", "hidden");

type Maybe = number | null | undefined;

const known = (format: (value: number) => string) => (value: Maybe) =>
  typeof value === "number" && Number.isFinite(value) ? format(value) : UNKNOWN;
const formatter = (options: Intl.NumberFormatOptions) => known(new Intl.NumberFormat(locale, options).format);

export const number = formatter({ maximumFractionDigits: 2 });
/** With 万 and 亿, or K and M. */
export const compact = formatter({ notation: "compact", maximumFractionDigits: 1 });
/** Of a share of 1. */
export const percent = formatter({ style: "percent", maximumFractionDigits: 1 });
const currency = formatter({ style: "currency", currency: "CNY", currencyDisplay: "narrowSymbol" });
/** Of an amount in fen. */
export const yuan = known((fen) => currency(fen / 100));

/** The fen of an amount typed in yuan, or undefined if it is none. */
export function parseYuan(text: string): number | undefined {
  const match = /^(\d+)(?:\.(\d{1,2}))?$/.exec(text.normalize("NFKC").replace(/,(?=\d{3}(?!\d))|[\s¥元]/g, ""));
  return match ? Number(match[1]) * 100 + Number((match[2] ?? "").padEnd(2, "0")) : undefined;
}

let clock: Intl.DateTimeFormat | undefined;

/** As `2026-12-21 07:05:00`, which is how Sweden writes it. */
function local(us: number): string {
  const timeZone = session.me.time_zone || "Asia/Shanghai";
  clock ??= new Intl.DateTimeFormat("sv-SE", { dateStyle: "short", timeStyle: "medium", timeZone });
  return clock.format(us / 1000);
}

/** The API gives 0 for a time that is not set. */
const slice = (from: number, to: number) => (us: Maybe) => (us ? local(us).slice(from, to) : "—");

export const dateTime = slice(0, 16);
export const date = slice(0, 10);
export const time = slice(11, 16);
export const timeWithSeconds = slice(11, 19);

/** A span of time in its largest unit. */
export function duration(us: number): string {
  const seconds = Math.floor(Math.abs(us) / 1e6);
  if (seconds < 120) return `${seconds} ${t("秒", "s")}`;
  if (seconds < 7200) return `${Math.floor(seconds / 60)} ${t("分钟", "min")}`;
  if (seconds < 172_800) return `${Math.floor(seconds / 3600)} ${t("小时", "h")}`;
  return `${Math.floor(seconds / 86_400)} ${t("天", "days")}`;
}
