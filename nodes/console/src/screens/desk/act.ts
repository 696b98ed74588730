/** Taking steps in cases. */

import { useRef, useState } from "react";
import { ApiError, newId, rpc, type Input } from "../../api/client";
import { actor } from "../../api/session";
import { t } from "../../i18n";
import type { Case } from "./facts";
import { refuse } from "./sentences";

export type Step = Input<"Alerts/Act">;

/** `id` makes it idempotent. */
export function act(alertId: string, step: Step, id: string): Promise<Case> {
  return rpc("Alerts/Act", { ...step, alert_id: alertId, actor: actor(), action_id: `${id}-${step.action}` }).catch((error: unknown) => {
    const isTaken = error instanceof ApiError && step.action === "ack" && error.message.includes("acknowledged already");
    if (isTaken) throw new ApiError(error.status, t("同事已先受理了这条预警。", "A colleague has taken this case already."));
    return refuse(error);
  });
}

/** A browser has six connections to a node, and the stream takes one. */
const AT_ONCE = 3;
const REDRAW_MS = 500;

/** By case: true if the step was recorded, or else why not. */
export type Results = ReadonlyMap<string, true | Error>;

/** The same step for every case, or those that each needs. */
type Steps = Step | ((alert: Case) => Step[]);

async function actInTurn(alert: Case, steps: Steps, id: string): Promise<void> {
  for (const step of typeof steps === "function" ? steps(alert) : [steps]) await act(alert.alert_id, step, id);
}

/** Takes steps in many cases. A refusal of one does not stop the others. */
export function useActOnMany(): [Results, (all: Case[], steps: Steps) => Promise<void>] {
  const [results, setResults] = useState<Results>(new Map());
  const ids = useRef(new Map<string, string>()).current;
  async function run(all: Case[], steps: Steps): Promise<void> {
    const rest = [...all];
    const known = new Map(results);
    const redraw = setInterval(() => setResults(new Map(known)), REDRAW_MS);
    async function work(): Promise<void> {
      for (let alert = rest.shift(); alert !== undefined; alert = rest.shift()) {
        const alertId = alert.alert_id;
        const id = ids.get(alertId) ?? newId();
        ids.set(alertId, id);
        const result = await actInTurn(alert, steps, id).then(
          () => true as const,
          (error: Error) => error,
        );
        if (!(result instanceof ApiError && result.isTransient)) ids.delete(alertId);
        known.set(alertId, result);
      }
    }
    await Promise.all(Array.from({ length: AT_ONCE }, work));
    clearInterval(redraw);
    setResults(known);
  }
  return [results, run];
}
