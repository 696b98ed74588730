/** The steps that are possible now, and the note that goes with the next one. */

import { useEffect, useLayoutEffect, useRef, useState, type MouseEvent, type ReactNode } from "react";
import { Button } from "react-bootstrap";
import { ApiError } from "../../api/client";
import { t } from "../../i18n";
import { useAction } from "../../ui/actions";
import { Field, useDraft } from "../../ui/forms";
import { Problem } from "../../ui/Loaded";
import { act, type Step } from "./act";
import { hasNewAlarm, isSilent, type Case } from "./facts";
import { actionLabel, TAKING_LAPSES } from "./phrases";
import { questionOf, StepForm } from "./StepForm";

/** A button that has just come under the pointer takes no click for this long. */
const SETTLE_MS = 700;
/** The usual way to a closed case. The other steps stand apart. */
const USUAL = ["ack", "dispatch", "depart", "arrive", "feedback", "verify", "close", "reopen"];

/** False for a moment after `layout` has changed. */
function useSettled(layout: string): boolean {
  const [settled, setSettled] = useState(layout);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(layout), SETTLE_MS);
    return () => clearTimeout(timer);
  }, [layout]);
  return settled === layout;
}

export function Actions({ alert, now }: { alert: Case; now: number }): ReactNode {
  // `seen` is the revision of the case at which the open form was begun.
  const draft = useDraft(`case.${alert.alert_id}`, { note: "", asking: "", seen: "" });
  const latest = useRef(draft);
  latest.current = draft;
  const bar = useRef<HTMLDivElement>(null);
  const hadFocus = useRef(false);
  const immediate = useAction();
  const [wasIgnored, setIgnored] = useState(false);
  const silent = isSilent(alert, now);
  const layout = `${alert.possible} ${alert.kind} ${silent}`;
  const isSettled = useSettled(layout);
  const { asking } = draft.values;
  // A new alarm does not pull a form from under the hands of somebody who is typing.
  const isAsking = (alert.possible.includes(asking) || hasNewAlarm(alert)) && questionOf(asking, alert) !== undefined;

  // When the button with the focus goes, the focus stays here, and a key that is still held presses nothing.
  hadFocus.current = bar.current?.parentElement?.contains(document.activeElement) ?? false;
  useLayoutEffect(() => {
    if (hadFocus.current && document.activeElement === document.body) bar.current?.focus({ preventScroll: true });
  });

  async function send(step: Step, id: string, revision = alert.revision): Promise<void> {
    const { note } = latest.current.values;
    await act({ ...alert, revision }, { ...step, note: [step.note, note].filter(Boolean).join("; ") }, id);
    // What was typed while the answer was on its way is kept for the next step.
    if (latest.current.values.note === note) draft.reset();
    else draft.set("asking", "");
  }
  function sendForm(step: Step, id: string): Promise<void> {
    return send(step, id, Number(draft.values.seen) || alert.revision).catch((error: unknown) => {
      // The refusal has said what changed, and the page shows it.
      if (error instanceof ApiError && !error.isTransient) draft.set("seen", String(alert.revision));
      throw error;
    });
  }
  function button(action: string, label: string, variant: string, step?: Step): ReactNode {
    function press(event: MouseEvent): void {
      if (event.detail > 1 || immediate.isRunning) return;
      // A click without a pointer is a key on the button that has the focus.
      const isEarly = event.detail === 1 && !isSettled;
      setIgnored(isEarly);
      if (isEarly) return;
      if (!step && questionOf(action, alert)) {
        draft.set("seen", String(alert.revision));
        draft.set("asking", action);
      } else void immediate.run((id) => send(step ?? { action }, id), t(`已记录：${label}`, `Recorded: ${label}`), [label, draft.values.note]);
    }
    return (
      <Button
        key={label}
        variant={variant}
        size={USUAL.includes(action) ? undefined : "sm"}
        data-action={action}
        aria-busy={!isSettled || immediate.isRunning}
        onClick={press}
      >
        {label}
      </Button>
    );
  }
  const usual = USUAL.filter((action) => alert.possible.includes(action));
  const endSilence = t("结束静默", "End the silence");
  return (
    <div className="desk-actions">
      <div ref={bar} tabIndex={-1} role="group" aria-label={t("处置", "Steps")} className="actions">
        {usual.map((action) => button(action, actionLabel(action), action === (hasNewAlarm(alert) ? "ack" : alert.awaited) ? "primary" : "secondary"))}
        {/* A silence ends by being replaced with one of a second. */}
        {silent && button("silence", endSilence, "secondary", { action: "silence", silence_s: 1, note: endSilence })}
        <span className="actions desk-apart">
          {alert.possible.filter((action) => !USUAL.includes(action)).map((action) => button(action, actionLabel(action), "link"))}
        </span>
      </div>
      <Field
        draft={draft}
        name="note"
        label={t("处置说明", "Note")}
        maxLength={500}
        className="desk-note"
        placeholder={
          alert.work === "l1_ack" && alert.possible.includes("escalate")
            ? t("随下一步记入经过。受理错了可“上报”给上一级", "Recorded with the next step. Taken by mistake? Escalate it")
            : t("随下一步记入经过", "Recorded with the next step")
        }
      />
      {alert.work === "l1_ack" && alert.due_us > 0 && <p className="form-text m-0">{TAKING_LAPSES}</p>}
      {wasIgnored && (
        <p role="alert" className="alert alert-warning py-1 m-0">
          {t(
            "按钮刚刚变动，未执行。请看清后再点一次。",
            "The buttons had just changed, so nothing was done. Look, and press again.",
          )}
        </p>
      )}
      {immediate.error !== undefined && <Problem error={immediate.error} />}
      {isAsking && <StepForm key={asking} alert={alert} action={asking} send={sendForm} onCancel={() => draft.set("asking", "")} />}
    </div>
  );
}
