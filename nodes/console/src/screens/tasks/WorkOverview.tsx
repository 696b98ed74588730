/** Who is at high risk, how many were reached, and how alarms were answered: now, by week and by place. */

import type { ReactNode } from "react";
import { Link, useSearchParams } from "wouter";
import type { Api } from "../../api/client";
import { useRpc } from "../../api/queries";
import { can } from "../../api/session";
import { t } from "../../i18n";
import { duration, number, percent, UNKNOWN } from "../../ui/format";
import { Empty, Panel } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { PlacePicker } from "../../ui/PlacePicker";
import { inLanguage } from "../../ui/places";
import { Sparkline } from "../../ui/Sparkline";
import { Table } from "../../ui/Table";
import "./figures.css";

type Week = Api["WorkWeek"];
type Risks = Pick<Api["WorkPlace"], "scored" | "high_risk" | "reached" | "hidden">;

const FEW = t("人数过少，不予显示", "too few to show");
const HIGH_RISK = t("跌倒高风险", "At high risk of a fall");
const TO_TAKE = t("受理用时中位数", "Median time to take");

const useOverview = (region: string, enabled = true) => useRpc("Tasks/GetOverview", { region }, { enabled, refetchInterval: 120_000 });

const median = (seconds?: number): string => (seconds === undefined ? "—" : duration(seconds * 1e6));
const ofRisk = ({ hidden, scored }: Risks, text: string): string => (hidden.some((it) => !it.includes(".")) ? FEW : scored > 0 ? text : UNKNOWN);
const highRisk = (of: Risks): string => ofRisk(of, number(of.high_risk));
const reached = (of: Risks): string => ofRisk(of, number(of.reached) + (of.high_risk ? ` (${percent(of.reached / of.high_risk)})` : ""));
const highRiskIn = (week: Week): number | undefined => (week.hidden.length > 0 ? undefined : week.high_risk);

interface Tile {
  label: string;
  value: string;
  note: string;
  /** What the line shows, and its value in a week. */
  trend: [string, (week: Week) => number | undefined];
  to: string | false;
}

function tilesOf(of: Api["WorkOverview"], region: string): Tile[] {
  const lately = (zh: string, en: string): string => t(`近 ${of.days} 天${zh}`, `${en} in ${of.days} days`);
  const report = (id: string): string | false => can("see_figures") && `/reports/${id}?region=${region}`;
  return [
    {
      label: HIGH_RISK,
      value: highRisk(of),
      note: t(`已评分 ${number(of.scored)}，资料不足 ${number(of.unknown_risk)}`, `${number(of.scored)} scored, ${number(of.unknown_risk)} unknown`),
      trend: [t("人数", "people"), highRiskIn],
      to: report("fall-risk"),
    },
    { label: lately("已联系", "Reached"), value: reached(of), note: t("占跌倒高风险", "of those at high risk"), trend: [t("走访", "visits"), (it) => it.visits], to: report("fall-reach") },
    {
      label: lately("险情", "Alarms"),
      value: number(of.alarms),
      note: t(`其中误报 ${number(of.false_alarms)}`, `${number(of.false_alarms)} of them false`),
      trend: [t("险情", "alarms"), (it) => it.alarms],
      to: "/desk",
    },
    {
      label: TO_TAKE,
      value: median(of.ack_s),
      note: t(`到场 ${median(of.arrive_s)}`, `${median(of.arrive_s)} to arrive`),
      trend: [t("秒数", "seconds"), (it) => it.ack_s],
      to: report("alert-response"),
    },
    {
      label: t("待办任务", "Open tasks"),
      value: number(of.open_tasks),
      note: t(`逾期 ${number(of.overdue_tasks)}，${lately("办结", "")} ${number(of.closed_tasks)}`, `${number(of.overdue_tasks)} overdue, ${number(of.closed_tasks)} closed`),
      trend: [t("办结", "closed"), (it) => it.closed_tasks],
      to: can("work_on_cases") ? `/tasks/open?role=all&region=${region}` : report("visits-due"),
    },
  ];
}

function Tiles({ of, region, hasLinks = true }: { of: Api["WorkOverview"]; region: string; hasLinks?: boolean }): ReactNode {
  return tilesOf(of, region).map(({ label, value, note, trend: [what, valueIn], to }) => {
    const content = (
      <>
        <span className="work-caption">{label}</span>
        <strong className={/^\d/.test(value) ? "work-value" : "work-value work-absent"}>{value}</strong>
        <span className="work-note">{note}</span>
        <Sparkline values={of.weeks.map(valueIn)} fromZero />
        <span className="work-note">{t(`近 ${of.weeks.length} 周每周${what}`, `${what} by week, ${of.weeks.length} weeks`)}</span>
      </>
    );
    return to && hasLinks ? <Link key={label} to={to} className="panel work-tile">{content}</Link> : <div key={label} className="panel work-tile">{content}</div>;
  });
}

function Details({ of, region }: { of: Api["WorkOverview"]; region: string }): ReactNode {
  const [ranking, weeks] = [t("各地排名（逾期任务多的在前）", "Places, the most overdue tasks first"), t("每周走势", "By week")];
  const alarms = t("险情", "Alarms");
  return (
    <>
      <div className="work-tiles"><Tiles of={of} region={region} /></div>
      <Panel title={ranking}>
        <Table
          label={ranking}
          rows={of.places}
          rowKey={(it) => it.region}
          empty={<Empty title={t("还没有可比较的地区", "There is no place to compare yet")} />}
          columns={[
            { title: t("地区", "Place"), cell: (it) => <Link to={`/tasks/overview?region=${it.region}`}>{inLanguage(it.name) || it.region}</Link> },
            { title: t("逾期任务", "Overdue tasks"), numeric: true, cell: (it) => number(it.overdue_tasks) },
            { title: t("待办任务", "Open tasks"), numeric: true, cell: (it) => number(it.open_tasks) },
            { title: HIGH_RISK, numeric: true, cell: highRisk },
            { title: t("其中已联系", "Of these reached"), numeric: true, cell: reached },
            { title: alarms, numeric: true, cell: (it) => number(it.alarms) },
            { title: TO_TAKE, numeric: true, cell: (it) => median(it.ack_s) },
          ]}
        />
      </Panel>
      <Panel title={weeks}>
        <Table
          label={weeks}
          plain
          rows={of.weeks.toReversed()}
          rowKey={(it) => it.last_day}
          columns={[
            { title: t("截至", "Until"), cell: (it) => it.last_day },
            { title: HIGH_RISK, numeric: true, cell: (it) => (it.hidden.length > 0 ? FEW : number(it.high_risk)) },
            { title: t("走访", "Visits"), numeric: true, cell: (it) => number(it.visits) },
            { title: t("办结任务", "Closed tasks"), numeric: true, cell: (it) => number(it.closed_tasks) },
            { title: alarms, numeric: true, cell: (it) => number(it.alarms) },
            { title: t("误报", "False alarms"), numeric: true, cell: (it) => number(it.false_alarms) },
            { title: TO_TAKE, numeric: true, cell: (it) => median(it.ack_s) },
          ]}
        />
      </Panel>
    </>
  );
}

export function WorkOverview(): ReactNode {
  const [search, setSearch] = useSearchParams();
  const region = search.get("region") ?? "";
  return (
    <>
      <div className="actions"><PlacePicker label={t("范围", "Place")} value={region} onChange={(it) => setSearch({ region: it })} /></div>
      <Loaded query={useOverview(region)}>{(overview) => <Details of={overview} region={region} />}</Loaded>
    </>
  );
}

/** The first row of the district's overview. It keeps its height while the figures are read. */
export function WorkTiles({ region, isEnabled, isWall }: { region: string; isEnabled: boolean; isWall: boolean }): ReactNode {
  const { data, error } = useOverview(region, isEnabled);
  const title = t("风险与处置", "Risk and response");
  return (
    !error && (
      <section className="work-tiles overview-work" aria-label={title}>
        {data && <Tiles of={data} region={region} hasLinks={!isWall} />}
        {data && !isWall && <Link to={`/tasks/overview?region=${region}`} className="panel work-tile work-more">{title} ›<small>{t("各地排名和每周走势", "Ranking and weekly trend")}</small></Link>}
      </section>
    )
  );
}
