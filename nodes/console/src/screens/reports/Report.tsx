/** One report: its parameters, the way down through its places, and the report itself. */

import { useQuery } from "@tanstack/react-query";
import { useState, type ReactNode } from "react";
import { Link, useLocation, useSearchParams } from "wouter";
import { rpc, rpcFile, type Api } from "../../api/client";
import { useRpc } from "../../api/queries";
import { can } from "../../api/session";
import { language, t } from "../../i18n";
import { Document } from "../../ui/Document";
import type { NamedRow } from "../../ui/figures";
import { FiguresTable } from "../../ui/FiguresTable";
import { number } from "../../ui/format";
import { Empty, Page } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { hasSeveralRegions, isRegion, kindOf, partsQuery, placeName } from "../../ui/places";
import { devicePath, organisationPath } from "../tasks/words";
import { addressOf, reportAddress, withRegion, type Values } from "./address";
import { Exports } from "./Exports";
import { ParameterForm } from "./ParameterForm";
import { splitTitle } from "./words";

/** The part of the address that chooses the table instead of the page. No parameter can have this name. */
const VIEW = "-view";
const FRESH_MS = 300_000;
/** A report runs when it is opened or asked for, and not again after an export or when its window gets the focus. */
const ONCE = { staleTime: "static", gcTime: 0 } as const;

/** The other reports of its family, for the same place and period. */
function Siblings({ report, values }: { report: Api["ReportEntry"]; values: Values }): ReactNode {
  const reports = useRpc("Reports/Search", { family: report.family }, { staleTime: FRESH_MS }).data?.reports ?? [report];
  const shared = ({ parameters }: Api["ReportEntry"]): Values =>
    Object.fromEntries(Object.entries(values).filter(([name]) => [...parameters, VIEW, "known_at"].includes(name)));
  return (
    <nav aria-label={t("同一主题的报表", "Reports of this family")} className="reports-chips">
      {reports.map((each) => (
        <Link key={each.id} to={reportAddress(each.id, shared(each))} aria-current={each.id === report.id ? "page" : undefined}>
          {splitTitle(each)[1]}
        </Link>
      ))}
    </nav>
  );
}

/** The places above the open one, and those in it. */
function Drill({ region, to }: { region: string; to: (code: string) => string | undefined }): ReactNode {
  const top = useQuery(partsQuery("")).data;
  const parts = useQuery({ ...partsQuery(region), enabled: /^\d*$/.test(region) }).data;
  if (!parts || !top) return null;
  const step = (code: string, name: string, isOpen = false): ReactNode => {
    const address = to(code);
    return (
      address && (
        <Link key={code} to={address} aria-current={isOpen ? "location" : undefined}>
          {name}
        </Link>
      )
    );
  };
  const path = parts.path.slice(top.path.length);
  const below = parts.places.filter((place) => isRegion(place) && to(place.code));
  return (
    <nav aria-label={t("按地区下钻", "Drill down by place")} className="reports-chips reports-drill">
      {!hasSeveralRegions() && step("", top.path[0] ? placeName(top.path[0]) : t("全部", "All"), path.length === 0)}
      {path.map((place, at) => [
        (at > 0 || !hasSeveralRegions()) && "›",
        step(place.code, placeName(place), place === path.at(-1)),
      ])}
      {below.length > 0 && <span>{t("下钻到：", "Drill down to:")}</span>}
      {below.map((place) => step(place.code, placeName(place)))}
    </nav>
  );
}

interface ResultProps {
  id: string;
  parameters: Values;
  /** Counts how often the form was submitted. */
  run: number;
  /** The link to the next page, if rows are left out. */
  next: (leftOut: number) => ReactNode;
}

function Printed({ id, parameters, run, next, title }: ResultProps & { title: string }): ReactNode {
  const page = useQuery({
    queryKey: ["report page", id, parameters, run],
    async queryFn() {
      const { blob, leftOut } = await rpcFile("Access/RenderReport", { report_id: id, parameters, format: "html", language });
      return { html: await blob.text(), leftOut };
    },
    ...ONCE,
  });
  return (
    <Loaded query={page}>
      {({ html, leftOut }) => (
        <div>
          <Document html={html} title={title} /> {next(leftOut)}
        </div>
      )}
    </Loaded>
  );
}

function Tabular({ id, parameters, run, next, to }: ResultProps & { to: (code: string) => string | undefined }): ReactNode {
  const query = useQuery({
    queryKey: ["report rows", id, parameters, run],
    queryFn: () => rpc("Reports/Query", { report_id: id, parameters: { ...parameters, language } }),
    ...ONCE,
  });
  function link(row: NamedRow, column: string): string | undefined {
    const isPerson = column === "resident_key" && can("see_people");
    if (isPerson) return `/people/${encodeURIComponent(String(row(column).value))}`;
    if (column === "org_id" && can("work_on_cases")) return organisationPath(String(row(column).value));
    if (column === "device_id" && can("work_on_cases")) return devicePath(String(row(column).value));
    if (!/^(region|district|street|community)(_name)?$/.test(column)) return undefined;
    const code = [column, `${column}_code`, "code", "region"]
      .map((name) => String(row(name).value))
      .find((text) => /^\d{12}$/.test(text));
    const isItsKind = code && (column.startsWith("region") || column.startsWith(kindOf(code)));
    return isItsKind && code !== parameters.region ? to(code) : undefined;
  }
  return (
    <Loaded query={query}>
      {(figures) => (
        <div className="panel">
          <FiguresTable
            label={figures.title}
            figures={figures}
            link={link}
            omit={figures.columns.includes("region_name") ? ["region"] : []}
          />
          {next(figures.left_out)}
        </div>
      )}
    </Loaded>
  );
}

function Opened({ id, form }: { id: string; form: Api["ReportForm"] }): ReactNode {
  const [, navigate] = useLocation();
  const [run, setRun] = useState(0);
  const values = Object.fromEntries(useSearchParams()[0]);
  const { [VIEW]: view, ...asked } = values;
  const find = (name: string) => form.parameters.find((parameter) => parameter.name === name);
  const region = find("region");
  const parameters = region ? withRegion(asked) : asked;
  const { report } = form;
  const title = report ? t(report.title_zh, report.title) : id;
  const isComplete = form.parameters.every((parameter) => parameter.default !== undefined || parameters[parameter.name]);
  function to(code: string): string | undefined {
    if (!region || region.is_fixed || (region.step === "street" && kindOf(code) === "community")) return undefined;
    // Within a street, only its communities are worth listing.
    const level: Values = find("level")?.type === "text" ? { level: kindOf(code) === "district" ? "" : "community" } : {};
    return reportAddress(id, { ...values, ...level, region: code, offset: "" });
  }
  function next(leftOut: number): ReactNode {
    const offset = String(Number(values.offset ?? 0) + Number(values.rows ?? find("rows")?.default));
    return (
      leftOut > 0 &&
      find("offset") && (
        <Link className="btn btn-secondary" to={reportAddress(id, { ...values, offset })}>
          {t(`下一页（还有 ${number(leftOut)} 行）`, `Next page (${number(leftOut)} rows left)`)}
        </Link>
      )
    );
  }
  function submit(changed: Values): void {
    navigate(reportAddress(id, changed));
    setRun(run + 1);
  }
  const viewLink = (code: string, name: string): ReactNode => (
    <Link to={reportAddress(id, { ...values, [VIEW]: code })} aria-current={(view ?? "") === code || undefined}>
      {name}
    </Link>
  );
  return (
    <Page title={title} actions={report && isComplete && <Exports report={report} parameters={parameters} />}>
      <p className="reports-question">
        <Link to="/reports">{t("报表目录", "Catalogue")}</Link>
        {report && (
          <>
            {" "}
            › <Link to={addressOf("/reports", { domain: report.domain })}>{t(report.domain_title_zh, report.domain_title)}</Link>
          </>
        )}
        {report && ` › ${t(report.question_zh, report.question)}`}
      </p>
      {report && splitTitle(report)[1] && <Siblings report={report} values={values} />}
      <ParameterForm id={id} form={form} values={values} submit={t("查询", "Run")} onSubmit={submit} />
      <div className="reports-bar">
        <nav aria-label={t("显示方式", "View")} className="reports-chips">
          {viewLink("", t("图文报表", "Page"))}
          {viewLink("table", t("数据表", "Table"))}
        </nav>
        {region && !region.is_fixed && <Drill region={parameters.region ?? ""} to={to} />}
      </div>
      {!isComplete ? (
        <Empty title={t("还缺少条件", "A parameter is missing")}>
          {t("请填写带 * 的项目，再点“查询”。", "Fill in the fields with a * and run it.")}
        </Empty>
      ) : view === "table" ? (
        <Tabular id={id} parameters={parameters} run={run} to={to} next={next} />
      ) : (
        <Printed id={id} title={title} parameters={parameters} run={run} next={next} />
      )}
    </Page>
  );
}

export function Report({ id }: { id: string }): ReactNode {
  const form = useRpc("Reports/Describe", { report_id: id }, { staleTime: FRESH_MS });
  if (form.data) return <Opened id={id} form={form.data} />;
  return (
    <Page title={t("报表", "Report")} actions={<Link to="/reports">{t("返回报表目录", "Back to the catalogue")}</Link>}>
      <Loaded query={form}>{() => null}</Loaded>
    </Page>
  );
}
