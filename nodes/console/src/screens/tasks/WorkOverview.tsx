/** Who is at high risk, how many were reached, and how alarms were answered. */

import { useState, type ReactNode } from "react";
import { Link } from "wouter";
import type { Api } from "../../api/client";
import { useRpc } from "../../api/queries";
import { t } from "../../i18n";
import { duration, number, percent, UNKNOWN } from "../../ui/format";
import { Facts, Panel } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { PlacePicker } from "../../ui/PlacePicker";

type Figure = [label: string, value: string];

const useOverview = (region: string, enabled = true) => useRpc("Tasks/GetOverview", { region }, { enabled, refetchInterval: 120_000 });

function figuresOf(of: Api["WorkOverview"]): [title: string, figures: Figure[]][] {
  const count = (text: string): string => (of.hidden.length > 0 ? t("人数过少，不予显示", "too few to show") : of.scored > 0 ? text : UNKNOWN);
  const median = (seconds?: number): string => (seconds === undefined ? "—" : duration(seconds * 1e6));
  const lately = (zh: string, en: string): string => t(`近 ${of.days} 天${zh}`, `${en} in ${of.days} days`);
  const risks: Figure[] = [
    [t("跌倒高风险", "At high risk of a fall"), count(number(of.high_risk))],
    [lately("已联系", "Of these reached"), count(number(of.reached) + (of.high_risk ? ` (${percent(of.reached / of.high_risk)})` : ""))],
    [t("资料不足", "Too little is known"), number(of.unknown_risk)],
    [t("已评分居民", "Residents with a score"), number(of.scored)],
  ];
  const tasks: Figure[] = [
    [t("待办任务", "Open tasks"), number(of.open_tasks)],
    [t("其中逾期", "Of these overdue"), number(of.overdue_tasks)],
    [lately("办结", "Closed"), number(of.closed_tasks)],
  ];
  const alarms: Figure[] = [
    [lately("险情", "Alarms"), number(of.alarms)],
    [t("受理用时中位数", "Median time to take"), median(of.ack_s)],
    [t("到场用时中位数", "Median time to arrive"), median(of.arrive_s)],
    [t("其中误报", "False alarms"), number(of.false_alarms)],
  ];
  return [[t("风险", "Risk"), risks], [t("任务", "Tasks"), tasks], [t("预警", "Alarms"), alarms]];
}

export function WorkOverview(): ReactNode {
  const [region, setRegion] = useState("");
  return (
    <>
      <div className="actions"><PlacePicker label={t("范围", "Place")} value={region} onChange={setRegion} /></div>
      <Loaded query={useOverview(region)}>
        {(overview) =>
          figuresOf(overview).map(([title, figures]) => (
            <Panel key={title} title={title}>
              <Facts facts={figures.map(([label, value]) => [label, <strong className={/^\d/.test(value) ? "fs-3" : undefined}>{value}</strong>])} />
            </Panel>
          ))
        }
      </Loaded>
    </>
  );
}

/** The first figures in one line, for the overview of the district. */
export function WorkLine({ region, isEnabled, isWall }: { region: string; isEnabled: boolean; isWall: boolean }): ReactNode {
  const { data, error } = useOverview(region, isEnabled);
  const figures = data && !error ? figuresOf(data).flatMap(([, all]) => all.slice(0, 2)) : [];
  return (
    <p className="overview-work actions column-gap-3 row-gap-0">
      {!isWall && <Link to="/tasks/overview">{t("风险与处置", "Risk and response")}</Link>}
      {figures.map(([label, value]) => <span key={label}>{label} <strong>{value}</strong></span>)}
    </p>
  );
}
