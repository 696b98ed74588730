/** How often each band came true in this district. */

import type { ReactNode } from "react";
import { Link } from "wouter";
import type { Api } from "../../api/client";
import { useRpc } from "../../api/queries";
import { labels, t } from "../../i18n";
import { number, percent } from "../../ui/format";
import { Empty, Panel, Tag } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { Table } from "../../ui/Table";
import { useWatch } from "./Monitoring";
import { pathOf, type Version } from "./versions";
import { bandLabel, bandTone } from "./words";

type Band = Api["BandOutcomes"];

const TITLE = t("各档次在本区的实际结果", "How often each band came true here");
const sourceLabel = labels({
  task: t("任务：工作人员确认属实", "Task: the worker found the problem real"),
  case: t("预警：不是误报", "Case: it was no false alarm"),
  visit: t("出动：确需帮助", "Call-out: help was needed"),
  examination: t("体检或问询：此后一年内跌倒过", "Examination: a fall in the following year"),
  decision: t("审批：按原申请获批", "Decision: granted as filed"),
  rating: t("评价：三星及以下", "Rating: three stars or fewer"),
});

const figure = (title: string, text: (band: Band) => string) => ({
  title,
  numeric: true,
  cell: (band: Band) => (band.hidden.length > 0 ? t("例数过少", "too few") : text(band)),
});

export function Outcomes({ of }: { of: Version }): ReactNode {
  const { name, version } = of;
  // Outcomes that callers report are counted by score, not by band.
  const reported = useWatch(of).data?.outcomes ?? 0;
  const calibration = reported > 0 && (
    <p>
      {t(`调用方已报送 ${number(reported)} 条实际结果，见`, `Callers have reported ${number(reported)} outcomes: see `)}
      <Link to={`${pathOf(of)}/monitoring`}>{t("校准", "Calibration")}</Link>
      {t("。", ".")}
    </p>
  );
  const empty = (
    <Empty title={t("此版本还没有来自日常工作的结果", "This version has no outcomes from daily work yet")}>
      {t("办结任务和预警、作出审批、收到评价后，会自动记在这里。", "Closed tasks and cases, decisions and ratings come here by themselves.")}
    </Empty>
  );
  return (
    <Panel title={TITLE}>
      {calibration}
      <Loaded query={useRpc("Models/GetOutcomes", { name, version })}>
        {({ bands }) => (
          <Table
            label={TITLE}
            rows={bands}
            empty={empty}
            columns={[
              { title: t("怎样算发生", "What counts as true"), cell: (it) => sourceLabel(it.source) },
              { title: t("档次", "Band"), cell: (it) => <Tag tone={bandTone(it.band)}>{bandLabel(it.band)}</Tag> },
              figure(t("发生 / 例数", "True / all"), (it) => `${number(it.observed)} / ${number(it.outcomes)}`),
              figure(t("比例", "Share"), (it) => percent(it.observed / it.outcomes)),
              figure(t("95% 区间", "95% interval"), (it) => `${percent(it.low)} – ${percent(it.high)}`),
              figure(t("平均评分", "Mean score"), (it) => number(it.score_mean)),
            ]}
          />
        )}
      </Loaded>
      <p className="alert alert-info mt-3 py-2">
        {t(
          "被走访、回访或作出评价的人不是随机样本：评分高的先被联系，得到的帮助也会改变结果。这些数字说明不了漏掉了多少人。",
          "People who were visited or called, or who gave a rating, are no random sample: high scores are reached first, and help changes what happens. These figures do not say how many were missed.",
        )}
      </p>
    </Panel>
  );
}
