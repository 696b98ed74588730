/** Drift, calibration and groups of one version, each as a chart with its table. */

import type { ReactNode } from "react";
import type { Api } from "../../api/client";
import { useRpc } from "../../api/queries";
import { can, session } from "../../api/session";
import { labels, language, t } from "../../i18n";
import { useStore } from "../../store";
import { Chart } from "../../ui/Chart";
import { HIDDEN, number, percent, UNKNOWN } from "../../ui/format";
import { Empty, Facts, Panel, Tag, type Tone } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { Table } from "../../ui/Table";
import { colour, theme } from "../../ui/theme";
import { featureLabel, precise, REFRESH_MS, type Version } from "./versions";

type Watch = Api["ModelWatch"];

/** The figures are those of the whole district. */
export const seesMonitoring = (): boolean => can("see_figures") && session.me.area === "all";

export const useWatch = ({ name, version }: Version) =>
  useRpc("Scores/GetWatch", { model: name, version }, { refetchInterval: REFRESH_MS });

/** A figure of a small group may be withheld. */
function figure<Field extends string>(
  row: Record<Field, number> & { hidden: string[] },
  field: Field,
  format: (value: number) => string,
): string {
  return row.hidden.includes(field) ? HIDDEN : format(row[field]);
}

const CHARTED_MAX = 12;

/** The conventional reading of the population stability index. */
function stability(psi: number): [string, Tone, string] {
  if (psi >= 0.25) return [t("明显变化", "Large change"), "danger", "--series-5"];
  return psi >= 0.1 ? [t("有变化", "Some change"), "warning", "--series-2"] : [t("稳定", "Stable"), "success", "--series-3"];
}

function Drift({ watch, of }: { watch: Watch; of: Version }): ReactNode {
  useStore(theme);
  const [score, ...features] = watch.drift;
  if (!score || watch.window_scores === 0) {
    return (
      <Empty title={t("评分还不够多，无法判断漂移", "There are too few scores to judge drift")}>
        {t("此版本启用或影子运行一段时间后再来查看。", "Come back once this version has been active or in shadow for a while.")}
      </Empty>
    );
  }
  const rows = [score, ...features.sort((a, b) => b.psi - a.psi)];
  const title = (row: Api["Drift"]): string => (row === score ? t("评分本身", "The score") : featureLabel(of, row.feature));
  const charted = rows.slice(0, CHARTED_MAX);
  const rate = (field: "missing_rate" | "stale_rate") => (row: Api["Drift"]) => (row === score ? "—" : percent(row[field]));
  return (
    <>
      <p className="text-body-secondary">
        {t(
          `最近 ${number(watch.window_scores)} 次评分与 ${number(watch.reference_rows)} 条参照数据相比。稳定性指数低于 0.1 为稳定，0.25 以上为明显变化。`,
          `The latest ${number(watch.window_scores)} scores against ${number(watch.reference_rows)} reference rows. A PSI below 0.1 is stable, and 0.25 is a large change.`,
        )}
      </p>
      <div className="columns models-pair">
        <Chart
          label={t("评分和变化最大的特征的稳定性指数", "PSI of the score and of the features that changed most")}
          height={60 + 26 * charted.length}
          option={{
            tooltip: { trigger: "axis" },
            grid: { top: 8 },
            xAxis: { type: "value", max: charted.some(({ psi }) => psi > 0.25) ? undefined : 0.25 },
            yAxis: { type: "category", inverse: true, data: charted.map(title), axisLabel: { width: 150, overflow: "truncate" } },
            series: [
              {
                type: "bar",
                barMaxWidth: 18,
                data: charted.map(({ psi }) => ({ value: precise(psi), itemStyle: { color: colour(stability(psi)[2]) } })),
              },
            ],
          }}
        />
        <Table
          label={t("漂移", "Drift")}
          rows={rows}
          columns={[
            { title: t("特征", "Feature"), cell: title },
            { title: t("判断", "Reading"), cell: ({ psi }) => <Tag tone={stability(psi)[1]}>{stability(psi)[0]}</Tag> },
            { title: t("稳定性指数", "PSI"), cell: (row) => row.psi.toFixed(3), numeric: true },
            { title: t("分布距离", "KS"), cell: (row) => row.ks.toFixed(3), numeric: true },
            { title: t("缺失", "Missing"), cell: rate("missing_rate"), numeric: true },
            { title: t("过期", "Stale"), cell: rate("stale_rate"), numeric: true },
          ]}
        />
      </div>
    </>
  );
}

function Calibration({ watch }: { watch: Watch }): ReactNode {
  if (watch.outcomes === 0) {
    return (
      <Empty title={t("还没有实际结果可供对照", "No outcomes are known yet")}>
        {t(
          "业务系统回报实际结果（如是否真的跌倒）后，这里会显示评分准不准。",
          "Once other systems report what really happened, this shows how right the scores were.",
        )}
      </Empty>
    );
  }
  const [score, observed] = [t("平均评分", "Mean score"), t("实际发生率", "Observed rate")];
  const points = watch.calibration
    .filter((bin) => bin.hidden.length === 0)
    .map((bin) => [bin.score_mean, bin.outcome_rate].map(precise));
  return (
    <div className="columns">
      <Chart
        label={t("实际发生率与评分的关系；越贴近对角线越准", "Observed rate by score; the nearer to the diagonal, the better")}
        height={300}
        option={{
          legend: {},
          tooltip: {},
          xAxis: { type: "value", min: 0, max: 1, name: score, nameLocation: "middle" },
          yAxis: { type: "value", min: 0, max: 1 },
          series: [
            { type: "line", name: observed, symbolSize: 9, data: points },
            {
              type: "line",
              name: t("完全准确", "Perfect"),
              symbol: "none",
              lineStyle: { type: "dashed", width: 1 },
              data: [
                [0, 0],
                [1, 1],
              ],
            },
          ],
        }}
      />
      <div className="stack">
        <Facts
          facts={[
            [t("已知结果", "Outcomes"), number(watch.outcomes)],
            [t("均方误差（越小越好）", "Brier score"), precise(watch.brier)],
            [t("校准误差（越小越好）", "Calibration error"), precise(watch.ece)],
          ]}
        />
        <Table
          label={t("校准", "Calibration")}
          rows={watch.calibration}
          columns={[
            { title: t("评分区间", "Scores"), cell: (bin) => `${precise(bin.from)} – ${precise(bin.to)}` },
            { title: t("结果数", "Outcomes"), cell: (bin) => figure(bin, "outcomes", number), numeric: true },
            { title: score, cell: (bin) => figure(bin, "score_mean", percent), numeric: true },
            { title: observed, cell: (bin) => figure(bin, "outcome_rate", percent), numeric: true },
          ]}
        />
      </div>
    </div>
  );
}

const groupingLabel = labels({ sex: t("性别", "Sex"), age: t("年龄", "Age"), household: t("家庭类型", "Household") });

function Groups({ watch }: { watch: Watch }): ReactNode {
  const codes =
    useRpc("Feeds/ListCodes", { columns: ["resident.sex", "household.type"] }, { staleTime: Infinity }).data?.columns ?? [];
  if (watch.groups.length === 0) {
    return (
      <Empty title={t("还没有分组数据", "There are no groups yet")}>
        {t(
          "对居民评分的模型有了评分后，这里会按性别、年龄和家庭类型比较。",
          "Once a model has scored residents, this compares them by sex, age and household.",
        )}
      </Empty>
    );
  }
  const titles = codes.flatMap((column) => column.codes).map((it) => [it.code, language === "zh" ? it.title_zh : it.title]);
  const valueLabel = labels({ unknown: UNKNOWN, other: t("其他", "other"), ...Object.fromEntries(titles) });
  const value = (group: Api["GroupRate"]): string => valueLabel(group.value).replace(/^under (\d+)$/, t("$1 以下", "$&")).replace(/^(\d+) and over$/, t("$1 及以上", "$&"));
  const name = (group: Api["GroupRate"]): string => `${groupingLabel(group.column)} · ${value(group)}`;
  const groups = watch.groups.filter((group) => !group.hidden.includes("value"));
  const charted = groups.filter((group) => !group.hidden.includes("selected_rate"));
  const small = watch.groups.length - groups.length;
  const [selected, observed] = [t("被筛出的比例", "Selected"), t("实际发生率", "Observed rate")];
  const outcomeRate = (it: Api["GroupRate"]): number | null =>
    it.outcomes > 0 && !it.hidden.includes("outcome_rate") ? it.outcome_rate : null;
  return (
    <div className="columns">
      <Chart
        label={t("各组被筛出的比例和实际发生率", "Selection rate and observed rate of each group")}
        height={80 + 30 * charted.length}
        option={{
          legend: {},
          tooltip: { trigger: "axis", valueFormatter: (rate) => percent(rate as number) },
          xAxis: { type: "value", axisLabel: { formatter: (rate: number) => percent(rate) } },
          yAxis: { type: "category", inverse: true, data: charted.map(name) },
          series: [
            { type: "bar", name: selected, data: charted.map((group) => group.selected_rate) },
            { type: "bar", name: observed, data: charted.map(outcomeRate) },
          ],
        }}
      />
      <Table
        label={t("分组", "Groups")}
        rows={groups}
        columns={[
          { title: t("分组", "Group"), cell: name },
          { title: t("评分次数", "Scores"), cell: (group) => figure(group, "scores", number), numeric: true },
          {
            title: t("平均评分", "Mean score"),
            cell: (group) => figure(group, "score_mean", (mean) => mean.toFixed(3)),
            numeric: true,
          },
          { title: selected, cell: (group) => figure(group, "selected_rate", percent), numeric: true },
          {
            title: observed,
            cell: (group) => figure(group, "outcome_rate", group.outcomes ? percent : () => UNKNOWN),
            numeric: true,
          },
        ]}
      />
      <p className="form-text m-0">
        {t(
          "“被筛出”指评分达到最高等级，或模型包另定的分数。",
          "Selected means the highest band, or a score that the package sets. ",
        )}
        {small > 0 && t(`另有 ${small} 组因人数太少${HIDDEN}。`, `Groups that are hidden to protect small ones: ${small}.`)}
      </p>
    </div>
  );
}

export function Monitoring({ of }: { of: Version }): ReactNode {
  return (
    <Loaded query={useWatch(of)}>
      {(watch) => (
        <>
          <Panel title={t("漂移：数据是否变了", "Drift: have the data changed?")}>
            <Drift watch={watch} of={of} />
          </Panel>
          <Panel title={t("校准：评分准不准", "Calibration: are the scores right?")}>
            <Calibration watch={watch} />
          </Panel>
          <Panel title={t("分组：对各类人群是否一致", "Groups: is everybody treated alike?")}>
            <Groups watch={watch} />
          </Panel>
        </>
      )}
    </Loaded>
  );
}
