/** The cases of a flood, to be taken or closed with one note. Only those that were shown are. */

import { useState, type ReactNode } from "react";
import { Button } from "react-bootstrap";
import { nowUs } from "../../api/live";
import { can } from "../../api/session";
import { t } from "../../i18n";
import { number } from "../../ui/format";
import { FormButton } from "../../ui/FormButton";
import { Field, Form, useDraft } from "../../ui/forms";
import { Empty, Panel } from "../../ui/layout";
import { useActOnMany, type Step } from "./act";
import { isOpen, type Case } from "./facts";
import { byUrgency, floodPath } from "./order";
import { BY_TELEPHONE, outcomeLabel, TAKING_LAPSES } from "./phrases";
import { floodPlace } from "./QueueRow";
import { ResultTable } from "./ResultTable";
import { kindLabel } from "./words";

const LISTED_MAX = 100;

const canTake = (alert: Case): boolean => alert.possible.includes("ack");

/** The steps that a case still lacks. One that has an outcome keeps it. */
function stepsToClose(alert: Case, outcome: string, note: string): Step[] {
  if (alert.possible.includes("close")) return [{ action: "close", outcome: alert.outcome ? "" : outcome, note }];
  return [...(canTake(alert) ? [{ action: "ack" }] : []), { action: "feedback", outcome, note }, { action: "close" }];
}

/** A case that somebody is on the way to needs their own report. */
const canClose = (alert: Case): boolean => isOpen(alert) && !["dispatched", "en_route", "on_site"].includes(alert.work);

function CloseAll({ path, all, run }: { path: string; all: Case[]; run: ReturnType<typeof useActOnMany>[1] }): ReactNode {
  const count = number(all.length);
  return (
    <div>
      <FormButton
        title={t(`全部办结（${count} 条）`, `Close all (${count})`)}
        name={`close${path}`}
        initial={{ outcome: "", note: "" }}
        onSubmit={({ outcome, note }) => run(all, (alert) => stepsToClose(alert, outcome, note))}
      >
        <p className="m-0">
          {t(
            "请先确认其中没有真实险情。已派人的预警不在其内。",
            "Make sure that none of them is a real emergency. Cases that somebody was sent to stay open.",
          )}
        </p>
        <Field name="outcome" label={t("结果", "Outcome")} required options={BY_TELEPHONE.map((code) => [code, outcomeLabel(code)] as const)} />
        <Field name="note" label={t("核实情况", "How you know")} required maxLength={500} />
      </FormButton>
    </div>
  );
}

function Batch({ path, members, onReload }: { path: string; members: ReadonlyMap<string, Case>; onReload: () => void }): ReactNode {
  const [listed] = useState(() => {
    const open = [...members.values()].filter(isOpen).sort(byUrgency(nowUs()));
    return [...open.filter(canTake), ...open.filter((alert) => !canTake(alert))].slice(0, LISTED_MAX);
  });
  const [results, run] = useActOnMany();
  const draft = useDraft(path, { note: "" });
  const shown = listed.map((alert) => members.get(alert.alert_id) ?? alert);
  // A case that a colleague takes meanwhile stays in the batch, and its row then says so.
  const toTake = listed.filter(
    (alert, at) => canTake(results.has(alert.alert_id) ? (shown[at] ?? alert) : alert) && results.get(alert.alert_id) !== true,
  );
  const others = number([...members.values()].filter(isOpen).length - shown.filter(isOpen).length);
  const [first] = shown;
  const reload = others !== "0" && (
    <Button size="sm" variant="secondary" onClick={onReload}>
      {t(`另有 ${others} 条，更新列表`, `${others} more: update the list`)}
    </Button>
  );
  if (!first) return <Empty title={t("这批预警已全部办结", "These cases are all closed")}>{reload}</Empty>;
  return (
    <Panel title={`${t("集中报警", "Flood")} · ${kindLabel(first.kind)} · ${floodPlace(first)}`} actions={reload}>
      <div className="stack">
        {can("work_on_cases") && toTake.length > 0 && (
          <Form
            inline
            draft={draft}
            submit={t(`全部受理（${number(toTake.length)} 条）`, `Take all (${number(toTake.length)})`)}
            onSubmit={({ note }) => run(toTake, { action: "ack", note })}
          >
            <Field
              name="note"
              label={t("统一说明", "One note for all")}
              maxLength={500}
            />
          </Form>
        )}
        {can("work_on_cases") && <p className="form-text m-0">{TAKING_LAPSES}</p>}
        {can("work_on_cases") && shown.some(canClose) && <CloseAll path={path} all={shown.filter(canClose)} run={run} />}
        <ResultTable cases={shown} results={results} />
      </div>
    </Panel>
  );
}

export function Flood({ path, cases }: { path: string; cases: ReadonlyMap<string, Case> }): ReactNode {
  const [round, setRound] = useState(0);
  const members = new Map([...cases].filter(([, alert]) => floodPath(alert) === path));
  return <Batch key={`${path} ${round}`} path={path} members={members} onReload={() => setRound(round + 1)} />;
}
