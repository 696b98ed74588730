/** One model: its versions with the steps that are possible, and one of them in detail. */

import type { ReactNode } from "react";
import { Link, Redirect } from "wouter";
import { useRpc } from "../../api/queries";
import { can, session, staffName } from "../../api/session";
import { t } from "../../i18n";
import { dateTime } from "../../ui/format";
import { Empty, Page, Panel, Tabs, Tag } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { Table } from "../../ui/Table";
import { FalseCasesLink } from "../reports/FalseCasesLink";
import { Backtest } from "./Backtest";
import { Card } from "./Card";
import { Comparison } from "./Comparison";
import { LiveScores } from "./LiveScores";
import { Monitoring, seesMonitoring } from "./Monitoring";
import { Outcomes } from "./Outcomes";
import { ModelSteps, VersionSteps } from "./Steps";
import { activeOf, newestFirst, pathOf, REFRESH_MS, StateTag, thresholdsText, type Version } from "./versions";
import { actionLabel, modelLabel, stateLabel } from "./words";

/** The stream names people and homes, except to a model officer. The class is known only of an account with one purpose. */
const seesScores = (): boolean =>
  !session.me.is_city && can("score") && (can("serve_models") || ["personal", "sensitive"].includes(session.me.class));

function History({ of: { history } }: { of: Version }): ReactNode {
  const earlier = (history[0]?.seq ?? 1) - 1;
  return (
    <Panel title={t("全部版本的变更记录", "History of all versions")}>
      <Table
        label={t("变更记录", "History")}
        rows={history.toReversed()}
        rowKey={(change) => change.seq}
        columns={[
          { title: t("时间", "Time"), cell: (change) => <span className="text-nowrap">{dateTime(change.at_us)}</span> },
          { title: t("版本", "Version"), cell: (change) => change.version || t("全部", "all") },
          {
            title: t("操作", "Step"),
            cell: (change) => (
              <>
                {actionLabel(change.action)} {change.forced && <Tag tone="danger">{t("越过门槛", "Forced")}</Tag>}
              </>
            ),
          },
          { title: t("此后状态", "State after it"), cell: ({ to, share }) => `${stateLabel(to)}${share ? ` ${share}%` : ""}` },
          { title: t("操作人", "By"), cell: (change) => staffName(change.actor) },
          { title: t("理由", "Reason"), cell: (change) => <span className="text-break">{change.reason}</span> },
        ]}
      />
      {earlier > 0 && (
        <p className="form-text">
          {t(`更早的 ${earlier} 条在数据表 model_history 中。`, `${earlier} earlier steps are in the table model_history.`)}
        </p>
      )}
    </Panel>
  );
}

function Versions({ versions, open, part }: { versions: Version[]; open?: Version; part: string }): ReactNode {
  const link = (each: Version): ReactNode => (
    <Link to={pathOf(each) + (part && `/${part}`)} className="models-version" aria-current={each === open ? "true" : undefined}>
      {t("版本", "Version")} {each.version}
    </Link>
  );
  return (
    <section className="panel models-versions">
      <Table
        label={t("版本", "Versions")}
        rows={newestFirst(versions)}
        rowKey={(each) => each.version}
        columns={[
          { title: t("版本", "Version"), cell: link },
          { title: t("状态", "State"), cell: (each) => <StateTag of={each} />, text: (each) => stateLabel(each.state) },
          { title: t("提交人", "Pushed by"), cell: (each) => staffName(each.author) },
          { title: t("批准人", "Approved by"), cell: (each) => staffName(each.approver) || "—" },
          {
            title: t("最近变更", "Last change"),
            cell: (each) => <span className="text-nowrap">{dateTime(each.changed_us)}</span>,
          },
          can("serve_models") && {
            title: t("操作", "Steps"),
            cell: (each) => <VersionSteps of={each} active={activeOf(versions)} />,
          },
        ]}
      />
    </section>
  );
}

function Detail({ of, part, active }: { of: Version; part: string; active?: Version }): ReactNode {
  const path = pathOf(of);
  const hasBacktest = of.view !== "" && of.ready && (can("push_models") || can("serve_models"));
  return (
    <>
      <Tabs
        tabs={[
          { to: path, title: t("模型说明", "Card") },
          hasBacktest && { to: `${path}/backtest`, title: t("历史回测", "Backtest") },
          { to: `${path}/comparison`, title: t("影子对比与门槛", "Shadow and gates") },
          seesMonitoring() && !session.me.is_city && { to: `${path}/outcomes`, title: t("实际结果", "Outcomes") },
          seesMonitoring() && { to: `${path}/monitoring`, title: t("漂移、校准与分组", "Drift, calibration, groups") },
          seesScores() && { to: `${path}/live`, title: t("实时评分", "Live scores") },
          { to: `${path}/history`, title: t("变更记录", "History") },
        ]}
      />
      {part === "comparison" ? (
        <Comparison of={of} active={active} />
      ) : part === "monitoring" && seesMonitoring() ? (
        <Monitoring of={of} />
      ) : part === "outcomes" && seesMonitoring() ? (
        <Outcomes of={of} />
      ) : part === "live" && seesScores() ? (
        <LiveScores model={of.name} />
      ) : part === "backtest" && hasBacktest ? (
        <Backtest key={path} of={of} />
      ) : part === "history" ? (
        <History of={of} />
      ) : (
        <Card of={of} />
      )}
    </>
  );
}

export function Model({ name, version, part = "" }: { name: string; version?: string; part?: string }): ReactNode {
  const query = useRpc("Models/List", { name, detail: true }, { refetchInterval: REFRESH_MS });
  const actions = (
    <>
      <Link to="/models" className="btn btn-link">
        {t("全部模型", "All models")}
      </Link>
      {query.data?.models.some(thresholdsText) && <FalseCasesLink />}
      {can("serve_models") && query.data && <ModelSteps versions={query.data.models} />}
    </>
  );
  function content(versions: Version[]): ReactNode {
    const first = activeOf(versions) ?? newestFirst(versions)[0];
    if (version === undefined && first) return <Redirect to={pathOf(first)} replace />;
    const open = versions.find((each) => each.version === version);
    return (
      <>
        {first?.killed && (
          <p role="status" className="alert alert-danger">
            <strong>
              {t(
                "此模型已紧急停用，不再评分，也不再产生预警。",
                "This model is switched off: it gives no scores and opens no cases.",
              )}
            </strong>{" "}
            {first.killed.replace(/^by /, t("操作人 ", "By "))}
          </p>
        )}
        <Versions versions={versions} open={open} part={part} />
        {open ? (
          <Detail of={open} part={part} active={activeOf(versions)} />
        ) : (
          <Empty title={t("没有这个版本", "There is no such version")}>{t("请在上表中选择。", "Choose one above.")}</Empty>
        )}
      </>
    );
  }
  return (
    <Page title={modelLabel(name)} actions={actions}>
      <Loaded query={query}>{({ models }) => content(models)}</Loaded>
    </Page>
  );
}
