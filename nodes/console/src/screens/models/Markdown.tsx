/** A model card's headings, lists, tables and emphasis. Everything else stays text: no HTML, no links and no images. */

import type { ReactNode } from "react";
import { Table } from "../../ui/Table";

const HEADING = /^#{1,6}\s+/;
const ITEM = /^\s*(?:[-*+]|\d+\.)\s+/;
const TABLE_RULE = /^[\s|:-]+$/;
/** A fenced block, a heading, a table, or the lines up to a blank one or one of these. */
const BLOCK = /^```[^]*?(?:^```.*|(?![^]))|^#{1,6}\s.*|^\|.*(?:\n\|.*)*|^.*\S.*(?:\n(?!```|#{1,6}\s|\|).*\S.*)*/gm;

function inline(text: string): ReactNode {
  return text.split(/(\*\*[^*]+\*\*|`[^`]+`)/).map((part, at) => {
    if (at % 2 === 0) return part.replace(/!?\[([^[\]]*)\]\(([^()\s]*)\)/g, "$1 ($2)");
    return part.startsWith("`") ? <code key={at}>{part.slice(1, -1)}</code> : <strong key={at}>{part.slice(2, -2)}</strong>;
  });
}

const cells = (line: string): string[] =>
  line
    .trim()
    .replace(/^\||\|$/g, "")
    .split("|")
    .map((cell) => cell.trim());

function Block({ text }: { text: string }): ReactNode {
  const [first = "", second = "", ...rest] = text.split("\n");
  if (first.startsWith("```")) return <pre>{text.replace(/^```.*\n?/gm, "")}</pre>;
  if (HEADING.test(first)) return <h3>{inline(first.replace(HEADING, ""))}</h3>;
  if (first.startsWith("|") && TABLE_RULE.test(second)) {
    const titles = cells(first).map((title) => title.replace(/[`*]/g, ""));
    const columns = titles.map((title, at) => ({ title, cell: (row: string[]) => inline(row[at] ?? "") }));
    return <Table plain label={titles.join(", ")} columns={columns} rows={rest.map(cells)} />;
  }
  if (ITEM.test(first)) {
    const List = /^\s*\d/.test(first) ? "ol" : "ul";
    return (
      <List>
        {text
          .split(new RegExp(ITEM, "m"))
          .slice(1)
          .map((item, at) => (
            <li key={at}>{inline(item)}</li>
          ))}
      </List>
    );
  }
  return <p>{inline(text)}</p>;
}

export function Markdown({ text }: { text: string }): ReactNode {
  const blocks = text.replaceAll("\r", "").match(BLOCK) ?? [];
  return (
    <div className="models-card">
      {blocks.map((block, at) => (
        <Block key={at} text={block} />
      ))}
    </div>
  );
}
