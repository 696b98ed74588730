/** A chart of one measure. It is described by the arguments of its query, and `draw`: bar, line or table. */

import type { EChartsOption, SeriesOption } from "echarts";
import { useMemo, type ReactNode } from "react";
import type { Api } from "../../api/client";
import { useRpc } from "../../api/queries";
import { language, t } from "../../i18n";
import { Chart } from "../../ui/Chart";
import { cellText, headingOf, namedRows, reasonsOf, type NamedRow } from "../../ui/figures";
import { FigureNotes, FiguresTable } from "../../ui/FiguresTable";
import { compact, percent } from "../../ui/format";
import { Empty } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { inLanguage, shortName } from "../../ui/places";
import { withRegion, type Values } from "./address";

const CATEGORIES_MAX = 40;
const SERIES_MAX = 6;

export function useChartQuery(chart: Values) {
  const parameters = Object.fromEntries(Object.entries(chart).filter(([name]) => name !== "draw"));
  const options = { enabled: Boolean(chart.measures), staleTime: 60_000, refetchInterval: 300_000 };
  return useRpc("Reports/Query", { parameters: { ...withRegion(parameters), language } }, options);
}

/** The columns that make the groups: the first runs along the axis, and the second makes the series. */
function axesOf({ periods, level, by = "" }: Values): string[] {
  return [periods ? "period" : "", level ? "region" : "", ...by.split(",")].filter(Boolean);
}

function plot(figures: Api["Figures"], chart: Values): { option: EChartsOption; notes: string[]; reasons: string[]; isBlank: boolean } {
  const { measures: measure = "", draw } = chart;
  const [x = "period", split] = axesOf(chart);
  const heading = headingOf(figures, measure);
  const rows = namedRows(figures);
  /** The values of a column in the node's order. Of too many, those with the largest figures are kept. */
  function groups(column: string, max: number, byFigure: boolean): { keys: unknown[]; left: number } {
    const sizes = new Map<unknown, number>();
    for (const row of rows) sizes.set(row(column).value, (sizes.get(row(column).value) ?? 0) + (row.figure(measure).value ?? 0));
    const largest = [...sizes]
      .sort((a, b) => b[1] - a[1])
      .slice(0, max)
      .map(([key]) => key);
    return {
      keys: byFigure ? largest : [...sizes.keys()].filter((key) => largest.includes(key)),
      left: sizes.size - largest.length,
    };
  }
  const name = (column: string) => (key: unknown) => {
    const text = cellText({ value: key as string | undefined }, headingOf(figures, column));
    return column === "region" ? shortName(inLanguage(text)) : text;
  };
  const along = groups(x, x === "period" ? Infinity : CATEGORIES_MAX, x === "region");
  const across = split ? groups(split, SERIES_MAX, false) : { keys: [undefined], left: 0 };
  const rowAt = (key: unknown, part: unknown): NamedRow | undefined =>
    rows.find((row) => row(x).value === key && (!split || row(split).value === part));
  const isPartial = (row?: NamedRow): boolean => row?.figure(measure).status === "partial";
  const series = across.keys.map((part): SeriesOption => ({
    type: draw === "line" || (!draw && x === "period") ? "line" : "bar",
    name: split ? name(split)(part) : heading?.title,
    barMaxWidth: 56,
    data: along.keys
      .map((key) => rowAt(key, part))
      .map((row) => ({
        value: row?.figure(measure).value,
        itemStyle: { opacity: isPartial(row) ? 0.45 : 1 },
      })),
  }));
  const short = (value: number): string =>
    heading?.format === "percent" ? percent(value) : compact(heading?.format === "yuan" ? value / 100 : value);
  const option: EChartsOption = {
    legend: { show: Boolean(split) },
    grid: { top: split ? 44 : 12 },
    tooltip: { trigger: "axis", valueFormatter: (value) => (typeof value === "number" ? cellText({ value }, heading) : "—") },
    xAxis: { type: "category", data: along.keys.map(name(x)), axisLabel: x === "period" ? {} : slanted(along.keys.map(name(x))) },
    yAxis: { type: "value", minInterval: heading?.type === "integer" ? 1 : 0, axisLabel: { formatter: short } },
    series,
  };
  const blanks = rows.filter((row) => row.figure(measure).value === undefined).length;
  const left = along.left + across.left;
  const notes = [
    heading?.title,
    x !== "period" && rows[0] && `${rows[0]("period_start").value} – ${rows[0]("period_end").value}`,
    rows.some(isPartial) && t("浅色的数字不完整", "A pale figure is incomplete"),
    blanks > 0 && t(`${blanks} 个数字不详或不予显示，未画出`, `${blanks} figures are unknown or hidden, and not drawn`),
    left > 0 && t(`较小的 ${left} 组未画出，见表格`, `${left} smaller groups are only in the table`),
  ];
  const reasons = reasonsOf(rows.map((row) => [name(x)(row(x).value), row.figure(measure)]));
  return { option, reasons, notes: notes.filter((note) => typeof note === "string"), isBlank: blanks === rows.length };
}

const slanted = (names: string[]) => ({
  interval: 0,
  rotate: names.length * Math.max(...names.map((name) => name.length)) > 45 ? 40 : 0,
  width: 110,
  overflow: "truncate" as const,
});

function Drawn({ figures, chart, height }: { figures: Api["Figures"]; chart: Values; height: number }): ReactNode {
  const { option, notes, reasons, isBlank } = useMemo(() => plot(figures, chart), [figures, chart]);
  const omit = ["period_start", "period_end", "region"];
  if (chart.draw === "table") return <FiguresTable label={figures.title} figures={figures} omit={omit} />;
  return (
    <>
      <FigureNotes figures={figures} />
      {isBlank ? (
        <Empty title={t("没有可画的数字", "There is no figure to draw")}>
          {t("请换一个指标、地区或更长的周期。", "Try another measure, place or a longer period.")}
        </Empty>
      ) : (
        <Chart
          label={t(`${figures.title}图表，数字见下方表格`, `Chart of ${figures.title}. Its numbers are below.`)}
          option={option}
          height={height}
        />
      )}
      <p className="form-text mb-1">{notes.join(" · ")}</p>
      {reasons.map((reason) => (
        <p key={reason} className="form-text text-warning-emphasis my-1">
          {reason}
        </p>
      ))}
      <details>
        <summary>{t("查看数字", "Show the numbers")}</summary>
        <FiguresTable label={figures.title} figures={{ ...figures, warnings: [], protected: false }} omit={omit} />
      </details>
    </>
  );
}

export function OwnChart({ chart, height }: { chart: Values; height: number }): ReactNode {
  return <Loaded query={useChartQuery(chart)}>{(figures) => <Drawn figures={figures} chart={chart} height={height} />}</Loaded>;
}
