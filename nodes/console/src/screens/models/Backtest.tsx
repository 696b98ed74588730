/** What a version would have done over the recorded history, beside the active one. */

import { useState, type ReactNode } from "react";
import { ProgressBar } from "react-bootstrap";
import { rpcStream, type Api } from "../../api/client";
import { labels, t } from "../../i18n";
import { Chart } from "../../ui/Chart";
import { date, dateTime, duration, number } from "../../ui/format";
import { Field, Form, useDraft } from "../../ui/forms";
import { Panel, Tag } from "../../ui/layout";
import { Table } from "../../ui/Table";
import type { Version } from "./versions";

type Result = Api["BacktestResult"];

const DAY_US = 86_400e6;
const PER_DAY = t("每日预警数", "Cases a day");
const THRESHOLD = t("阈值", "Threshold");
const inputLabel = labels({
  events: t("设备事件", "Events"),
  samples: t("原始采样", "Raw samples"),
  scores: t("其他模型的评分", "Other models' scores"),
  registers: t("登记数据", "Registers"),
});

const versionLabel = ({ version }: Api["BacktestVersion"], at: number): string =>
  at ? t(`在用版本 ${version}`, `Active version ${version}`) : t(`版本 ${version}`, `Version ${version}`);

function lead(seconds: number): string {
  const length = duration(Math.abs(seconds) * 1e6);
  if (seconds === 0) return t("同时", "At once");
  return seconds > 0 ? t(`提前 ${length}`, `${length} earlier`) : t(`晚 ${length}`, `${length} later`);
}

function Daily({ result: { versions, from_us } }: { result: Result }): ReactNode {
  const series = versions.flatMap((of, at) =>
    of.thresholds
      .filter((it) => it.is_alert)
      .map((it) => ({ type: "bar" as const, barMaxWidth: 24, name: versionLabel(of, at), data: it.daily })),
  );
  if (!series[0]) return <p>{t("此模型没有预警阈值，不会产生预警。", "The model has no alert threshold, so it opens no cases.")}</p>;
  return (
    <Chart
      label={PER_DAY}
      height={240}
      option={{
        tooltip: { trigger: "axis" },
        legend: {},
        xAxis: { type: "category", data: series[0].data.map((_, day) => date(from_us + day * DAY_US)) },
        yAxis: { type: "value", name: PER_DAY, minInterval: 1 },
        series,
      }}
    />
  );
}

function Thresholds({ of, title }: { of: Api["BacktestVersion"]; title: string }): ReactNode {
  return (
    <section className="col-xl">
      <h3 className="h6">{title}</h3>
      {of.rows_failed > 0 && <p>{t(`${number(of.rows_failed)} 次评分失败。`, `${number(of.rows_failed)} rows could not be scored.`)}</p>}
      <Table
        label={title}
        rows={of.thresholds}
        columns={[
          {
            title: THRESHOLD,
            cell: (it) => (it.is_alert ? <Tag tone="success">{`${it.threshold} · ${t("所设", "its own")}`}</Tag> : it.threshold),
          },
          { title: PER_DAY, numeric: true, cell: (it) => number(it.cases_per_day) },
          { title: t("发现", "Found"), numeric: true, cell: (it) => number(it.found) },
          { title: t("漏报", "Missed"), numeric: true, cell: (it) => number(it.missed) },
          { title: t("提前量中位数", "Median lead"), cell: (it) => (it.median_lead_s === undefined ? "—" : lead(it.median_lead_s)) },
        ]}
      />
    </section>
  );
}

function Findings({ result }: { result: Result }): ReactNode {
  const { versions, gaps, cases, left_out } = result;
  const outcome = (seconds?: number): ReactNode =>
    seconds === undefined ? <Tag tone="danger">{t("漏报", "Missed")}</Tag> : lead(seconds);
  return (
    <>
      <p className="m-0">{`${dateTime(result.from_us)} – ${dateTime(result.until_us)}`}</p>
      {gaps.map(({ input, kept_from_us, needed_from_us }, at) => (
        <p key={at} role="status" className="alert alert-warning m-0">
          {t(
            `历史数据不足：${inputLabel(input)}自 ${dateTime(kept_from_us)} 起才有保存，需要自 ${dateTime(needed_from_us)} 起。`,
            `The history is too short. ${inputLabel(input)} are kept from ${dateTime(kept_from_us)}, and needed from ${dateTime(needed_from_us)}.`,
          )}
        </p>
      ))}
      <Daily result={result} />
      <div className="row">
        {versions.map((of, at) => (
          <Thresholds key={of.version} of={of} title={versionLabel(of, at)} />
        ))}
      </div>
      <Table
        label={t("已核实的预警", "Confirmed cases")}
        rows={cases}
        empty={t("这段时间没有已处置的同类预警可供对照。", "No case of this kind was closed as handled in this period.")}
        columns={[
          { title: t("已核实的预警", "Confirmed case"), cell: (it) => it.alert_id },
          { title: t("发生时间", "Happened"), cell: (it) => dateTime(it.event_us) },
          ...versions.map((of, at) => ({
            title: versionLabel(of, at),
            cell: (it: Api["BacktestCase"]) => outcome(at ? it.active_lead_s : it.lead_s),
          })),
        ]}
      />
      {left_out > 0 && <p>{t(`另有 ${left_out} 条未列出。`, `${left_out} more are not listed.`)}</p>}
    </>
  );
}

export function Backtest({ of: { name, version } }: { of: Version }): ReactNode {
  const draft = useDraft("backtest", { days: "28" });
  const [update, setUpdate] = useState<Pick<Api["BacktestUpdate"], "percent" | "result">>();
  async function run({ days }: typeof draft.values): Promise<void> {
    setUpdate({ percent: 0 });
    try {
      for await (const next of rpcStream("Models/Backtest", { name, version, days: Number(days) })) setUpdate(next);
    } catch (error) {
      setUpdate(undefined);
      throw error;
    }
  }
  return (
    <Panel title={t("用历史数据试算，不会产生预警", "Over the recorded history, without opening a case")}>
      <div className="stack">
        <Form draft={draft} keep inline variant="secondary" submit={t("开始回测", "Run the backtest")} onSubmit={run}>
          <Field name="days" type="number" min={1} max={366} label={t("最近天数", "Days")} required />
        </Form>
        {update && !update.result && (
          <ProgressBar>
            <ProgressBar now={update.percent} aria-label={t("回测进度", "Progress")} />
          </ProgressBar>
        )}
        {update?.result && <Findings result={update.result} />}
      </div>
    </Panel>
  );
}
