import type { ReactNode } from "react";

export interface Column<Row> {
  title: string;
  cell: (row: Row, position: number) => ReactNode;
  /** Aligned to the right. */
  numeric?: boolean;
}

interface Props<Row> {
  /** What the table holds, for screen readers. */
  label: string;
  /** An entry that is `false` is left out. */
  columns: (Column<Row> | false)[];
  rows: readonly Row[];
  rowKey?: (row: Row) => string | number;
  /** Shown instead of a table without rows. */
  empty?: ReactNode;
}

export function Table<Row>({ label, columns, rows, rowKey, empty }: Props<Row>): ReactNode {
  if (rows.length === 0 && empty) return empty;
  const shown = columns.filter((column) => column !== false);
  const align = (column: Column<Row>): string | undefined => (column.numeric ? "numeric" : undefined);
  return (
    <div className="table-responsive" role="group" aria-label={label} tabIndex={0}>
      <table className="table table-hover">
        <thead>
          <tr>
            {shown.map((column, at) => (
              <th key={at} scope="col" className={align(column)}>{column.title}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row, position) => (
            <tr key={rowKey?.(row) ?? position}>
              {shown.map((column, at) => (
                <td key={at} className={align(column)}>{column.cell(row, position)}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
