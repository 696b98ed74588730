/** A chart of one's own, from a measure and what to group it by. */

import { useState, type ReactNode } from "react";
import { Button } from "react-bootstrap";
import type { Api } from "../../api/client";
import { useRpc } from "../../api/queries";
import { session } from "../../api/session";
import { t } from "../../i18n";
import { Field, useDraft } from "../../ui/forms";
import { Empty, Panel } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { PlacePicker } from "../../ui/PlacePicker";
import { hasSeveralRegions } from "../../ui/places";
import { useFilters, withRegion, type Values } from "./address";
import { OwnChart, useChartQuery } from "./OwnChart";
import { PinDialog } from "./Pages";
import { Section } from "./Section";
import { PERIODS, type Choices } from "./words";

/** Groupings that are arguments of their own. Every other is a dimension. */
const AXES: [code: string, title: string, values: Values][] = [
  ["@street", t("街道", "Street"), { level: "street" }],
  ["@community", t("社区", "Community"), { level: "community" }],
  ["@time", t("时间（近 12 期）", "Time, 12 periods"), { periods: "12" }],
];
const DRAWINGS: Choices = [
  ["", t("自动", "Auto")],
  ["bar", t("柱状图", "Bars")],
  ["line", t("折线图", "Lines")],
  ["table", t("表格", "Table")],
];
const UNGROUPED = { level: "", periods: "", by: "" };

const titled = ({ name, title, title_zh }: Api["MeasureEntry"] | Api["DimensionEntry"]): Choices[number] => [
  name,
  t(title_zh, title),
];

function Builder({ list }: { list: Api["MeasureList"] }): ReactNode {
  const filters = useFilters();
  const chart = withRegion(filters.values);
  const search = useDraft("measure search", { words: "" });
  const [isPinning, setPinning] = useState(false);
  const figures = useChartQuery(chart).data;
  const measure = list.measures.find(({ name }) => name === chart.measures);
  const words = search.values.words.toLowerCase().split(/\s+/);
  const matching = list.measures.filter((each) =>
    words.every((word) => `${each.title_zh} ${each.title}`.toLowerCase().includes(word)),
  );
  const measures = [...new Set([...(measure ? [measure] : []), ...matching])]
    .map(titled)
    .sort((a, b) => a[1].localeCompare(b[1], t("zh", "en")));
  const dimensions = list.dimensions.filter(({ name }) => measure?.dimensions.includes(name)).map(titled);
  const by = chart.by?.split(",") ?? [];
  const [axis = "", split = ""] = [...(chart.periods ? ["@time"] : chart.level ? [`@${chart.level}`] : []), ...by];
  function group(first: string, second: string, changes: Values = {}): void {
    const own = AXES.find(([code]) => code === first)?.[2];
    filters.change({ ...UNGROUPED, ...own, by: [...new Set([own ? "" : first, second])].filter(Boolean).join(), ...changes });
  }
  function choose(name: string, value: string): void {
    if (name === "axis") return group(value, split);
    if (name === "split") return group(axis, value);
    const has = (dimension: string): boolean =>
      list.measures.some((each) => each.name === value && each.dimensions.includes(dimension));
    group(axis.startsWith("@") || has(axis) ? axis : "@street", has(split) ? split : "", { measures: value });
  }
  const grouping = { ...filters, values: { measures: chart.measures ?? "", axis, split }, set: choose };
  const axes = [...AXES.map(([code, title]): Choices[number] => [code, title]), ...dimensions];
  const groups = [axis, split].flatMap((chosen) => axes.find(([code]) => code === chosen)?.[1] ?? []);
  const subject = measure ? titled(measure)[1] : "";
  const title = groups.length
    ? t(`${subject}：按${groups.join("、")}`, `${subject} by ${groups.join(" and ").toLowerCase()}`)
    : subject;
  // Protected figures are for whole months.
  const periods = PERIODS.filter(([code]) => !figures?.protected || !["week", "day"].includes(code));
  const pin = figures && !session.isExhibition && (
    <Button size="sm" onClick={() => setPinning(true)}>
      {t("固定到看板", "Pin to a page")}
    </Button>
  );
  return (
    <div className="reports-split">
      <div className="panel form">
        <Field
          draft={search}
          name="words"
          type="search"
          label={t("按名称筛选", "Filter by name")}
          help={t(`${matching.length} 个指标`, `${matching.length} measures`)}
        />
        <Field
          draft={grouping}
          name="measures"
          label={t("指标", "Measure")}
          options={[["", t("请选择", "Choose one")], ...measures]}
        />
        <Field draft={grouping} name="axis" label={t("分组", "Group by")} options={axes} disabled={!measure} />
        <Field
          draft={grouping}
          name="split"
          label={t("再细分", "Then split by")}
          disabled={!measure}
          options={[["", t("不细分", "Nothing")], ...dimensions.filter(([code]) => code !== axis)]}
        />
        <PlacePicker
          label={t("地区", "Place")}
          value={chart.region ?? ""}
          needsOne={hasSeveralRegions()}
          onChange={(region) => filters.change({ region })}
        />
        <div className="reports-pair">
          <Field
            draft={{ ...filters, values: { period: "month", ...chart } }}
            name="period"
            label={t("统计周期", "Period")}
            options={periods}
          />
          <Field draft={filters} name="draw" label={t("图形", "Draw as")} options={DRAWINGS} />
        </div>
      </div>
      {chart.measures ? (
        <Panel title={title || chart.measures} actions={pin}>
          <OwnChart chart={chart} height={400} />
        </Panel>
      ) : (
        <div className="panel">
          <Empty title={t("先选一个指标", "Choose a measure first")}>
            {t(
              "再选择按街道、时间或人群分组，图表会随之更新。",
              "Then group it by street, time or kind of people. The chart follows.",
            )}
          </Empty>
        </div>
      )}
      {isPinning && <PinDialog chart={chart} title={title} onClose={() => setPinning(false)} />}
    </div>
  );
}

export function Explore(): ReactNode {
  const list = useRpc("Reports/ListMeasures", {}, { staleTime: 300_000 });
  return (
    <Section>
      <Loaded query={list}>{(read) => <Builder list={read} />}</Loaded>
    </Section>
  );
}
