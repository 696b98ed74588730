/** The site's own false cases by rule and model, and what higher thresholds would have given. */

import { useQuery } from "@tanstack/react-query";
import { useState, type ReactNode } from "react";
import { Link, useLocation, useSearchParams } from "wouter";
import { rpc } from "../../api/client";
import { useRpc } from "../../api/queries";
import { can } from "../../api/session";
import { language, t } from "../../i18n";
import { FiguresTable } from "../../ui/FiguresTable";
import { Empty, Panel } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { pathOf, thresholdsText } from "../models/versions";
import { modelLabel } from "../models/words";
import { addressOf, FALSE_CASES, reportAddress, withRegion, type Values } from "./address";
import { ParameterForm } from "./ParameterForm";
import { Section } from "./Section";

const BY_SOURCE = "false-cases";
const BY_THRESHOLD = "case-thresholds";

interface PartProps {
  id: string;
  title: string;
  parameters: Values;
  /** Counts how often the form was submitted. */
  run: number;
  /** What it means that there is no row, to a reader of exact figures. */
  none: string;
  children: ReactNode;
}

function Part({ id, title, parameters, run, none, children }: PartProps): ReactNode {
  const query = useQuery({
    queryKey: ["report rows", id, parameters, run],
    queryFn: () => rpc("Reports/Query", { report_id: id, parameters: { ...parameters, language } }),
    staleTime: "static",
    gcTime: 0,
  });
  const few = t("所选月份没有预警，或户数太少不予公布", "These months have no cases, or too few homes to show them");
  return (
    <Panel title={title} actions={<Link to={reportAddress(id, parameters)}>{t("打印或导出", "Print or export")}</Link>}>
      <Loaded query={query}>
        {(figures) => <FiguresTable label={title} figures={figures} empty={<Empty title={figures.protected ? few : none} />} />}
      </Loaded>
      <div className="form-text mt-2">{children}</div>
    </Panel>
  );
}

/** The active models that open cases, with the thresholds that are in force now. */
function InForce(): ReactNode {
  const models = useRpc("Models/List", { detail: true }, { enabled: can("look") }).data?.models ?? [];
  const hasBacktest = can("push_models") || can("serve_models");
  return models
    .filter((it) => it.state === "active" && !it.killed && thresholdsText(it))
    .map((it) => (
      <li key={it.name}>
        {t(`${modelLabel(it.name)}（版本 ${it.version}）现行阈值：`, `${modelLabel(it.name)}, version ${it.version}, now has: `)}
        {thresholdsText(it)} {hasBacktest && <Link to={`${pathOf(it)}/backtest`}>{t("历史回测", "Backtest")}</Link>}
      </li>
    ));
}

export function FalseCases(): ReactNode {
  const [, navigate] = useLocation();
  const [run, setRun] = useState(0);
  const values = Object.fromEntries(useSearchParams()[0]);
  const shared = { parameters: withRegion(values), run };
  function submit(changed: Values): void {
    navigate(addressOf(FALSE_CASES, changed));
    setRun(run + 1);
  }
  return (
    <Section>
      <Loaded query={useRpc("Reports/Describe", { report_id: BY_SOURCE })}>
        {(form) => <ParameterForm id={BY_SOURCE} form={form} values={values} submit={t("查询", "Run")} onSubmit={submit} />}
      </Loaded>
      <Part
        id={BY_SOURCE}
        title={t("各规则和模型的误报", "False cases by rule and model")}
        none={t("这段时间没有预警", "There was no case in this period")}
        {...shared}
      >
        {t(
          "“确认平安”是本人或家属答复平安、或恢复活动；“已撤回”是只需询问却联系不上。两者都没有到值班台，不算误报。不含设备维护、测试和重复。",
          "A check-in ends a case if somebody answers or moves. A prompt that reaches nobody is withdrawn. Neither reaches the desk or counts as false. Upkeep, tests and duplicates are left out.",
        )}{" "}
        {t("规则的其他阈值，可由值班主管在保存前试算。", "The duty manager can try a rule with another threshold before saving it.")}{" "}
        {can("set_duty") && <Link to="/admin/rules">{t("预警规则", "Alert rules")}</Link>}
      </Part>
      <Part
        id={BY_THRESHOLD}
        title={t("如果模型的阈值更高", "If a model's threshold had been higher")}
        none={t("这段时间没有可供比较的已办结模型预警", "No model has a closed case with a score in this period")}
        {...shared}
      >
        <ul className="m-0 ps-3">
          <InForce />
          <li>
            {t(
              "“无法询问本人”的各行对应报警阈值（min_score）；“先询问了本人”的各行对应询问阈值（ask_score），模型没有询问阈值时同样对应报警阈值。",
              "Where nobody could be asked, the threshold is the one that rings (min_score). Where somebody was asked first, it is the one that asks (ask_score), if the model has one.",
            )}
          </li>
          <li>
            {t(
              "每条预警按办结前的最高评分计。无活动的评分随时间上升，所以提高阈值后，留下的预警会来得更晚，去掉的也可能稍后再来。",
              "A case counts with its highest score until it was closed. The score of stillness rises with time, so at a higher threshold the remaining cases come later, and a dropped one may still come.",
            )}
          </li>
          <li>
            {t(
              "更低的阈值会怎样、模型漏掉了多少，这里无从得知：没有预警就没有人核实。模型管理员可用历史回测估计更低阈值下的预警数。",
              "What a lower threshold would have found, and what the model missed, is unknown here: without a case nobody checked. The model officer's backtest counts the cases at lower thresholds.",
            )}
          </li>
        </ul>
      </Part>
    </Section>
  );
}
