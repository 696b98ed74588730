/** The one table: with search, filter, sorting and export once it has more than a few rows. */

import { useContext, useEffect, useMemo, useState, type MouseEvent, type ReactNode } from "react";
import { Button } from "react-bootstrap";
import { save } from "../api/files";
import { t } from "../i18n";
import { number } from "./format";
import { PagesContext } from "./Loaded";
import { compare, csv, folded, textOf } from "./tableText";

const TOOLS_FROM = 8;
const CHOICES_MAX = 30;
/** A paged list is read up to here before it is searched, sorted or exported. */
const READ_MAX = 5000;

export interface Column<Row> {
  title: string;
  cell: (row: Row, position: number) => ReactNode;
  /** What is searched, sorted and exported, where the cell is a component that writes its own words. */
  text?: (row: Row) => string;
  /** Aligned to the right. */
  numeric?: boolean;
}

interface Props<Row> {
  /** What the table holds, for screen readers and the exported file. */
  label: string;
  /** An entry that is `false` is left out. */
  columns: (Column<Row> | false)[];
  rows: readonly Row[];
  rowKey?: (row: Row) => string | number;
  /** Shown instead of a table without rows. */
  empty?: ReactNode;
  /** How many rows are drawn at first. */
  page?: number;
  /** For a table that is read as a whole, such as a history. */
  plain?: boolean;
}

/** A click anywhere in a row follows its first link. */
function followLink({ target, currentTarget }: MouseEvent<HTMLElement>): void {
  const isOwn = target instanceof Element && currentTarget.contains(target) && !target.closest("a, button, input, select, label, details");
  if (isOwn && !getSelection()?.toString()) currentTarget.querySelector<HTMLElement>("a[href^='#']")?.click();
}

/** Offers the values of each column in which they repeat. A choice is the column's position, a colon and the value. */
function Filter({ titles, texts, value, onChange }: { titles: string[]; texts: string[][]; value: string; onChange: (value: string) => void }): ReactNode {
  const groups = titles.flatMap((title, at) => {
    const values = [...new Set(texts.map((line) => line[at] ?? ""))].filter(Boolean);
    const repeats = title && values.length > 1 && values.length <= Math.min(CHOICES_MAX, texts.length / 2);
    return repeats || value.startsWith(`${at}:`) ? [{ title, at, values: values.sort((a, b) => compare(a, b, 1)) }] : [];
  });
  return (
    groups.length > 0 && (
      <select className="form-select form-select-sm" aria-label={t("筛选", "Filter")} value={value} onChange={(event) => onChange(event.currentTarget.value)}>
        <option value="">{t("不筛选", "No filter")}</option>
        {groups.map(({ title, at, values }) => (
          <optgroup key={at} label={title}>
            {values.map((each) => <option key={each} value={`${at}:${each}`} label={each} />)}
          </optgroup>
        ))}
      </select>
    )
  );
}

export function Table<Row>({ label, columns, rows, rowKey, empty, page = Infinity, plain }: Props<Row>): ReactNode {
  const [words, setWords] = useState("");
  const [filter, setFilter] = useState("");
  const [order, setOrder] = useState<{ at: number; direction: number }>();
  const [drawn, setDrawn] = useState(page);
  const [isExporting, setExporting] = useState(false);
  const pages = useContext(PagesContext);
  const isUsed = Boolean(words || filter || order || isExporting);
  const hasTools = !plain && (rows.length >= TOOLS_FROM || isUsed);
  const shown = useMemo(() => columns.filter((column) => column !== false), [columns]);
  const texts = useMemo(
    () => (hasTools ? rows.map((row, position) => shown.map((it) => it.text?.(row) ?? textOf(it.cell(row, position)))) : []),
    [hasTools, rows, shown],
  );
  const hasText = shown.map((_, at) => texts.some((line) => line[at]));
  const wanted = folded(words).split(/\s+/).filter(Boolean);
  const found = rows
    .map((row, position) => ({ row, position, line: texts[position] ?? [] }))
    .filter(({ line }) => wanted.every((word) => folded(line.join("\n")).includes(word)))
    .filter(({ line }) => !filter || line.some((text, at) => filter === `${at}:${text}`));
  if (order) found.sort((a, b) => compare(a.line[order.at] ?? "", b.line[order.at] ?? "", order.direction, shown[order.at]?.numeric));
  const isReading = isUsed && pages.hasNextPage && !pages.error && rows.length < READ_MAX;
  const partial = pages.hasNextPage ? t(`（仅前 ${number(rows.length)} 行）`, ` (the first ${number(rows.length)} only)`) : "";
  function exportRows(): void {
    const lines = [shown.map(({ title }) => title), ...found.map(({ line }) => line)];
    save(csv(lines.map((line) => line.filter((_, at) => hasText[at]))), `${label}${partial}.csv`);
    setExporting(false);
  }
  useEffect(() => {
    if (isReading && !pages.isFetching) pages.fetchNextPage?.();
    if (isExporting && !isReading) exportRows();
  });
  if (rows.length === 0 && empty) return empty;
  const align = (column: Column<Row>): string | undefined => (column.numeric ? "numeric" : undefined);
  const sortBy = (at: number): void => setOrder(order?.at !== at ? { at, direction: 1 } : order.direction > 0 ? { at, direction: -1 } : undefined);
  const [rest, count] = [number(found.length - drawn), `${number(found.length)} / ${number(rows.length)}${partial}`];
  return (
    <>
      {hasTools && (
        <div className="actions table-tools">
          <input
            type="search"
            className="form-control form-control-sm"
            aria-label={t("在表中查找", "Search the table")}
            placeholder={t("在表中查找", "Search the table")}
            value={words}
            onChange={(event) => setWords(event.currentTarget.value)}
          />
          <Filter titles={shown.map((it) => (it.numeric ? "" : it.title))} texts={texts} value={filter} onChange={setFilter} />
          <span role="status" className="form-text m-0 me-auto">{isUsed && count}</span>
          <Button size="sm" variant="secondary" onClick={() => setExporting(true)}>{t("下载本表", "Download the table")}</Button>
        </div>
      )}
      <div className="table-responsive" role="group" aria-label={label} tabIndex={0}>
        <table className="table table-hover">
          <thead>
            <tr>
              {shown.map((column, at) => (
                <th key={at} scope="col" className={align(column)} aria-sort={order?.at === at ? (order.direction > 0 ? "ascending" : "descending") : undefined}>
                  {hasText[at] && column.title ? <button type="button" className="table-sort" onClick={() => sortBy(at)}>{column.title}</button> : column.title}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {found.slice(0, drawn).map(({ row, position }) => (
              <tr key={rowKey?.(row) ?? position} onClick={followLink}>
                {shown.map((column, at) => (
                  <td key={at} className={align(column)}>{column.cell(row, position)}</td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {found.length > drawn && (
        <Button variant="secondary" className="mt-3" onClick={() => setDrawn(drawn + 5 * page)}>
          {t(`显示更多（还有 ${rest} 行）`, `Show more (${rest} left)`)}
        </Button>
      )}
    </>
  );
}
