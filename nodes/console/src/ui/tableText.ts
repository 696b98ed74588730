/** The cells of a table as text, for searching, sorting and export. */

import { isValidElement, type ReactNode } from "react";
import { locale } from "../i18n";

/** The words in a cell. Buttons and what a component writes by itself are left out. */
export function textOf(node: ReactNode): string {
  if (typeof node === "string" || typeof node === "number") return String(node);
  if (Array.isArray(node)) return node.map((each) => (isValidElement(each) ? ` ${textOf(each)} ` : textOf(each))).join("").replace(/ +/g, " ").trim();
  if (!isValidElement<{ children?: ReactNode }>(node)) return "";
  return ["onClick", "run", "onSubmit"].some((it) => it in node.props) ? "" : textOf(node.props.children);
}

/** Full-width digits and capitals, as an input method types them, find the plain ones. */
export const folded = (text: string): string => text.normalize("NFKC").toLowerCase();

const collator = new Intl.Collator(locale, { numeric: true });
const amount = (text: string): number => parseFloat(text.replace(/[,¥]/g, ""));

/** In a column of numbers, unknown and hidden ones come last in both directions. */
export function compare(a: string, b: string, direction: number, isNumeric?: boolean): number {
  const [x, y] = isNumeric ? [amount(a), amount(b)] : [0, 0];
  return Number(isNaN(x)) - Number(isNaN(y)) || direction * (x - y || collator.compare(a, b));
}

/** A spreadsheet would run a text that looks like a formula, and round a long number such as an IMEI. */
function csvCell(text: string): string {
  const isRisky = /^(\s*[=+@]|\s*-(?!¥?[\d,.]+%?$)|\d{12,}$)/.test(text);
  return `"${isRisky ? "'" : ""}${text.replaceAll('"', '""')}"`;
}

/** With the byte-order mark by which Excel recognises UTF-8. */
export const csv = (lines: string[][]): Blob =>
  new Blob(["\ufeff", ...lines.map((line) => `${line.map(csvCell).join(",")}\r\n`)], { type: "text/csv" });
