/** Taking steps in cases. */

import { useRef, useState } from "react";
import { ApiError, newId, rpc, type Input } from "../../api/client";
import { actor } from "../../api/session";
import { t } from "../../i18n";
import type { Case } from "./facts";

export type Step = Input<"Alerts/Act">;

function isTaken({ body }: ApiError): boolean {
  const [, , state] = body?.arguments ?? [];
  return body?.error_code === "case_with_colleague" || (body?.error_code === "other_action_required" && state !== "closed");
}

/** The node refuses it if the case has changed since `seen`. `id` makes it idempotent. */
export function act(seen: Pick<Case, "alert_id" | "revision">, step: Step, id: string): Promise<Case> {
  const { alert_id, revision } = seen;
  return rpc("Alerts/Act", { ...step, alert_id, revision, actor: actor(), action_id: `${id}-${step.action}` }).catch((error: unknown) => {
    if (step.action === "ack" && error instanceof ApiError && isTaken(error))
      throw new ApiError(error.status, t("同事已先受理了这条预警。", "A colleague has taken this case already."));
    throw error;
  });
}

/** A browser has six connections to a node, and the stream takes one. */
const AT_ONCE = 3;
const REDRAW_MS = 500;

/** By case: true if the step was recorded, or else why not. */
export type Results = ReadonlyMap<string, true | Error>;

/** The same step for every case, or those that each needs. The function throws to leave a case out. */
type Steps = Step | ((alert: Case) => Step[]);

/** `ids` has the id of each step whose outcome is unknown, by its content. */
async function actInTurn(alert: Case, steps: Steps, ids: Map<string, string>): Promise<void> {
  for (const step of typeof steps === "function" ? steps(alert) : [steps]) {
    const content = JSON.stringify([alert.alert_id, step]);
    const id = ids.get(content) ?? newId();
    ids.delete(content);
    await act(alert, step, id).catch((error: unknown) => {
      if (error instanceof ApiError && error.isTransient) ids.set(content, id);
      throw error;
    });
  }
}

/** Takes steps in many cases, each as it is given. A refusal of one does not stop the others. The results are the last run's. */
export function useActOnMany(): [Results, (all: Case[], steps: Steps) => Promise<void>] {
  const [results, setResults] = useState<Results>(new Map());
  const ids = useRef(new Map<string, string>()).current;
  async function run(all: Case[], steps: Steps): Promise<void> {
    const rest = [...all];
    const known = new Map<string, true | Error>();
    setResults(new Map());
    const redraw = setInterval(() => setResults(new Map(known)), REDRAW_MS);
    async function work(): Promise<void> {
      for (let alert = rest.shift(); alert !== undefined; alert = rest.shift()) {
        const result = await actInTurn(alert, steps, ids).then(
          () => true as const,
          (error: Error) => error,
        );
        known.set(alert.alert_id, result);
      }
    }
    await Promise.all(Array.from({ length: AT_ONCE }, work));
    clearInterval(redraw);
    setResults(known);
  }
  return [results, run];
}
