/** How a version compared with the active one in shadow, and the gates that it has to pass. */

import type { ReactNode } from "react";
import type { Api } from "../../api/client";
import { t } from "../../i18n";
import { Chart } from "../../ui/Chart";
import { number, percent } from "../../ui/format";
import { Empty, Panel, Tag, type Tone } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { Table } from "../../ui/Table";
import { seesMonitoring, useWatch } from "./Monitoring";
import { precise, type Version } from "./versions";

type Shadow = Api["ModelShadow"];

interface Measure {
  /** The key of the gate that limits it. */
  gate: string;
  title: string;
  of: (shadow: Shadow) => number;
  format: (value: number) => string;
}

const MEASURES: Measure[] = [
  { gate: "min_shadow_rows", title: t("已对比条数", "Rows compared"), of: (it) => it.rows, format: number },
  { gate: "max_mean_difference", title: t("评分平均相差", "Mean difference"), of: (it) => it.mean_difference, format: precise },
  { gate: "max_difference", title: t("评分最大相差", "Largest difference"), of: (it) => it.max_difference, format: precise },
  {
    gate: "max_band_changes",
    title: t("等级改变的比例", "Rows in another band"),
    of: (it) => it.band_changes / Math.max(it.rows, 1),
    format: percent,
  },
  {
    gate: "max_error_rate",
    title: t("评分失败的比例", "Rows that failed"),
    of: (it) => it.errors / Math.max(it.rows + it.errors, 1),
    format: percent,
  },
  {
    gate: "max_slowdown",
    title: t("耗时是在用版本的几倍", "Time, relative to the active one"),
    of: (it) => it.shadow_us / it.active_us,
    format: number,
  },
];

/** `gates` reads `max_difference = 0.3, max_error_rate = 0`. */
function limitOf(of: Version, { gate }: Measure): number | undefined {
  const found = of.gates.split(", ").find((each) => each.startsWith(`${gate} = `));
  return found ? Number(found.slice(gate.length + 3)) : undefined;
}

/** The node checks the gates in the order of `MEASURES`, and names the first that is closed. */
function verdictOf({ shadow, gate_closed }: Version, measure: Measure): [string, Tone] {
  const beyond = MEASURES.indexOf(measure) - MEASURES.findIndex(({ gate }) => gate_closed.includes(gate));
  if (!gate_closed || beyond < 0) return [t("达到", "Met"), "success"];
  if (!shadow) return [t("尚无数据", "No data"), "danger"];
  return beyond === 0 ? [t("未达到", "Not met"), "danger"] : [t("待前项达到后判定", "Checked after the above"), "secondary"];
}

function Measures({ of, rows }: { of: Version; rows: Measure[] }): ReactNode {
  function gate(measure: Measure): ReactNode {
    const limit = limitOf(of, measure);
    if (limit === undefined) return "—";
    const [verdict, tone] = verdictOf(of, measure);
    return (
      <>
        <Tag tone={tone}>{verdict}</Tag> {measure.gate.startsWith("min_") ? "≥" : "≤"} {measure.format(limit)}
      </>
    );
  }
  return (
    <Table
      label={t("对比结果与门槛", "Comparison and gates")}
      rows={rows}
      columns={[
        { title: t("指标", "Measure"), cell: (measure) => measure.title },
        {
          title: t("实测", "In shadow"),
          cell: (measure) => (of.shadow ? measure.format(measure.of(of.shadow)) : "—"),
          numeric: true,
        },
        { title: t("门槛", "Gate"), cell: gate },
      ]}
    />
  );
}

function MonitoringGates({ of }: { of: Version }): ReactNode {
  return (
    <Loaded query={useWatch(of)}>
      {(watch) => (
        <p className="m-0 text-break">
          <Tag tone={watch.may_be_promoted ? "success" : "danger"}>
            {watch.may_be_promoted ? t("无异议", "No objection") : t("未达到", "Not met")}
          </Tag>{" "}
          {t("对漂移、校准、分组差异和训练效果的要求", "Requirements on drift, calibration, groups and skill")}
          {watch.gate && `: ${watch.gate}`}
        </p>
      )}
    </Loaded>
  );
}

/** What stands between a version and real scores. */
export function Gates({ of, active, withTable = true }: { of: Version; active?: Version; withTable?: boolean }): ReactNode {
  const gated = MEASURES.filter((measure) => limitOf(of, measure) !== undefined);
  const explanation = !active
    ? t(
        "还没有在用版本可供对比，所以只检查模型是否好于随机猜测。",
        "There is no active version to compare with, so it only has to be better than chance.",
      )
    : gated.length === 0
      ? t("此版本没有设置影子对比的门槛。", "This version has no gates on the shadow comparison.")
      : t(
          "门槛由模型包和节点配置规定。灰度发布或正式启用之前，此版本须先影子运行并达到每一项。",
          "The package and the nodes set the gates. The version has to meet each of them in shadow before a canary or an activation.",
        );
  return (
    <div className="stack gap-2">
      <p className="m-0 text-body-secondary">{explanation}</p>
      {withTable && active && gated.length > 0 && <Measures of={of} rows={gated} />}
      {active && seesMonitoring() && <MonitoringGates of={of} />}
      {of.backfill && (
        <p className="m-0">
          <Tag tone="warning">{t("请等待", "Wait")}</Tag>{" "}
          {t(
            `正在用历史数据补算特征，已完成 ${of.backfill.percent}%。`,
            `Its features are ${of.backfill.percent}% filled from history.`,
          )}{" "}
          {of.backfill.error}
        </p>
      )}
    </div>
  );
}

function Rows({ shadow }: { shadow: Shadow }): ReactNode {
  const rows: [string, number][] = [
    [t("等级相同", "Same band"), shadow.rows - shadow.band_changes],
    [t("等级改变", "Another band"), shadow.band_changes],
    [t("评分失败", "Failed"), shadow.errors],
    [t("繁忙时跳过", "Skipped when busy"), shadow.dropped],
  ];
  return (
    <Chart
      label={rows.map(([title, count]) => `${title} ${count}`).join(", ")}
      option={{
        grid: { top: 8, right: 56 },
        xAxis: { type: "value", minInterval: 1 },
        yAxis: { type: "category", inverse: true, data: rows.map(([title]) => title) },
        series: [
          {
            type: "bar",
            colorBy: "data",
            barMaxWidth: 28,
            label: { show: true, position: "right", color: "inherit" },
            data: rows.map(([, count]) => count),
          },
        ],
      }}
    />
  );
}

export function Comparison({ of, active }: { of: Version; active?: Version }): ReactNode {
  const against = of.shadow?.against;
  const title = against
    ? t(`版本 ${of.version} 与版本 ${against} 的对比`, `Version ${of.version} against version ${against}`)
    : t("影子对比", "Shadow comparison");
  return (
    <>
      <Panel title={title}>
        <div className="columns">
          {of.shadow ? (
            <Rows shadow={of.shadow} />
          ) : (
            <Empty title={t("此版本还没有对比数据", "This version has not been compared")}>
              {t(
                "让一个已批准的版本影子运行。有程序请求评分后，这里会显示对比。",
                "Run an approved version in shadow. The comparison appears once scores are requested.",
              )}
            </Empty>
          )}
          <Measures of={of} rows={MEASURES} />
        </div>
      </Panel>
      {["validated", "approved", "shadow", "canary"].includes(of.state) && (
        <Panel title={t("上线门槛", "Gates")}>
          <Gates of={of} active={active} withTable={false} />
        </Panel>
      )}
    </>
  );
}
