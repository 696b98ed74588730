/** Ability, health and risks. */

import type { EChartsOption } from "echarts";
import { useMemo, type ReactNode } from "react";
import type { Api } from "../../api/client";
import { useRpc } from "../../api/queries";
import { t } from "../../i18n";
import { Chart } from "../../ui/Chart";
import { date, number, UNKNOWN } from "../../ui/format";
import { Facts, Tag } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { bandLabel, bandTone, coverageText, modelLabel } from "../models/words";
import { useWord, type Word } from "./codes";
import { joined } from "./describe";
import { Part, type Portrait } from "./Part";

const REASONS_MAX = 5;
const TREND_DAYS = 90;
const DAY_MS = 86_400_000;

/** The district's day, as the chart's axis in UTC reads it. */
const dayOf = (us: number): number => Date.parse(date(us));

const yesOrNo = (value?: boolean): string => (value === undefined ? UNKNOWN : value ? t("是", "yes") : t("否", "no"));

function healthFacts(health: Api["PersonHealth"], word: Word): ReactNode {
  const illnesses = health.illnesses.map((code) => word("terms", code)).join(t("、", ", "));
  return (
    <li key="health" className="d-block">
      <p className="mb-2">
        {t("慢性病：", "Chronic illnesses: ")}
        <strong>{illnesses || t("无登记", "none recorded")}</strong>
      </p>
      <Facts
        facts={[
          [t("用药种数", "Medicines"), number(health.drugs)],
          [t("一年内跌倒次数", "Falls in a year"), number(health.falls_12m)],
          [t("使用助行器具", "Walks with an aid"), yesOrNo(health.gait_aid)],
          [t("经常头晕", "Often dizzy"), yesOrNo(health.vertigo)],
          [t("视力受损（0–3）", "Loss of vision, 0–3"), number(health.vision)],
          [t("听力受损（0–3）", "Loss of hearing, 0–3"), number(health.hearing)],
          [t("认知（满分 30）", "Cognition, of 30"), number(health.cognition)],
          [t("抑郁（满分 15）", "Depression, of 15"), number(health.depression)],
          [t("登记于", "As of"), health.updated || UNKNOWN],
        ]}
      />
    </li>
  );
}

export function Health({ portrait }: { portrait: Portrait }): ReactNode {
  const word = useWord();
  const abilities = portrait.abilities.map(({ scale, level, total, day, valid_until }) => (
    <li key={scale}>
      <span>
        {t("能力评估", "Assessment")}{" "}
        <strong>
          {joined(word("assessment.level1_5", level ?? ""), total !== undefined && t(`${total} 分`, `${total} points`))}
        </strong>
      </span>
      <span className="small text-body-secondary">
        {joined(day, valid_until && t(`有效至 ${valid_until}`, `valid until ${valid_until}`))}
      </span>
    </li>
  ));
  return (
    <Part
      portrait={portrait}
      field="health"
      title={t("能力与健康", "Ability and health")}
      empty={t("没有评估和健康记录。", "No assessment or health record.")}
    >
      {[...abilities, ...(portrait.health ? [healthFacts(portrait.health, word)] : [])]}
    </Part>
  );
}

function RiskCurve({ curve, untilUs }: { curve: Api["RiskCurve"]; untilUs: number }): ReactNode {
  const option = useMemo(
    (): EChartsOption => ({
      grid: { left: 4, right: 12, top: 10, bottom: 4 },
      tooltip: { trigger: "axis", valueFormatter: (value) => number(Number(value)) },
      useUTC: true,
      xAxis: {
        type: "time",
        min: dayOf(untilUs) - TREND_DAYS * DAY_MS,
        max: dayOf(untilUs),
        splitNumber: 3,
        axisLabel: { formatter: "{MM}-{dd}" },
      },
      yAxis: { type: "value", splitNumber: 2 },
      series: [
        {
          name: modelLabel(curve.model),
          type: "line",
          symbol: "circle",
          symbolSize: 7,
          data: curve.points.map((point) => [dayOf(point.at_us), point.score]),
        },
      ],
    }),
    [curve, untilUs],
  );
  const [first, last] = [curve.points[0], curve.points.at(-1)].map((point) => `${date(point?.at_us)} ${number(point?.score)}`);
  return <Chart label={`${modelLabel(curve.model)}: ${first} → ${last}`} option={option} height={100} />;
}

function reasonText(reason: Api["PersonReason"]): string {
  const words = t(reason.zh, reason.en) || reason.feature;
  return reason.complete ? words : `${words} (${number(reason.value)})`;
}

export function Risks({ portrait }: { portrait: Portrait }): ReactNode {
  const resident_key = portrait.person?.resident_key;
  const curves = useRpc(
    "People/GetCurves",
    { resident_key, hours: 1, risk_days: TREND_DAYS },
    { enabled: portrait.risks.length > 0 },
  );
  const trend =
    (model: string) =>
    (data: Api["Curves"]): ReactNode =>
      data.risks
        .filter((curve) => curve.model === model)
        .map((curve) => <RiskCurve key={model} curve={curve} untilUs={data.until_us} />);
  return (
    <Part
      portrait={portrait}
      field="risks"
      title={t("风险", "Risks")}
      empty={t("还没有模型为这位居民评分。", "No model has scored this resident yet.")}
    >
      {portrait.risks.map(({ model, band, score, coverage, scored_us, reasons, not_measured }) => (
        <li key={model} className="people-risk">
          <div>
            <strong>{modelLabel(model)}</strong> {band && <Tag tone={bandTone(band)}>{bandLabel(band)}</Tag>} {number(score)}{" "}
            <span className="small text-body-secondary">{date(scored_us)}</span>
            <ul className="my-1 ps-3">
              {reasons.slice(0, REASONS_MAX).map((reason) => (
                <li key={reason.feature}>{reasonText(reason)}</li>
              ))}
            </ul>
            <p className="form-text m-0">
              {joined(
                reasons.length > REASONS_MAX &&
                  t(`另有 ${reasons.length - REASONS_MAX} 项次要原因`, `${reasons.length - REASONS_MAX} lesser reasons`),
                coverageText(coverage),
                not_measured.length > 0 && t(`${not_measured.length} 项未测`, `${not_measured.length} not measured`),
              )}
            </p>
          </div>
          <div>
            <Loaded query={curves}>{trend(model)}</Loaded>
          </div>
        </li>
      ))}
    </Part>
  );
}
