/** A home's readings, one small chart for each kind. A time without readings stays a gap. */

import "./people.css";

import type { EChartsOption } from "echarts";
import { useMemo, type ReactNode } from "react";
import type { Api } from "../../api/client";
import { nowUs } from "../../api/live";
import { useRpc } from "../../api/queries";
import { t } from "../../i18n";
import { Chart } from "../../ui/Chart";
import { dateTime, number, time } from "../../ui/format";
import { Empty } from "../../ui/layout";
import { eventKindLabel } from "../desk/words";
import { joined } from "./describe";

/** For these, how often they report is the resident's activity. */
const COUNTED = ["motion", "door", "contact", "meal"];
/** The hazards come first. */
const FIRST = ["gas", "smoke", "co", "sos", "fall", "respiration", "heart_rate", "motion", "door", "bed"];
/** These are about the devices, and get no chart. */
const TECHNICAL = ["heartbeat", "battery", "offline"];
const LOW_IS_DANGER = ["respiration", "heart_rate", "temperature"];
const JOINED_US = 3600e6;
const DAY_US = 86_400e6;
const UNITS: Record<string, string> = { 1: "", Cel: "°C", "/min": t("次/分", "/min") };

const rank = ({ kind }: Api["Curve"]): number => (FIRST.includes(kind) ? FIRST.indexOf(kind) : FIRST.length);
const countOf = ({ points }: Api["Curve"]): number => points.reduce((sum, point) => sum + point.count, 0);

function hasChart({ kind, points }: Api["Curve"]): boolean {
  return COUNTED.includes(kind) || (!TECHNICAL.includes(kind) && points.some((point) => point.mean !== undefined));
}

function optionOf(curves: Api["Curves"], { points }: Api["Curve"], isCounted: boolean): EChartsOption {
  const stepUs = curves.bucket_s * 1e6;
  const first = points[0]?.at_us ?? curves.from_us;
  const startUs = first - Math.ceil((first - curves.from_us) / stepUs) * stepUs;
  const endUs = Math.max(curves.until_us, points.at(-1)?.at_us ?? 0);
  const times = Array.from({ length: Math.floor((endUs - startUs) / stepUs) + 1 }, (_, at) => startUs + at * stepUs);
  // A line joins readings unless the device was silent for much longer than it usually is.
  const pauses = points.slice(1).map((point, at) => point.at_us - (points[at]?.at_us ?? 0));
  const longestUs = Math.min(3 * ([...pauses].sort((a, b) => a - b)[pauses.length >> 1] ?? 0), Math.max(stepUs, JOINED_US));
  const column = (field: "count" | "min" | "mean" | "max") =>
    points.flatMap((point, at) => {
      const position = Math.round((point.at_us - startUs) / stepUs);
      return [[position, point[field] ?? null], ...((pauses[at] ?? 0) > longestUs ? [[position + 1, null]] : [])];
    });
  const line = (name: string, field: "min" | "mean" | "max", opacity: number) =>
    ({
      name,
      type: "line",
      data: column(field),
      z: 2 + opacity,
      symbol: "circle",
      symbolSize: 4,
      showAllSymbol: true,
      lineStyle: { opacity },
      itemStyle: { opacity },
    }) as const;
  const varies = points.some((point) => point.min !== point.max);
  const isLong = curves.until_us - curves.from_us > 1.5 * DAY_US;
  return {
    grid: { left: 4, right: 12, top: 10, bottom: 4 },
    tooltip: { trigger: "axis", valueFormatter: (value) => (typeof value === "number" ? number(value) : "—") },
    xAxis: { type: "category", data: times.map((at) => (isLong ? dateTime(at).slice(5) : time(at))) },
    yAxis: { type: "value", splitNumber: 2, minInterval: isCounted ? 1 : undefined },
    series: isCounted
      ? [{ name: t("次数", "Readings"), type: "bar", data: column("count"), barMinWidth: 2 }]
      : [
          line(t("平均", "Mean"), "mean", 1),
          ...(varies ? [line(t("最高", "Highest"), "max", 0.6), line(t("最低", "Lowest"), "min", 0.6)] : []),
        ],
  };
}

function Reading({ curves, curve }: { curves: Api["Curves"]; curve: Api["Curve"] }): ReactNode {
  const isCounted = COUNTED.includes(curve.kind);
  const option = useMemo(() => optionOf(curves, curve, isCounted), [curves, curve, isCounted]);
  const count = number(countOf(curve));
  const kinds = useRpc("Kinds/List", {}, { staleTime: Infinity }).data?.kinds;
  const unit = kinds?.find((kind) => kind.name === curve.kind)?.unit ?? curve.unit;
  const highest = `${number(Math.max(...curve.points.map((point) => point.max ?? -Infinity)))} ${UNITS[unit] ?? unit}`.trim();
  const lowest = number(Math.min(...curve.points.map((point) => point.min ?? Infinity)));
  const lastUs = curve.points.at(-1)?.at_us ?? 0;
  const summary = joined(
    LOW_IS_DANGER.includes(curve.kind) && t(`最低 ${lowest}`, `lowest ${lowest}`),
    isCounted ? t(`${count} 次`, `${count} readings`) : t(`最高 ${highest}`, `highest ${highest}`),
    `${t("最近", "last")} ${dateTime(lastUs).slice(5)}–${time(Math.max(lastUs, Math.min(lastUs + curves.bucket_s * 1e6, nowUs())))}`,
  );
  return (
    <figure className="m-0" data-curve={curve.kind}>
      <figcaption>
        <strong>{eventKindLabel(curve.kind)}</strong> <span className="small text-body-secondary">{summary}</span>
      </figcaption>
      <Chart label={`${eventKindLabel(curve.kind)}: ${summary}`} option={option} height={110} />
    </figure>
  );
}

export default function Readings({ curves }: { curves: Api["Curves"] }): ReactNode {
  if (curves.readings.length === 0) {
    return (
      <Empty title={t("这段时间没有设备读数", "No readings in this period")}>
        {t("可选更长的时间，或检查家中的设备。", "Choose a longer period, or check the home's devices.")}
      </Empty>
    );
  }
  const drawn = curves.readings.filter(hasChart).sort((a, b) => rank(a) - rank(b));
  const others = number(curves.readings.filter((curve) => !hasChart(curve)).reduce((sum, curve) => sum + countOf(curve), 0));
  return (
    <>
      <div className="people-curves">
        {drawn.map((curve) => (
          <Reading key={curve.kind} curves={curves} curve={curve} />
        ))}
      </div>
      <p className="form-text mb-0">
        {others !== "0" && t(`设备另上报 ${others} 次。`, `Devices reported ${others} more times. `)}
        {curves.hidden.includes("readings.points.mean") &&
          t("按您的权限，测量值不予显示。", "Measured values are hidden from your role.")}
      </p>
    </>
  );
}
