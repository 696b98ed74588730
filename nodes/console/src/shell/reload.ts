/** A page whose own node is gone lives on a standby. Reloading it would end the desk, and its alarms. */

import { ApiError } from "../api/client";
import { t } from "../i18n";

const PROBE_MS = 3000;

/** Throws unless the node that served the page can serve it again. Drafts survive. */
export async function reload(prepare?: () => void): Promise<void> {
  const probe = fetch("/cockpit/ready", { cache: "no-store", signal: AbortSignal.timeout(PROBE_MS) });
  if (!(await probe.then((response) => response.ok, () => false))) {
    throw new ApiError(
      503,
      t(
        "这需要重新加载页面，而提供本页的节点现在连不上。请保持本页打开，等它恢复后再试。",
        "This needs a reload, and the node that served this page does not answer. Keep the page open, and try again when it is back.",
      ),
    );
  }
  prepare?.();
  location.reload();
}
