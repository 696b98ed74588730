import type { EChartsOption } from "echarts";
import { useMemo, type ReactNode } from "react";
import type { Api } from "../../api/client";
import { t } from "../../i18n";
import { Chart } from "../../ui/Chart";
import { namedRows, withReason } from "../../ui/figures";
import { Empty } from "../../ui/layout";
import { formatOf, withUnit, type KeyFigure } from "./keyFigures";

/** A figure by month: a line for people, and bars for what a month adds up. A month that is not whole is pale. */
export default function Trend({
  trend,
  figure,
  isWall,
}: {
  trend: Api["Figures"];
  figure: KeyFigure;
  isWall: boolean;
}): ReactNode {
  const months = useMemo(() => {
    return namedRows(trend).map((month) => {
      const [name, cell] = [String(month("period").value), month.figure(figure.measure)];
      const text = `${name}: ${withReason(cell, withUnit(figure))}`;
      return { name, value: cell.value, isWhole: cell.status === "ok", reason: cell.reason, text };
    });
  }, [trend, figure]);
  const option = useMemo((): EChartsOption => {
    const fontSize = isWall ? 16 : 12;
    const data = months.map(({ value, isWhole }) => ({ value, itemStyle: { opacity: isWhole ? 1 : 0.45 } }));
    return {
      grid: { top: 10, right: 12, left: 0, bottom: 0 },
      tooltip: { trigger: "axis", formatter: (points) => months[[points].flat()[0]?.dataIndex ?? 0]?.text ?? "" },
      xAxis: { type: "category", data: months.map((month) => month.name), axisLabel: { fontSize } },
      yAxis: {
        type: "value",
        scale: !figure.isFlow,
        minInterval: 1,
        splitNumber: 3,
        axisLabel: { fontSize, formatter: formatOf(figure) },
      },
      series: figure.isFlow ? { type: "bar", data } : { type: "line", data, symbol: "circle", symbolSize: 5 },
    };
  }, [months, figure, isWall]);
  if (months.every((month) => month.value === undefined)) {
    return <Empty title={t("没有可显示的月份", "No month can be shown")}>{months.at(-1)?.reason}</Empty>;
  }
  const label = `${figure.title}. ${months.map((month) => month.text).join("; ")}`;
  return (
    <>
      <div className="overview-canvas">
        <Chart label={label} option={option} height="100%" />
      </div>
      {months.some(({ isWhole, value }) => !isWhole && value !== undefined) && (
        <p className="overview-legend">{t("浅色的月份不完整", "A pale month is incomplete")}</p>
      )}
    </>
  );
}
