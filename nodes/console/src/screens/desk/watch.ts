/** Whether the desk can receive alarms, and for how much longer. */

import { hasSessionEnded } from "../../api/client";
import { connection, nowUs } from "../../api/live";
import { t } from "../../i18n";
import { isOnWatch } from "../../shell/screens";

/** An election or a move to another node takes less. */
const GRACE_MS = 10_000;
const WARN_US = 15 * 60e6;

export type Trouble = "ended" | "offline" | "expiring";

export const TROUBLES: Record<Trouble, string> = {
  ended: t("登录已结束", "Session ended"),
  offline: t("收不到预警", "No alarms arrive"),
  expiring: t("登录即将到期", "Session ends soon"),
};

const loadedMs = Date.now();

/** The time that the session has left, once that is short. */
export function expiresInUs(): number | undefined {
  const leftUs = (connection.get().status?.session_ends_us || Infinity) - nowUs();
  return leftUs < WARN_US ? Math.max(leftUs, 0) : undefined;
}

export function currentTrouble(): Trouble | undefined {
  if (hasSessionEnded.get()) return "ended";
  if (!isOnWatch()) return undefined;
  const { currentAtMs, status } = connection.get();
  if (Date.now() - (currentAtMs || loadedMs) > GRACE_MS || status?.sees_cases === false) return "offline";
  return expiresInUs() === undefined ? undefined : "expiring";
}
