/** What a step asks before it is taken. */

import { useQuery } from "@tanstack/react-query";
import { useEffect, useRef, type ReactNode } from "react";
import { Button } from "react-bootstrap";
import { json, request } from "../../api/client";
import { cases } from "../../api/live";
import { actor } from "../../api/session";
import { t } from "../../i18n";
import { duration, time } from "../../ui/format";
import { Field, Form, useDraft } from "../../ui/forms";
import { Loaded } from "../../ui/Loaded";
import type { Step } from "./act";
import { isAlarm, isOpen, placeText, type Case } from "./facts";
import { nameWithRole } from "./names";
import { actionLabel, BY_TELEPHONE, levelLabel, OUTCOMES, roleLabel, SETTLED } from "./phrases";
import { kindLabel } from "./words";

const OWN_WORDS = "own_words";

export const DURATIONS = [10, 30, 60, 120, 480, 1440, 4320, 10_080].map(
  (minutes) => [String(minutes * 60), duration(minutes * 60e6)] as const,
);

const isFiring = (alert: Case): boolean => ["firing", "clearing"].includes(alert.condition);

/** Undefined for a step that is taken at once. */
export function questionOf(action: string, alert: Case): string | undefined {
  if (action === "close" && isFiring(alert))
    return t("传感器仍在报警。确定办结？", "The sensors still report it. Close it all the same?");
  if (action === "close" && !alert.outcome) return t("办结前请填写结果。", "Closing needs an outcome.");
  return {
    dispatch: t("派谁去？对方会收到通知。", "Whom do you send? They are notified."),
    reassign: t("转给谁？对方会收到通知。", "Who has it from now on? They are notified."),
    feedback: t("处置结果是什么？", "What came of it?"),
    silence: t(
      "静默期间，本条预警不通知任何人，也不再催办。",
      "Nobody is notified of this case, and no deadline runs, until the silence ends.",
    ),
    merge: t("并入哪一条？本条随即办结。", "Into which case? This one is then closed."),
  }[action];
}

/** Oneself, those on duty at the case's place, and those who were notified. */
function Candidates({ alert, onPick }: { alert: Case; onPick: (person: string) => void }): ReactNode {
  const duty = useQuery({
    queryKey: ["duty", alert.region],
    queryFn: () => json<{ person: string; level: number }[]>(request(`/v1/duty?region=${encodeURIComponent(alert.region)}`)),
  });
  const people = new Map([
    [actor(), t("本人", "you")],
    ...(duty.data ?? []).map(({ person, level }) => [person, `${t("值班", "on duty")} · ${levelLabel(String(level))}`] as const),
  ]);
  for (const { person, role, level, is_barred } of alert.told) if (level > 0 && !is_barred && !people.has(person)) people.set(person, roleLabel(role));
  return (
    <div className="actions">
      {[...people].map(([person, role]) => (
        <Button key={person} size="sm" variant="secondary" onClick={() => onPick(person)}>
          {nameWithRole(alert, person, role)}
        </Button>
      ))}
      <Loaded query={duty}>{() => null}</Loaded>
    </div>
  );
}

/** Without it, a name that the node does not know is taken for a slip of the finger. */
export function Outsider(): ReactNode {
  return <Field name="outsider" type="checkbox" label={t("外部人员，由我自行打电话通知", "Somebody from outside, whom I call myself")} />;
}

interface Props {
  alert: Case;
  action: string;
  send: (step: Step, id: string) => Promise<void>;
  onCancel: () => void;
}

export function StepForm({ alert, action, send, onCancel }: Props): ReactNode {
  const box = useRef<HTMLDivElement>(null);
  const draft = useDraft(`step.${alert.alert_id}.${action}`, {
    assignee: "",
    outsider: "",
    outcome: "",
    words: "",
    reference: "",
    seconds: "",
    why: "",
    into: "",
  });
  useEffect(() => box.current?.querySelector<HTMLElement>("input, select, [type=button]")?.focus(), []);
  const isByTelephone = alert.work === "l1_ack";
  const outcomes = Object.entries({ ...OUTCOMES, [OWN_WORDS]: t("其他（自行填写）", "Other, in your words") });
  const sameHome = [...(cases.get()?.values() ?? [])].filter(
    (other) =>
      action === "merge" &&
      // In the list of upkeep, an alarm would be out of sight.
      (isAlarm(alert) ? isAlarm(other) : isOpen(other)) &&
      other.alert_id !== alert.alert_id &&
      other.dwelling_id &&
      other.dwelling_id === alert.dwelling_id,
  );
  function submit({ assignee, outsider, outcome, words, reference, seconds, why, into }: typeof draft.values, id: string): Promise<void> {
    const step = {
      assignee: assignee.trim(),
      only_known: !outsider,
      outcome: outcome === OWN_WORDS ? words.trim() : outcome,
      reference,
      into: into.trim(),
    };
    return send({ ...step, action, silence_s: Number(seconds), note: action === "silence" || outcome === SETTLED ? why : "" }, id);
  }
  return (
    <div ref={box} className="desk-step">
      <Form
        draft={draft}
        onSubmit={submit}
        done={t(`已记录：${actionLabel(action)}`, `Recorded: ${actionLabel(action)}`)}
        submit={t("提交", "Submit")}
        actions={
          <Button variant="secondary" onClick={onCancel}>
            {t("取消", "Cancel")}
          </Button>
        }
      >
        <strong>{questionOf(action, alert)}</strong>
        {["dispatch", "reassign"].includes(action) && (
          <>
            <Field name="assignee" label={t("承办人", "Assignee")} required maxLength={128} />
            <Candidates alert={alert} onPick={(person) => draft.set("assignee", person)} />
            <Outsider />
          </>
        )}
        {(action === "feedback" || (action === "close" && !alert.outcome)) && (
          <Field
            name="outcome"
            label={t("结果", "Outcome")}
            required
            options={outcomes.filter(([code]) => !isByTelephone || BY_TELEPHONE.includes(code))}
            help={isByTelephone && t("其他结果须先派人。", "For any other outcome, send somebody first.")}
          />
        )}
        {draft.values.outcome === OWN_WORDS && (
          <Field name="words" label={t("具体结果", "What was found or done")} required maxLength={40} />
        )}
        {draft.values.outcome === SETTLED && <Field name="why" label={t("谁做了什么", "Who did what")} maxLength={150} />}
        {action === "feedback" && (
          <Field name="reference" label={t("照片或报告编号", "Reference of a photo or report")} maxLength={128} />
        )}
        {action === "silence" && (
          <>
            <Field
              name="seconds"
              label={t("时长", "How long")}
              required
              options={DURATIONS}
              help={t("险情和危急预警的静默时长有上限。", "Hazards and critical cases have a limit.")}
            />
            <Field name="why" label={t("原因", "Why")} required maxLength={150} />
          </>
        )}
        {action === "merge" && (
          <>
            <Field name="into" label={t("预警编号", "Id of the case")} required maxLength={64} />
            <div className="actions">
              {sameHome.map((other) => (
                <Button
                  key={other.alert_id}
                  size="sm"
                  variant="secondary"
                  title={placeText(other)}
                  onClick={() => draft.set("into", other.alert_id)}
                >
                  {t("同户", "Same home")} · {kindLabel(other.kind)} {time(other.raised_us)}
                </Button>
              ))}
            </div>
          </>
        )}
      </Form>
    </div>
  );
}
