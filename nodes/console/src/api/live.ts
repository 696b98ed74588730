/** The one stream of server-sent events. It resumes by log index, at another member if its own node fails. */

import { Store } from "../store";
import { ApiError, endpoint, endSession, hasSessionEnded, lines, request, type Api } from "./client";
import { refresh } from "./queries";
import { loadStandby } from "./session";

/** The node sends its status every second, and the log of a working cluster grows twice a second. */
const SILENCE_MS = 4000;
const RETRY_MS = 500;
const PROBE_MS = 2000;
const LOOK_AROUND_MS = 5000;
const RESET_EVERY_MS = 30_000;
const CLOSED_MAX = 50;

export interface Connection {
  /** `blocked`: the node answers, but no alarm can arrive. `refused`: the account may not have the stream. */
  state: "connecting" | "live" | "lost" | "blocked" | "refused";
  /** When the state was last `live`, by this machine's clock. */
  currentAtMs: number;
  reason: string;
  status?: Api["LiveStatus"];
}

export const connection = new Store<Connection>({ state: "connecting", currentAtMs: 0, reason: "" });

/**
 * The open cases and the latest closed ones by id, without history, evidence and recipients. It is undefined until
 * they have arrived, and for an account that may not see cases: that must never be shown as "no cases".
 */
export const cases = new Store<ReadonlyMap<string, Api["Alert"]> | undefined>(undefined);

let clockOffsetMs = 0;

/** The cluster's time. A desk's own clock may be wrong. */
export function nowUs(): number {
  return (Date.now() + clockOffsetMs) * 1000;
}

let lastEventId = "";
let resetAtMs = 0;
let standbys: string[] = [];

function report(state: Connection["state"], reason = "", status = connection.get().status): void {
  const before = connection.get();
  connection.set({ state, reason, status, currentAtMs: state === "live" ? Date.now() : before.currentAtMs });
  if (state === "live" && before.state !== "live" && before.currentAtMs) void refresh();
}

async function* events(response: Response): AsyncGenerator<Record<string, string>> {
  let fields: Record<string, string> = {};
  for await (const line of lines(response)) {
    const colon = line.indexOf(":");
    if (line) fields[line.slice(0, colon)] = line.slice(colon + 1).trimStart();
    else {
      yield fields;
      fields = {};
    }
  }
}

function dropOldClosed(all: Map<string, Api["Alert"]>): Map<string, Api["Alert"]> {
  const closed = [...all.values()].filter((alert) => alert.work === "closed").sort((a, b) => b.closed_us - a.closed_us);
  for (const alert of closed.slice(CLOSED_MAX)) all.delete(alert.alert_id);
  return all;
}

/** Reads one connection until it ends. */
async function follow(abort: AbortController): Promise<void> {
  let silence = setTimeout(() => abort.abort(), 2 * SILENCE_MS);
  let pending: Map<string, Api["Alert"]> | undefined;
  let progress = { index: -1, atMs: 0 };
  try {
    const response = await request("/v1/live", { headers: { "last-event-id": lastEventId }, signal: abort.signal });
    void loadStandby().then(
      (standby) => {
        if (endpoint.origin) return;
        standbys = standby.origins;
        endpoint.token = standby.token;
      },
      () => undefined,
    );
    for await (const { event, id, data = "" } of events(response)) {
      clearTimeout(silence);
      silence = setTimeout(() => abort.abort(), SILENCE_MS);
      if (event === "error") return;
      if (event === "cases") {
        const { reset, alerts } = JSON.parse(data) as Api["LiveCases"];
        pending = reset ? new Map() : (pending ?? new Map(cases.get()));
        for (const alert of alerts) pending.set(alert.alert_id, alert);
        // Only the last event of a change has an id.
        if (id) {
          cases.set(dropOldClosed(pending));
          [lastEventId, pending] = [id, undefined];
        }
      } else if (event === "status") {
        const status = JSON.parse(data) as Api["LiveStatus"];
        clockOffsetMs = status.time_us / 1000 - Date.now();
        if (status.applied_index !== progress.index) progress = { index: status.applied_index, atMs: Date.now() };
        const isBlocked = status.not_ready !== "" || Date.now() - progress.atMs > SILENCE_MS;
        report(isBlocked ? "blocked" : "live", status.not_ready, status);
        if (!status.sees_cases) {
          cases.set(undefined);
          lastEventId = "";
        }
        // A case that was erased, or that left the node's memory during a long gap, comes in no event.
        const open = [...(cases.get()?.values() ?? [])].filter((alert) => alert.work !== "closed").length;
        if (status.open_cases != null && status.open_cases !== open && Date.now() - resetAtMs > RESET_EVERY_MS) {
          [lastEventId, resetAtMs] = ["", Date.now()];
          return;
        }
      }
    }
  } finally {
    clearTimeout(silence);
  }
}

/** The first of these members that can take alarms. */
async function firstReady(origins: string[]): Promise<string | undefined> {
  const probe = (origin: string): Promise<boolean> =>
    fetch(`${origin}/cockpit/ready`, { cache: "no-store", signal: AbortSignal.timeout(PROBE_MS) }).then(
      (response) => response.ok,
      () => false,
    );
  const ready = await Promise.all(origins.map(probe));
  return origins[ready.indexOf(true)];
}

/** Leaves a node that cannot take alarms, and returns to the page's own node once it can. */
async function moveIfBetter(): Promise<boolean> {
  const isWell = ["live", "connecting", "refused"].includes(connection.get().state);
  const others = (isWell ? [""] : ["", ...standbys]).filter((origin) => origin !== endpoint.origin);
  const better = await firstReady(others);
  if (better !== undefined) endpoint.origin = better;
  return better !== undefined;
}

export async function startLive(): Promise<void> {
  let abort = new AbortController();
  setInterval(() => void moveIfBetter().then((moved) => moved && abort.abort()), LOOK_AROUND_MS);
  while (!hasSessionEnded.get()) {
    const origin = endpoint.origin;
    abort = new AbortController();
    let waitMs = RETRY_MS;
    try {
      await follow(abort);
    } catch (error) {
      if (error instanceof ApiError && error.status === 401 && origin) endSession();
      if (error instanceof ApiError && error.status === 403) {
        cases.set(undefined);
        lastEventId = "";
        report("refused", error.message);
        waitMs = 30_000;
      } else if (origin === endpoint.origin) {
        report("lost");
        if (await moveIfBetter()) continue;
      }
    }
    await new Promise((resolve) => setTimeout(resolve, waitMs));
  }
}
