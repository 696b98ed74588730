/** The report `site-plan` on a map, with candidates of one's own. Everything that the plan depends on is in the address. */

import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { useEffect, useState, type ReactNode } from "react";
import { Button } from "react-bootstrap";
import { Link, useLocation } from "wouter";
import { rpc, type Api } from "../../api/client";
import { useRpc } from "../../api/queries";
import { language, t } from "../../i18n";
import { cellText, knownFigure, namedRows, unknownFigure, valueOf, type Figure } from "../../ui/figures";
import { FigureNotes, FiguresTable } from "../../ui/FiguresTable";
import { FigureValue } from "../../ui/FigureValue";
import { number, percent } from "../../ui/format";
import { Field, Form, useDraft } from "../../ui/forms";
import type { Point } from "../../ui/geometry";
import { Dialog, Facts, Panel } from "../../ui/layout";
import { Loaded, Waiting } from "../../ui/Loaded";
import { listParts } from "../../ui/places";
import { addressOf, lastSitePlan, reportAddress, useFilters, withRegion, type Values } from "./address";
import { ParameterForm } from "./ParameterForm";
import { Section } from "./Section";
import { SiteMap } from "./SiteMap";

const REPORT = "site-plan";
/** The node's limit for one key of a list, which a candidate is. */
const KEY_BYTES_MAX = 64;
const KIN = [
  ["site-choice", t("建在哪些社区路程最短", "Where ways get shortest")],
  ["site-demand", t("需求预测", "Forecast of demand")],
] as const;
const COVERAGE = "site-coverage";
/** They repeat the figure itself unless it is an estimate. */
const BOUNDS = ["demand_low", "demand_high", "people_low", "people_high"];

function CandidateDialog({
  point,
  name,
  onAdd,
  onClose,
}: {
  point?: Point;
  name: string;
  onAdd: (entry: string) => void;
  onClose: () => void;
}): ReactNode {
  const [lon = "", lat = ""] = point?.map((degrees) => degrees.toFixed(5)) ?? [];
  const draft = useDraft(`candidate.${lon}.${lat}`, { name, lon, lat, capacity: "", cost: "" });
  function submit({ name, lon, lat, capacity, cost }: typeof draft.values): void {
    if (/[\s,，、;；:：]/.test(name.trim()))
      throw new Error(t("名称中不能有空格、逗号、分号或冒号。", "A name has no spaces, commas, semicolons or colons."));
    const degrees = [lon, lat].map((typed) => Number(Number(typed).toFixed(6)));
    const entry = [name.trim(), ...degrees, ...[capacity, cost].filter(Boolean).map(Number)].join(":");
    if (new Blob([entry]).size > KEY_BYTES_MAX)
      throw new Error(t("名称太长，请缩短到 8 个字以内。", "The name is too long. Use up to 24 letters."));
    onAdd(entry);
    onClose();
  }
  return (
    <Dialog title={t("添加候选点", "Add a candidate")} onClose={onClose}>
      <Form draft={draft} submit={t("添加", "Add")} onSubmit={submit}>
        <Field name="name" required label={t("名称", "Name")} />
        <div className="reports-pair">
          <Field
            name="lon"
            required
            type="number"
            step="any"
            min={-180}
            max={180}
            label={t("经度（WGS 84）", "Longitude, WGS 84")}
          />
          <Field
            name="lat"
            required
            type="number"
            step="any"
            min={-90}
            max={90}
            label={t("纬度（WGS 84）", "Latitude, WGS 84")}
          />
          <Field
            name="capacity"
            required={draft.values.cost !== ""}
            type="number"
            min={0}
            max={999_999}
            label={t("可服务人数", "Places")}
          />
          <Field name="cost" type="number" min={0} max={999_999_999} label={t("造价（元）", "Cost, yuan")} />
        </div>
        <p className="form-text m-0">
          {t(
            "人数和造价不填，则按“更多条件”中的假定值计算。",
            "Without places or cost, those under More parameters are assumed.",
          )}
        </p>
      </Form>
    </Dialog>
  );
}

function Candidates({
  entries,
  onChange,
  onAdd,
}: {
  entries: string[];
  onChange: (entries: string[]) => void;
  onAdd: () => void;
}): ReactNode {
  const add = (
    <Button size="sm" variant="secondary" onClick={onAdd}>
      {t("按坐标添加", "Add by coordinates")}
    </Button>
  );
  return (
    <Panel title={t("我的候选点", "My candidates")} actions={add}>
      <ul className="reports-candidates">
        {entries.map((entry) => {
          const [name, , , capacity, cost] = entry.split(":");
          const details = [
            capacity && t(`${capacity} 人`, `${capacity} places`),
            cost && t(`${number(Number(cost))} 元`, `${number(Number(cost))} yuan`),
          ];
          return (
            <li key={entry}>
              <span>
                {name} <small className="text-body-secondary">{details.filter(Boolean).join(" · ")}</small>
              </span>
              <Button size="sm" variant="link" onClick={() => onChange(entries.filter((each) => each !== entry))}>
                {t("移除", "Remove")}
              </Button>
            </li>
          );
        })}
      </ul>
      <p className="form-text">
        {t("在地图上点一下即可添加。", "Click on the map to add one. ")}
        {entries.length === 0 &&
          t("没有候选点时，从各社区的中心选择。", "Without any, the centres of the communities are the candidates.")}
      </p>
    </Panel>
  );
}

/** The coverage with the plan's new sites, and with those of its parameters that the reader may pass there. */
function CoverageLink({ plan, values }: { plan?: Api["Figures"]; values: Values }): ReactNode {
  const parameters = useRpc("Reports/Describe", { report_id: COVERAGE }, { staleTime: 300_000 }).data?.parameters ?? [];
  const shared = Object.entries(values).filter(([name, value]) =>
    parameters.some((it) => it.name === name && (it.choices.length === 0 || it.choices.some(({ code }) => code === value))),
  );
  const built = (plan ? namedRows(plan) : []).filter((row) => row("status").value === "build");
  const candidates = built.map((row, at) => [at + 1, row("lon").value, row("lat").value].join(":")).join();
  return (
    <Link to={reportAddress(COVERAGE, { ...Object.fromEntries(shared), candidates })}>
      {t("各社区的覆盖情况（含新建站点）", "Coverage by community, with the new sites")}
    </Link>
  );
}

/** An estimate is shown in whole people. */
function inWholePeople(plan: Api["Figures"]): Api["FigureRow"][] {
  const rounders: Record<string, (value: number) => number> = { demand: Math.round, served: Math.round, demand_low: Math.floor, demand_high: Math.ceil };
  return plan.rows.map((row) => ({
    ...row,
    cells: row.cells.map((cell, at) => {
      const round = rounders[plan.columns[at] ?? ""];
      return round && cell.number !== undefined ? { number: round(cell.number) } : cell;
    }),
  }));
}

/** Protected figures come without a heading, so its totals are added up from the rows. */
function Headline({ plan }: { plan: Api["Figures"] }): ReactNode {
  const rows = namedRows(plan);
  function sum(column: string): Figure {
    const parts = rows.map((row) => row.figure(column));
    const absent = parts.length ? parts.find((it) => it.value === undefined) : unknownFigure();
    return absent ?? { ...knownFigure(parts.reduce((all, { value = 0 }) => all + value, 0)), isRounded: plan.protected };
  }
  const facts = plan.facts.map(({ heading, value, is_hidden }): [string, ReactNode] => [
    heading?.title ?? "",
    cellText({ value: valueOf(value), isHidden: is_hidden }, heading),
  ]);
  const added: [string, ReactNode][] = [
    [t("新建站点", "Sites to build"), number(rows.filter((row) => row("status").value === "build").length)],
    [t("建成后满足的需求", "Demand served then"), <FigureValue key="share" figure={sum("served_share")} format={percent} />],
  ];
  const served = <FigureValue figure={sum("served")} format={(value) => number(Math.round(value))} />;
  const { users, min_age } = plan.parameters;
  return (
    <div className="reports-headline">
      <Facts facts={[...(plan.protected ? added : facts), [t("服务人数合计", "People served in all"), served]]} />
      <p className="form-text my-1">
        {t(`需求按 ${min_age} 岁及以上人口的 ${users}% 计算。`, `Demand is ${users}% of the people aged ${min_age} and over.`)}
      </p>
    </div>
  );
}

function Planner({ form }: { form: Api["ReportForm"] }): ReactNode {
  const [path, navigate] = useLocation();
  const { values, change } = useFilters();
  const parameters = withRegion(values);
  const region = parameters.region ?? "";
  const address = addressOf("/reports/tools/sites", values);
  useEffect(() => lastSitePlan.set(address), [address]);
  const plan = useQuery({
    queryKey: ["site plan", parameters],
    queryFn: () => rpc("Reports/Query", { report_id: REPORT, parameters: { ...parameters, language } }),
    placeholderData: keepPreviousData,
    // Solving takes a while, so it is not repeated for the same question while this page is open.
    staleTime: "static",
    gcTime: 0,
  });
  const parts = useQuery({ queryKey: ["outlines", region], queryFn: () => listParts(region, true), staleTime: 300_000 });
  const [adding, setAdding] = useState<{ point?: Point }>();
  const entries = values.candidates?.split(",").filter(Boolean) ?? [];
  const setEntries = (all: string[]): void => change({ candidates: [...new Set(all)].join() });
  const keep = (changed: Values): void => navigate(addressOf(path, changed));
  const answer = (figures: Api["Figures"]): ReactNode => (
    <div className={plan.isPlaceholderData ? "opacity-50" : undefined}>
      <FigureNotes figures={figures} />
      <Headline plan={figures} />
      <Loaded query={parts}>{(read) => <SiteMap plan={figures} parts={read} onPoint={(point) => setAdding({ point })} />}</Loaded>
    </div>
  );
  const full = <Link to={reportAddress(REPORT, values)}>{t("完整报表与导出", "Full report and export")}</Link>;
  return (
    <div className="reports-split">
      <div className="stack">
        <ParameterForm
          id={REPORT}
          form={form}
          values={values}
          submit={t("计算方案", "Work out the plan")}
          onSubmit={keep}
          main={["region", "sites", "budget_yuan", "reach_m", "users"]}
          omit={["candidates"]}
        />
        <Candidates entries={entries} onChange={setEntries} onAdd={() => setAdding({})} />
        <nav aria-label={t("相关报表", "Related reports")} className="reports-chips">
          <CoverageLink plan={plan.data} values={parameters} />
          {KIN.map(([id, title]) => (
            <Link key={id} to={reportAddress(id, { region })}>
              {title}
            </Link>
          ))}
        </nav>
      </div>
      <div className="stack">
        <Panel title={t("建设方案", "The plan")} actions={plan.isPlaceholderData ? <Waiting /> : full} className="reports-plan">
          <Loaded query={plan}>{answer}</Loaded>
        </Panel>
        {plan.data && !plan.isPlaceholderData && (
          <Panel title={t("各站点", "The sites")}>
            <FiguresTable
              label={t("各站点", "The sites")}
              figures={{ ...plan.data, ...(plan.data.protected && { rows: inWholePeople(plan.data) }), warnings: [], protected: false }}
              omit={["lon", "lat", ...(plan.data.protected ? [] : BOUNDS)]}
            />
          </Panel>
        )}
      </div>
      {adding && (
        <CandidateDialog
          point={adding.point}
          name={t(`候选点${entries.length + 1}`, `Site-${entries.length + 1}`)}
          onAdd={(entry) => setEntries([...entries, entry])}
          onClose={() => setAdding(undefined)}
        />
      )}
    </div>
  );
}

export function Sites(): ReactNode {
  const form = useRpc("Reports/Describe", { report_id: REPORT }, { staleTime: 300_000 });
  return (
    <Section>
      <Loaded query={form}>{(read) => <Planner form={read} />}</Loaded>
    </Section>
  );
}
