/** The cases of a flood, to be taken with one note. Only those that were shown are taken. */

import { useState, type ReactNode } from "react";
import { Button } from "react-bootstrap";
import { nowUs } from "../../api/live";
import { can } from "../../api/session";
import { t } from "../../i18n";
import { number } from "../../ui/format";
import { Field, Form, useDraft } from "../../ui/forms";
import { Empty, Panel } from "../../ui/layout";
import { useActOnMany } from "./act";
import { isOpen, type Case } from "./facts";
import { byUrgency, floodPath } from "./order";
import { TAKING_LAPSES } from "./phrases";
import { floodPlace } from "./QueueRow";
import { ResultTable } from "./ResultTable";
import { kindLabel } from "./words";

const LISTED_MAX = 100;

const canTake = (alert: Case): boolean => alert.possible.includes("ack");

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
