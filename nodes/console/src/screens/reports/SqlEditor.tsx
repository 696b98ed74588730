/** One SQL statement at a time, with the caller's rights. */

import { useQuery } from "@tanstack/react-query";
import { useEffect, useRef, useState, type KeyboardEvent, type ReactNode } from "react";
import { Button } from "react-bootstrap";
import { sql, type Api } from "../../api/client";
import { save } from "../../api/files";
import { session } from "../../api/session";
import { language, t } from "../../i18n";
import { BusyButton } from "../../ui/actions";
import { valueOf } from "../../ui/figures";
import { FiguresTable } from "../../ui/FiguresTable";
import { number } from "../../ui/format";
import { Field, useDraft } from "../../ui/forms";
import { Empty, Panel } from "../../ui/layout";
import { Loaded, Problem } from "../../ui/Loaded";
import { Section } from "./Section";

const COLUMNS = `SELECT table_name, column_name, data_type, comment FROM duckdb_columns()
  WHERE schema_name = 'civil' ORDER BY table_name, column_index`;
const EXAMPLE = "SELECT living, count(*) AS people\nFROM resident\nGROUP BY living\nORDER BY people DESC";

/** With a byte order mark for Excel. Text that a spreadsheet would run as a formula gets an apostrophe. */
function csv({ columns, rows }: Api["SqlResult"]): Blob {
  const field = (value: ReturnType<typeof valueOf>): string =>
    typeof value === "string"
      ? `"${value.replace(/^(?=\s*[=+\-@＝＋－＠]|[\t\r\n])/, "'").replaceAll('"', '""')}"`
      : String(value ?? "");
  const lines = [columns, ...rows.map((row) => row.cells.map(valueOf))].map((cells) => `${cells.map(field).join()}\r\n`);
  return new Blob(["\ufeff", ...lines], { type: "text/csv" });
}

/** A column's comment is "中文 · English; details". */
const titleIn = (comment: string): string => comment.split(/ · |; /)[Number(language === "en")] ?? comment;

async function loadTables(): Promise<[table: string, columns: string[][]][]> {
  const tables = new Map<string, string[][]>();
  for (const row of (await sql(COLUMNS)).rows) {
    const [table = "", ...column] = row.cells.map((cell) => cell.text ?? "");
    if (!tables.get(table)?.push(column)) tables.set(table, [column]);
  }
  return [...tables];
}

function Tables({ onPick }: { onPick: (name: string) => void }): ReactNode {
  const tables = useQuery({ queryKey: ["sql tables"], queryFn: loadTables, staleTime: 300_000 });
  const search = useDraft("table search", { words: "" });
  const [open, setOpen] = useState("");
  const words = search.values.words.trim().toLowerCase();
  const matches = ([table, columns]: [string, string[][]]): boolean =>
    `${table} ${columns.join(" ")}`.toLowerCase().includes(words);
  const entry = ([table, columns]: [string, string[][]]): ReactNode => (
    <li key={table}>
      <button aria-expanded={table === open} onClick={() => setOpen(table === open ? "" : table)}>
        {table}
      </button>
      {table === open && (
        <ul>
          <li>
            <button onClick={() => onPick(table)}>{t("插入表名", "Insert the table's name")}</button>
          </li>
          {columns.map(([name = "", type, comment = ""]) => (
            <li key={name}>
              <button title={comment} onClick={() => onPick(`"${name}"`)}>
                {name}{" "}
                <small>
                  {titleIn(comment)} {type?.toLowerCase()}
                </small>
              </button>
            </li>
          ))}
        </ul>
      )}
    </li>
  );
  return (
    <div className="panel form">
      <Field draft={search} name="words" type="search" label={t("查找表或列", "Find a table or column")} />
      <Loaded query={tables}>
        {(all) =>
          all.some(matches) ? (
            <ul className="reports-tables">{all.filter(matches).map(entry)}</ul>
          ) : (
            <Empty title={t("没有找到", "None matches")} />
          )
        }
      </Loaded>
    </div>
  );
}

type Run = { abort?: AbortController; error?: unknown; isCancelled?: boolean; result?: Api["SqlResult"]; ms?: number };

function Result({ result, ms }: { result: Api["SqlResult"]; ms?: number }): ReactNode {
  const count = number(result.rows.length);
  const name = result.more
    ? t(`查询结果（仅前 ${count} 行）.csv`, `result (first ${count} rows only).csv`)
    : t("查询结果.csv", "result.csv");
  const actions = (
    <Button size="sm" variant="secondary" onClick={() => save(csv(result), name)}>
      {t("导出 CSV", "Export CSV")}
    </Button>
  );
  return (
    <Panel title={t(`结果：${count} 行，用时 ${number(ms)} 毫秒`, `Rows: ${count}, in ${number(ms)} ms`)} actions={actions}>
      {result.more && (
        <p className="alert alert-warning py-1">
          {t(
            `只返回了前 ${count} 行。请加条件或汇总后再查。`,
            `Only the first ${count} rows were returned. Filter or aggregate them.`,
          )}
        </p>
      )}
      <FiguresTable
        label={t("查询结果", "Result")}
        figures={result}
        unknown="NULL"
        empty={<Empty title={t("没有符合条件的行", "No rows match")} />}
      />
    </Panel>
  );
}

export function SqlEditor(): ReactNode {
  const draft = useDraft("sql", { sql: EXAMPLE });
  const editor = useRef<HTMLDivElement>(null);
  const [run, setRun] = useState<Run>({});
  useEffect(() => () => run.abort?.abort(), [run.abort]);
  const area = (): HTMLTextAreaElement | null | undefined => editor.current?.querySelector("textarea");
  async function start(): Promise<void> {
    if (run.abort) return;
    const [abort, began] = [new AbortController(), performance.now()];
    const selected = draft.values.sql.slice(area()?.selectionStart, area()?.selectionEnd).trim();
    setRun({ abort });
    try {
      const result = await sql(selected || draft.values.sql, abort.signal);
      setRun({ result, ms: Math.round(performance.now() - began) });
    } catch (error) {
      setRun(abort.signal.aborted ? { isCancelled: true } : { error });
    }
  }
  function insert(name: string): void {
    const field = area();
    if (!field) return;
    field.setRangeText(name, field.selectionStart, field.selectionEnd, "end");
    draft.set("sql", field.value);
    field.focus();
  }
  const onKeyDown = (event: KeyboardEvent): void => void ((event.ctrlKey || event.metaKey) && event.key === "Enter" && start());
  return (
    <Section>
      <div className="reports-split">
        <Tables onPick={insert} />
        <div className="stack">
          <div ref={editor} className="panel form">
            <Field
              draft={draft}
              name="sql"
              rows={8}
              className="code"
              spellCheck={false}
              onKeyDown={onKeyDown}
              label={t("SQL 语句", "Statement")}
              help={
                (session.me.is_city ? t("语法见查询结果。", "The result names the dialect. ") : t("DuckDB 语法。", "DuckDB's dialect. ")) +
                t("Ctrl+Enter 运行；选中一部分则只运行选中的。", "Ctrl+Enter runs it, or only what is selected.")
              }
            />
            <div className="actions">
              <BusyButton isBusy={Boolean(run.abort)} onClick={start}>
                {t("运行", "Run")}
              </BusyButton>
              {run.abort && (
                <Button variant="secondary" onClick={() => run.abort?.abort()}>
                  {t("取消", "Cancel")}
                </Button>
              )}
              <span role="status">{run.isCancelled && t("已取消", "Cancelled")}</span>
            </div>
          </div>
          {run.error !== undefined && (
            <div className="reports-sql-error">
              <Problem error={run.error} />
              {/[，（）；‘’“”]/.test(draft.values.sql.replace(/'[^']*'/g, "")) && (
                <p>{t("语句中有全角标点，请改为半角。", "The statement has full-width punctuation, which SQL does not read.")}</p>
              )}
            </div>
          )}
          {run.result && <Result result={run.result} ms={run.ms} />}
        </div>
      </div>
    </Section>
  );
}
