/** The cases of a flood, to be taken or closed with one note. Only those that were shown are, and only as they were shown. */

import { useState, type ReactNode } from "react";
import { Button } from "react-bootstrap";
import { Link } from "wouter";
import { cases as liveCases, nowUs } from "../../api/live";
import { actor, can } from "../../api/session";
import { t } from "../../i18n";
import { number } from "../../ui/format";
import { FormDialog } from "../../ui/FormButton";
import { Field, Form, useDraft } from "../../ui/forms";
import { Empty, Panel } from "../../ui/layout";
import { joined } from "../people/describe";
import { useActOnMany, type Step } from "./act";
import { casePath, hasNewAlarm, isOpen, shortPlaceText, type Case } from "./facts";
import { byUrgency, floodPath } from "./order";
import { BY_TELEPHONE, outcomeLabel, TAKING_LAPSES } from "./phrases";
import { floodPlace } from "./QueueRow";
import { ResultTable } from "./ResultTable";
import { kindLabel } from "./words";

const LISTED_MAX = 100;

const canTake = (alert: Case): boolean => alert.possible.includes("ack");

/** A case as it is now. The stream keeps only the latest closed ones. */
const latest = (seen: Case): Case =>
  liveCases.get()?.get(seen.alert_id) ?? { ...seen, work: "closed", possible: [], unanswered_since_us: 0 };

/** Whether it has become graver or has had another alarm since this copy was shown. */
function hasAlarmedSince(seen: Case): boolean {
  const now = latest(seen);
  const isNew = hasNewAlarm(now) && now.unanswered_since_us !== seen.unanswered_since_us;
  return isNew || now.kind !== seen.kind || now.severity !== seen.severity || now.reopened !== seen.reopened;
}

/** A new alarm is taken first. A case that a colleague has, or that somebody is on the way to, needs their own report. */
const canClose = (alert: Case): boolean =>
  isOpen(alert) &&
  !hasNewAlarm(alert) &&
  ["", actor()].includes(alert.followed_by || alert.assignee) &&
  !["dispatched", "en_route", "on_site"].includes(alert.work);

const staysOpen = (seen: Case): boolean => hasAlarmedSince(seen) || (isOpen(latest(seen)) && !canClose(latest(seen)));

/** The steps that a case still lacks. One that has an outcome keeps it. */
function stepsToClose(seen: Case, outcome: string, note: string): Step[] {
  if (staysOpen(seen)) throw new Error(t("这条预警刚有变化，请单独处置。", "This case has just changed. Work it by itself."));
  const alert = latest(seen);
  if (!isOpen(alert)) return [];
  if (alert.possible.includes("close")) return [{ action: "close", outcome: alert.outcome ? "" : outcome, note }];
  return [...(canTake(alert) ? [{ action: "ack" }] : []), { action: "feedback", outcome, note }, { action: "close" }];
}

function CloseAll({ path, all, run }: { path: string; all: Case[]; run: ReturnType<typeof useActOnMany>[1] }): ReactNode {
  const [seen, setSeen] = useState<Case[]>();
  const title = ({ length }: Case[]): string => t(`全部办结（${number(length)} 条）`, `Close all (${number(length)})`);
  const changed = seen?.filter(staysOpen).length ?? 0;
  return (
    <>
      {all.length > 0 && <div><Button variant="secondary" onClick={() => setSeen(all)}>{title(all)}</Button></div>}
      {seen && (
        <FormDialog
          title={title(seen)}
          name={`close${path}`}
          initial={{ outcome: "", note: "" }}
          onSubmit={({ outcome, note }) => run(seen, (alert) => stepsToClose(alert, outcome, note))}
          onClose={() => setSeen(undefined)}
        >
          <p className="m-0">
            {t(
              "请先确认其中没有真实险情。已派人、同事已受理和再次报警的预警不在其内。",
              "Make sure that none of them is a real emergency. Cases stay open if somebody was sent, a colleague has them, or a new alarm has come.",
            )}
          </p>
          <Field name="outcome" label={t("结果", "Outcome")} required options={BY_TELEPHONE.map((code) => [code, outcomeLabel(code)] as const)} />
          <Field name="note" label={t("核实情况", "How you know")} required maxLength={500} />
          {changed > 0 && (
            <p role="alert" className="alert alert-danger py-2 m-0">
              {t(
                `其中 ${number(changed)} 条刚刚再次报警、变得更严重或已由同事受理，不会办结。`,
                `${number(changed)} of them will stay open: a new alarm, a graver kind or a colleague has just come.`,
              )}
            </p>
          )}
        </FormDialog>
      )}
    </>
  );
}

/** The open cases that have left the flood, because they are of a graver kind now. */
function Departed({ all }: { all: Case[] }): ReactNode {
  if (all.length === 0) return null;
  return (
    <div role="alert" className="alert alert-danger py-2 m-0">
      {t("以下预警已变得更严重，不再属于这一批：", "These have become graver, and have left the batch:")}
      {all.map((alert) => (
        <Link key={alert.alert_id} className="alert-link d-block py-1" to={casePath(alert.alert_id)}>
          {joined(kindLabel(alert.kind), shortPlaceText(alert))}
        </Link>
      ))}
    </div>
  );
}

function Batch({ path, members, onReload }: { path: string; members: Case[]; onReload: () => void }): ReactNode {
  const [listed] = useState(() => {
    const open = members.toSorted(byUrgency(nowUs()));
    return [...open.filter(canTake), ...open.filter((alert) => !canTake(alert))].slice(0, LISTED_MAX);
  });
  const [results, run] = useActOnMany();
  const draft = useDraft(path, { note: "" });
  const isMember = (alert: Case): boolean => floodPath(alert) === path;
  const unchanged = listed.filter((alert) => !hasAlarmedSince(alert));
  // A case that a colleague takes meanwhile stays in the batch, and its row then says so.
  const isOvertaken = (alert: Case): boolean => results.size === 0 && canTake(alert) && !["", actor()].includes(latest(alert).followed_by);
  const toTake = unchanged.filter((alert) => (canTake(latest(alert)) && results.get(alert.alert_id) !== true) || isOvertaken(alert));
  const others = number(members.length - unchanged.map(latest).filter(isOpen).length);
  const [first] = listed;
  const reload = others !== "0" && (
    <Button size="sm" variant="secondary" onClick={onReload}>
      {t(`另有 ${others} 条，更新列表`, `${others} more: update the list`)}
    </Button>
  );
  if (!first) return <Empty title={t("这批预警已全部办结", "These cases are all closed")}>{reload}</Empty>;
  return (
    <Panel title={`${t("集中报警", "Flood")} · ${kindLabel(first.kind)} · ${floodPlace(first)}`} actions={reload}>
      <div className="stack">
        <Departed all={listed.map(latest).filter((alert) => isOpen(alert) && !isMember(alert))} />
        {can("work_on_cases") && toTake.length > 0 && (
          <Form
            inline
            draft={draft}
            submit={t(`全部受理（${number(toTake.length)} 条）`, `Take all (${number(toTake.length)})`)}
            onSubmit={({ note }) => run(toTake, { action: "ack", note })}
          >
            <Field name="note" label={t("统一说明", "One note for all")} maxLength={500} />
          </Form>
        )}
        {can("work_on_cases") && <p className="form-text m-0">{TAKING_LAPSES}</p>}
        {can("work_on_cases") && <CloseAll path={path} all={unchanged.map(latest).filter(canClose)} run={run} />}
        <ResultTable cases={listed.map(latest).filter(isMember)} results={results} />
      </div>
    </Panel>
  );
}

export function Flood({ path, cases }: { path: string; cases: ReadonlyMap<string, Case> }): ReactNode {
  const [round, setRound] = useState(0);
  const members = [...cases.values()].filter((alert) => isOpen(alert) && floodPath(alert) === path);
  return <Batch key={`${path} ${round}`} path={path} members={members} onReload={() => setRound(round + 1)} />;
}
