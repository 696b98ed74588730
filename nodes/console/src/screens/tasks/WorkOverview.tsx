/** Who is at high risk, how many were reached, and how alarms were answered: now, by week and by place. */

import type { ReactNode } from "react";
import { Link, useSearchParams } from "wouter";
import type { Api } from "../../api/client";
import { useRpc } from "../../api/queries";
import { can, session } from "../../api/session";
import { t } from "../../i18n";
import { hiddenFigure, knownFigure, unknownFigure, type Figure } from "../../ui/figures";
import { FigureReason, FigureValue } from "../../ui/FigureValue";
import { duration, number, percent } from "../../ui/format";
import { Empty, Panel } from "../../ui/layout";
import { Loaded, Problem } from "../../ui/Loaded";
import { PlacePicker } from "../../ui/PlacePicker";
import { inLanguage } from "../../ui/places";
import { Sparkline } from "../../ui/Sparkline";
import { Table } from "../../ui/Table";
import "./figures.css";

type Week = Api["WorkWeek"];
type Risks = Pick<Api["WorkPlace"], "scored" | "unknown_risk" | "high_risk" | "hidden">;

const FEW = t("人数过少，不予显示", "too few to show");
const HIGH_RISK = t("跌倒高风险", "At high risk of a fall");
const TO_TAKE = t("受理用时中位数", "Median time to take");

const useOverview = (region: string, enabled = true) => useRpc("Tasks/GetOverview", { region }, { enabled, refetchInterval: 120_000 });

const median = (seconds?: number): string => (seconds === undefined ? "—" : duration(seconds * 1e6));

/** A count among those at high risk. It is unknown if nobody's risk is known. */
function ofRisk({ hidden, scored, unknown_risk }: Risks, count: number): Figure {
  if (hidden.some((it) => !it.includes("."))) return hiddenFigure(FEW);
  if (scored === 0) return unknownFigure(t("尚无评分", "nobody is scored"));
  const gap = unknown_risk > 0 && t(`${number(unknown_risk)} 人资料不足`, `the risk of ${number(unknown_risk)} is unknown`);
  return gap && unknown_risk === scored ? unknownFigure(gap) : knownFigure(count, gap);
}

const highRisk = (of: Risks): Figure => ofRisk(of, of.high_risk);
const shareReached = (of: Pick<Api["WorkPlace"], "high_risk" | "reached">): string => (of.high_risk ? `(${percent(of.reached / of.high_risk)})` : "");

function highRiskCell(of: Risks): ReactNode {
  return <><FigureValue figure={highRisk(of)} /> <FigureReason figure={highRisk(of)} /></>;
}

interface Tile {
  label: string;
  figure: Figure;
  format?: (value: number) => string;
  unit?: string;
  note: string;
  /** What the line shows, and its value in a week. */
  trend: [string, (week: Week) => number | undefined];
  /** A page about this figure, if the reader may open it and it has the same place and day. */
  to: string | false;
}

function tilesOf(of: Api["WorkOverview"], region: string): Tile[] {
  const lately = (zh: string, en: string): string => t(`近 ${of.days} 天${zh}`, `${en} in ${of.days} days`);
  const report = (id: string): string | false => can("see_figures") && `/reports/${id}?region=${region}`;
  // Below this class, the reports about risks and visits are refused or describe an earlier month.
  const exact = (id: string): string | false => session.me.class === "sensitive" && report(id);
  return [
    {
      label: HIGH_RISK,
      figure: highRisk(of),
      note: of.scored ? t(`已评分 ${number(of.scored)}`, `${number(of.scored)} scored`) : "",
      trend: [t("人数", "people"), (it) => highRisk(it).value],
      to: exact("fall-risk"),
    },
    {
      label: lately("已联系", "Reached"),
      figure: ofRisk(of, of.reached),
      unit: shareReached(of),
      note: t("占跌倒高风险", "of those at high risk"),
      trend: [t("走访", "visits"), (it) => it.visits],
      to: exact("fall-reach"),
    },
    {
      label: lately("险情", "Alarms"),
      figure: knownFigure(of.alarms),
      note: t(`其中误报 ${number(of.false_alarms)}`, `${number(of.false_alarms)} of them false`),
      trend: [t("险情", "alarms"), (it) => it.alarms],
      to: !region && "/desk",
    },
    {
      label: TO_TAKE,
      figure: of.ack_s === undefined ? unknownFigure("", median()) : knownFigure(of.ack_s),
      format: median,
      note: t(`到场 ${median(of.arrive_s)}`, `${median(of.arrive_s)} to arrive`),
      trend: [t("秒数", "seconds"), (it) => it.ack_s],
      to: report("alert-response"),
    },
    {
      label: t("待办任务", "Open tasks"),
      figure: knownFigure(of.open_tasks),
      note: t(`逾期 ${number(of.overdue_tasks)}，${lately("办结", "")} ${number(of.closed_tasks)}`, `${number(of.overdue_tasks)} overdue, ${number(of.closed_tasks)} closed`),
      trend: [t("办结", "closed"), (it) => it.closed_tasks],
      to: can("work_on_cases") ? `/tasks/open?role=all&region=${region}` : exact("visits-due"),
    },
  ];
}

/** A tile without a page of its own leads to `otherwise`. */
function Tiles({ of, region, hasLinks = true, otherwise }: { of: Api["WorkOverview"]; region: string; hasLinks?: boolean; otherwise?: string }): ReactNode {
  return tilesOf(of, region).map(({ label, note, trend: [what, valueIn], to: own, ...value }) => {
    const to = own || otherwise;
    const content = (
      <>
        <span className="work-caption">{label}</span>
        <FigureValue {...value} className={value.figure.value === undefined ? "work-value work-absent" : "work-value"} />
        <FigureReason figure={value.figure} />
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
            { title: HIGH_RISK, numeric: true, cell: highRiskCell },
            { title: t("其中已联系", "Of these reached"), numeric: true, cell: (it) => <FigureValue figure={ofRisk(it, it.reached)} unit={shareReached(it)} /> },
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
            { title: HIGH_RISK, numeric: true, cell: highRiskCell },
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
  const { data, error, refetch } = useOverview(region, isEnabled);
  const [title, details] = [t("风险与处置", "Risk and response"), `/tasks/overview?region=${region}`];
  return (
    <section className="work-tiles overview-work" aria-label={title}>
      {error ? <Problem error={error} retry={isWall ? undefined : refetch} /> : data && <Tiles of={data} region={region} hasLinks={!isWall} otherwise={details} />}
      {data && !error && !isWall && <Link to={details} className="panel work-tile work-more">{title} ›<small>{t("各地排名和每周走势", "Ranking and weekly trend")}</small></Link>}
    </section>
  );
}
