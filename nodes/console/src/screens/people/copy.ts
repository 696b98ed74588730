/** A person's copy of their data, in the two forms that `hearth person export` writes. */

import { rpc, rpcStream, type Api } from "../../api/client";
import { labels, t } from "../../i18n";
import { titleOf } from "./codes";

export type Records = Api["PersonRecords"];

const NAMES_AT_ONCE = 200;

/** What exports and receipts list beside tables. */
const storeLabel = labels({
  identity_vault: t("姓名、证件号和联系方式", "name, document and numbers"),
  claim_document: t("申请材料", "documents of applications"),
  feature_window: t("设备读数汇总", "aggregates of readings"),
});

export type Dictionary = ReadonlyMap<string, Api["CodedColumn"]>;

/** The titles of these tables and columns. */
export async function readDictionary(names: string[]): Promise<Dictionary> {
  const known = new Map<string, Api["CodedColumn"]>();
  const distinct = [...new Set(names)];
  for (let at = 0; at < distinct.length; at += NAMES_AT_ONCE) {
    const { columns } = await rpc("Feeds/ListCodes", { columns: distinct.slice(at, at + NAMES_AT_ONCE) });
    for (const each of columns) known.set(each.column, each);
  }
  return known;
}

export function tableTitle(dictionary: Dictionary, table: string): string {
  const known = dictionary.get(table);
  return known ? titleOf(known) : storeLabel(table);
}

export async function readRecords(resident_key: string): Promise<Records[]> {
  const tables: Records[] = [];
  for await (const part of rpcStream("Privacy/Export", { resident_key })) {
    const known = tables.find((each) => each.table === part.table && each.shared === part.shared);
    if (known) known.rows = known.rows.concat(part.rows);
    else tables.push(part);
  }
  return tables;
}

/** The rows are passed on as they came, so that no large number is rounded. */
export function asData(key: string, tables: Records[]): Blob {
  const part = (shared: boolean): string =>
    tables
      .filter((each) => each.shared === shared)
      .map((each) => `\n${JSON.stringify(each.table)}: [\n${each.rows.join(",\n")}]`)
      .join(",");
  return new Blob([`{"resident_key": ${JSON.stringify(key)}, "tables": {${part(false)}}, "shared": {${part(true)}}}\n`], {
    type: "application/json",
  });
}

export const SHARED = t("也涉及他人", "also about others");

export async function asText(key: string, tables: Records[]): Promise<Blob> {
  const parsed = tables.map((each) => ({ ...each, rows: each.rows.map((row) => Object.entries<unknown>(JSON.parse(row))) }));
  const columns = parsed.flatMap(({ table, rows }) => [
    table,
    ...new Set(rows.flatMap((row) => row.map(([column]) => `${table}.${column}`))),
  ]);
  const dictionary = await readDictionary(columns);
  function cell(table: string, column: string, value: unknown): string {
    const text = typeof value === "string" ? value.replace(/\s+/g, " ") : JSON.stringify(value);
    const known = dictionary.get(`${table}.${column}`);
    const code = known?.codes.find((each) => each.code === text);
    return `${known ? `${titleOf(known)} ${column}` : column}: ${code ? titleOf(code) : text}`;
  }
  const parts = parsed.map(({ table, shared, rows }) => {
    const lines = rows.map(
      (row) => `- ${row.flatMap(([column, value]) => (value === null ? [] : cell(table, column, value))).join("; ")}\n`,
    );
    return `\n## ${tableTitle(dictionary, table)}${shared ? ` (${SHARED})` : ""}: ${rows.length}\n\n${lines.join("")}`;
  });
  return new Blob([`# ${t("个人信息副本", "Data kept about")} ${key}\n`, ...parts], { type: "text/plain;charset=utf-8" });
}
