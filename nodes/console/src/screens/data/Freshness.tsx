/** How old each department's data is. */

import type { ReactNode } from "react";
import { Link } from "wouter";
import type { Api } from "../../api/client";
import { useRpc } from "../../api/queries";
import { t } from "../../i18n";
import { date, dateTime, duration, number } from "../../ui/format";
import { Empty, Facts, Panel, Tag } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { Table } from "../../ui/Table";
import { NONE, useTitles } from "./words";

type Feed = Api["FeedStatus"];

const REFRESH_MS = 30_000;

const isLate = (feed: Feed): boolean => feed.stale || feed.received_us === 0;

/** The feeds of an imported list are named `KIND.TABLE` or `KIND-2.TABLE`. */
const listOf = ({ feed }: Feed): string => /^(.+?)(?:-\d+)?\./.exec(feed)?.[1] ?? "";

function stateOf(feed: Feed): ReactNode {
  if (feed.received_us === 0) return <Tag tone="warning">{t("从未报送", "Never sent")}</Tag>;
  return feed.stale ? <Tag tone="danger">{t("逾期未报", "Overdue")}</Tag> : <Tag tone="success">{t("正常", "Current")}</Tag>;
}

function Departments({ feeds }: { feeds: Feed[] }): ReactNode {
  const titleOf = useTitles(feeds.flatMap((feed) => [feed.table, listOf(feed)]));
  const names = [...new Set(feeds.map((feed) => feed.department))];
  const departments = names.map((name) => {
    const own = feeds.filter((feed) => feed.department === name);
    return { name, feeds: own.sort((a, b) => Number(isLate(b)) - Number(isLate(a))), late: own.filter(isLate).length };
  });
  const age = (us: number): string =>
    us ? t(`${duration(Date.now() * 1000 - us)}前`, `${duration(Date.now() * 1000 - us)} ago`) : NONE;
  return (
    <>
      <Panel title={t("各部门数据的时效", "Freshness by department")} className="data-figures">
        <Facts
          facts={[
            [t("报送部门", "Departments"), number(names.length)],
            [t("有逾期的部门", "With overdue data"), number(departments.filter(({ late }) => late > 0).length)],
            [t("数据项", "Feeds"), number(feeds.length)],
            [t("逾期或从未报送", "Overdue or never sent"), number(feeds.filter(isLate).length)],
          ]}
        />
      </Panel>
      {departments
        .sort((a, b) => b.late - a.late)
        .map(({ name, feeds: own, late }) => (
          <Panel
            key={name}
            title={name}
            className="data-table"
            actions={
              late > 0 ? (
                <Tag tone="danger">{t(`${late} 项须催报`, `${late} overdue`)}</Tag>
              ) : (
                <Tag tone="success">{t("全部正常", "All current")}</Tag>
              )
            }
          >
            <Table
              label={name}
              rows={own}
              rowKey={({ feed }) => feed}
              columns={[
                { title: t("台账", "Register"), cell: ({ table }) => titleOf(table) },
                { title: t("来源", "From"), cell: (feed) => (listOf(feed) ? titleOf(listOf(feed)) : feed.feed) },
                { title: t("状态", "State"), cell: stateOf },
                { title: t("数据日期", "As of"), cell: (feed) => date(feed.last_event_us) },
                {
                  title: t("最近收到", "Last received"),
                  cell: (feed) => <span title={dateTime(feed.received_us)}>{age(feed.received_us)}</span>,
                },
                { title: t("累计行数", "Rows"), numeric: true, cell: (feed) => number(feed.rows) },
                { title: t("拒收", "Rejected"), numeric: true, cell: (feed) => number(feed.rejected) },
                { title: t("缺号", "Missing"), numeric: true, cell: (feed) => number(feed.missing) },
              ]}
            />
          </Panel>
        ))}
    </>
  );
}

export function Freshness(): ReactNode {
  const empty = (
    <Empty title={t("还没有部门报送过数据", "No department has sent anything yet")}>
      <Link to="/data">{t("导入名单", "Import lists")}</Link>
    </Empty>
  );
  return (
    <Loaded query={useRpc("Feeds/List", {}, { refetchInterval: REFRESH_MS })}>
      {({ feeds }) => (feeds.length > 0 ? <Departments feeds={feeds} /> : empty)}
    </Loaded>
  );
}
