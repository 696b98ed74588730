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

/** A row whose cells are read by the names of their columns. */
export type NamedRow = (column: string) => Cell;

export function namedRows({ columns, rows }: Rows): NamedRow[] {
  return rows.map((row) => (column) => cellAt(row, columns.indexOf(column)));
}

export function headingOf(figures: Rows, column: string): Api["FigureColumn"] | undefined {
  return figures.headings?.find((heading) => heading.name === column);
}

export function numberOf({ value, isHidden }: Cell): number | undefined {
  return typeof value === "number" && !isHidden ? value : undefined;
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
