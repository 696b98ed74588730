import type { ReactNode } from "react";
import { Link } from "wouter";
import { t } from "../i18n";
import { cellAt, cellText, headingOf, namedRows, type NamedRow, type Rows } from "./figures";
import { dateTime, number } from "./format";
import { Empty } from "./layout";
import { Table } from "./Table";

const PAGE = 100;
const UNBROKEN_MAX = 40;

interface Props {
  label: string;
  figures: Rows;
  /** Columns that are not shown. */
  omit?: string[];
  /** The address that a cell links to, if any. */
  link?: (row: NamedRow, column: string) => string | undefined;
  /** What stands for NULL, if not "unknown". */
  unknown?: string;
  empty?: ReactNode;
}

/** Why figures may be missing, stale or rounded. */
export function FigureNotes({ figures }: { figures: Rows }): ReactNode {
  const districts = (figures.districts ?? []).map(
    ({ district, published_us }) => `${district} ${published_us ? dateTime(published_us) : t("缺报", "missing")}`,
  );
  return (
    <>
      {districts.length > 0 && (
        <p className="form-text mt-0 mb-2">
          {t(`各区发布时间：${districts.join("、")}。`, `Districts as published: ${districts.join(", ")}. `)}
          {t(`SQL 语法：${figures.dialect}。`, `SQL dialect: ${figures.dialect}.`)}
        </p>
      )}
      {figures.warnings?.map((warning) => (
        <p key={warning} className="alert alert-warning py-1 mb-2">
          {warning}
        </p>
      ))}
      {figures.protected && (
        <p className="form-text mt-0 mb-2">
          {t(
            "人数向下取整到十，不足 10 人的组不予显示。次数、金额、平均数、占比和增减只是约数。",
            "Counts of people are rounded down to tens, and groups under ten are hidden. Other numbers are approximate.",
          )}
        </p>
      )}
    </>
  );
}

/** The rows of a report or a query with its warnings, a hundred at a time. */
export function FiguresTable({ label, figures, omit = [], link, unknown, empty }: Props): ReactNode {
  const [{ rows }, named] = [figures, namedRows(figures)];
  const columns = figures.columns.map((name, at) => {
    const heading = headingOf(figures, name);
    return (
      !omit.includes(name) && {
        title: heading?.title || name,
        numeric:
          heading?.type === "integer" ||
          heading?.type === "number" ||
          rows.some((row) => typeof cellAt(row, at).value === "number"),
        text: (row: Rows["rows"][number]) => cellText(cellAt(row, at), heading),
        cell(row: Rows["rows"][number], position: number): ReactNode {
          const cell = cellAt(row, at);
          const text = cellText(cell, heading);
          if (cell.isHidden) return <span className="text-body-secondary text-nowrap">{text}</span>;
          if (cell.value === undefined) return <span className="text-body-secondary text-nowrap">{unknown ?? text}</span>;
          const to = named[position] && link?.(named[position], name);
          return (
            <span className={text.length <= UNBROKEN_MAX ? "text-nowrap" : undefined}>
              {to ? <Link to={to}>{text}</Link> : text}
            </span>
          );
        },
      }
    );
  });
  const leftOut = number(figures.left_out);
  const none = (
    <Empty title={t("没有符合条件的记录", "No rows match")}>
      {t("请放宽地区或日期。", "Try a larger place or other dates.")}
    </Empty>
  );
  return (
    <>
      <FigureNotes figures={figures} />
      <Table key={figures.columns.join()} page={PAGE} label={label} columns={columns} rows={rows} empty={empty ?? none} />
      {Boolean(figures.left_out) && (
        <p className="form-text">{t(`另有 ${leftOut} 行未列出。`, `${leftOut} more rows are left out.`)}</p>
      )}
    </>
  );
}
