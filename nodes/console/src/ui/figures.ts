/** Reads the rows of reports, metrics and SQL. */

import type { Api } from "../api/client";
import { t } from "../i18n";
import { dateTime, HIDDEN, number, percent, UNKNOWN, yuan } from "./format";
import { inLanguage } from "./places";

/** A result. One of SQL has only columns and rows. */
export type Rows = Pick<Api["Figures"], "columns" | "rows"> & Partial<Api["Figures"]>;

export interface Cell {
  /** Undefined where it is unknown. A hidden cell may have words, such as "fewer than 10 people". */
  value?: string | number | boolean;
  isHidden?: boolean;
}

export function valueOf(cell: Api["FigureCell"] | undefined): Cell["value"] {
  return cell?.integer ?? cell?.number ?? cell?.text ?? cell?.flag;
}

export function cellAt(row: Api["FigureRow"] | undefined, at: number): Cell {
  return { value: valueOf(row?.cells[at]), isHidden: row?.hidden_cells?.includes(at) };
}

/** A number with what its reader must know. Screens get the numbers of a row only in this form. */
export type Figure = { reason: string; isRounded?: boolean } & (
  | { status: "ok" | "partial"; value: number }
  // `word` replaces "unknown" or "hidden".
  | { status: "unknown" | "hidden"; value?: undefined; word?: string }
);

const INCOMPLETE = t("不完整", "incomplete");
const WHY_HIDDEN = t("涉及不足 10 人，或可据此推算出这样的组", "about fewer than 10 people, or would reveal such a group");

export const unknownFigure = (reason = "", word?: string): Figure => ({ status: "unknown", reason, word });
export const hiddenFigure = (word?: string): Figure => ({ status: "hidden", reason: WHY_HIDDEN, word });

/** A number that is incomplete if there is a `gap`, which says what it lacks. */
export function knownFigure(value: number | undefined, gap: string | false = ""): Figure {
  if (value === undefined) return unknownFigure();
  return gap ? { status: "partial", value, reason: `${INCOMPLETE}${t("：", ": ")}${gap}` } : { status: "ok", value, reason: "" };
}

/** For where no component can stand, as on a canvas. An incomplete figure ends with `mark`. */
export function figureText(figure: Figure, format: (value: number) => string = number, mark = "*"): string {
  if (figure.value === undefined) return figure.word ?? (figure.status === "hidden" ? HIDDEN : UNKNOWN);
  return `${figure.isRounded ? "≈" : ""}${format(figure.value)}${figure.status === "partial" ? mark : ""}`;
}

export const withReason = (figure: Figure, format?: (value: number) => string): string =>
  figureText(figure, format, "") + (figure.reason && t(`（${figure.reason}）`, ` (${figure.reason})`));

/** A line for each reason, with the names of the figures that it applies to. */
export function reasonsOf(named: [name: string, figure: Figure][], namesMax = 6): string[] {
  const names = new Map<string, Set<string>>();
  for (const [name, { reason }] of named) if (reason) names.set(reason, (names.get(reason) ?? new Set<string>()).add(name));
  return [...names].map(([reason, all]) => {
    const listed = [...all].slice(0, namesMax).join(t("、", ", ")) + (all.size > namesMax ? "…" : "");
    return `${listed} — ${reason}`;
  });
}

/** A row whose cells are read by the names of their columns. */
export interface NamedRow {
  /** A cell that names or describes the row. */
  (column: string): { value?: string | boolean };
  figure: (column: string) => Figure;
}

/** Whether a row's last day is before the end of its month, quarter or year. */
function isCutShort(period: string, lastDay: string): boolean {
  const next = new Date(Date.parse(lastDay) + 86_400_000);
  const months = /^\d{4}$/.test(period) ? 12 : period.includes("Q") ? 3 : /^\d{4}-\d\d$/.test(period) ? 1 : 0;
  return months > 0 && (next.getUTCDate() !== 1 || next.getUTCMonth() % months !== 0);
}

function figureOf(figures: Rows, cellOf: (column: string) => Cell, column: string): Figure {
  const { value, isHidden } = cellOf(column);
  if (isHidden) return hiddenFigure();
  const source = figures.columns.includes(`${column}_status`) ? `${column}_status` : "data_status";
  const status = cellOf(source).value ?? "ok";
  const label = status === "ok" ? "" : cellText({ value: status }, headingOf(figures, source));
  if (typeof value !== "number") return unknownFigure(label);
  if (status !== "partial") return knownFigure(value, label);
  const isRunning = !column.endsWith("_previous") && isCutShort(String(cellOf("period").value), String(cellOf("period_end").value));
  return knownFigure(value, isRunning ? t("本期未结束或名单不全", "period not over, or a list missing") : t("名单不全", "a list is missing"));
}

export function namedRows(figures: Rows): NamedRow[] {
  return figures.rows.map((row) => {
    const cellOf = (column: string): Cell => cellAt(row, figures.columns.indexOf(column));
    const named = (column: string): ReturnType<NamedRow> => {
      const { value } = cellOf(column);
      return { value: typeof value === "number" ? String(value) : value };
    };
    return Object.assign(named, { figure: (column: string) => figureOf(figures, cellOf, column) });
  });
}

export function headingOf(figures: Rows, column: string): Api["FigureColumn"] | undefined {
  return figures.headings?.find((heading) => heading.name === column);
}

const FORMATS: Record<string, (value: number) => string> = { count: number, number, percent, yuan };

export function cellText({ value, isHidden }: Cell, heading?: Api["FigureColumn"]): string {
  if (isHidden) return typeof value === "string" && value ? value : HIDDEN;
  if (value === undefined) return UNKNOWN;
  const text = String(value);
  if (heading?.type === "time") return dateTime(Date.parse(text) * 1000);
  if (heading?.type === "list") {
    const items = JSON.parse(text) as (Cell["value"] | null)[];
    return items.map((item) => cellText({ value: item ?? undefined }, { ...heading, type: "" })).join(t("、", ", "));
  }
  if (heading && Object.hasOwn(heading.labels, text)) return heading.labels[text] ?? text;
  if (typeof value === "boolean") return value ? t("是", "yes") : t("否", "no");
  return typeof value === "number" ? (FORMATS[heading?.format ?? ""]?.(value) ?? text) : heading ? inLanguage(text) : text;
}
