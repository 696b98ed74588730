/** Rows that resemble a known person, and wait for somebody to decide. */

import type { ReactNode } from "react";
import { Link } from "wouter";
import { rpc, type Api } from "../../api/client";
import { usePages } from "../../api/queries";
import { t } from "../../i18n";
import { ActionButton } from "../../ui/actions";
import { HIDDEN, number, percent } from "../../ui/format";
import { Empty, Panel, Tag } from "../../ui/layout";
import { Loaded, More } from "../../ui/Loaded";
import { Table } from "../../ui/Table";

type Candidate = Api["MatchCandidate"];

const PAGE = 20;
const DECIDED = t("已记下。可在导入记录中撤销。", "Decided. It can be undone under Receipts.");

const summaryOf = ({ summary, hidden }: { summary: string; hidden: string[] }): string =>
  hidden.includes("summary") ? HIDDEN : summary;

function Evidence({ evidence, agreements, differences }: Candidate): ReactNode {
  const parts = [...agreements, ...differences];
  if (parts.length === 0) return evidence;
  return (
    <div className="d-flex flex-wrap gap-1">
      {parts.map((part) => (
        <Tag key={part} tone={agreements.includes(part) ? "success" : "warning"}>
          {part}
        </Tag>
      ))}
    </div>
  );
}

function Match({ match }: { match: Api["DoubtfulMatch"] }): ReactNode {
  const decide = (action: string, resident_key = ""): Promise<unknown> =>
    rpc("Imports/DecideMatch", { id: match.id, action, resident_key });
  const accept = ({ resident_key }: Candidate): ReactNode => (
    <ActionButton size="sm" className="text-nowrap" run={() => decide("accept", resident_key)} done={DECIDED}>
      {t("是同一人", "The same person")}
    </ActionButton>
  );
  const others = (
    <>
      <ActionButton size="sm" variant="secondary" run={() => decide("reject")} done={DECIDED}>
        {t("是另一个人", "Somebody else")}
      </ActionButton>
      <ActionButton size="sm" variant="secondary" run={() => decide("drop")} done={DECIDED}>
        {t("丢弃此行", "Drop the row")}
      </ActionButton>
    </>
  );
  return (
    <Panel title={t(`${match.source} 第 ${match.line} 行`, `${match.source}, line ${match.line}`)} actions={others}>
      <p className="data-text mb-1">{summaryOf(match)}</p>
      <Table
        plain
        label={t("相似的已登记居民", "Similar residents")}
        rows={match.candidates}
        rowKey={(candidate) => candidate.resident_key}
        columns={[
          {
            title: t("已登记的居民", "Known resident"),
            cell: (candidate) => <div className="data-text">{summaryOf(candidate)}</div>,
          },
          { title: t("比对结果", "Evidence"), cell: Evidence },
          { title: t("可能性", "Probability"), numeric: true, cell: (candidate) => percent(candidate.probability) },
          { title: t("结论", "Decision"), cell: accept },
        ]}
      />
    </Panel>
  );
}

export function Matches(): ReactNode {
  const pages = usePages("Imports/ListMatches", { limit: PAGE });
  return (
    <Loaded query={pages}>
      {(read) => {
        const matches = read.flatMap((page) => page.matches);
        const count = number(matches.length + (read.at(-1)?.left_out ?? 0));
        if (matches.length === 0) {
          return (
            <Empty title={t("没有待核对的行", "No row waits for review")}>
              {t("导入时不能确定是谁的行，会在这里等您判断。", "Rows that match somebody only doubtfully wait here. ")}
              <Link to="/data">{t("导入名单", "Import lists")}</Link>
            </Empty>
          );
        }
        return (
          <>
            <p className="m-0">
              {t(
                `${count} 行尚未导入，等您判断。结论对以后的名单同样有效。`,
                `Rows that wait: ${count}. A decision also holds for later files.`,
              )}
            </p>
            {matches.map((match) => (
              <Match key={match.id} match={match} />
            ))}
            <div>
              <More query={pages} />
            </div>
          </>
        );
      }}
    </Loaded>
  );
}
