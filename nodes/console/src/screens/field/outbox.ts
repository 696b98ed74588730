/**
 * Visits, assessments and marks are written to the browser's storage first and sent from there. Each keeps its id and
 * its content, so the node takes it once however often it is sent. Signing out leaves them where they are.
 */

import { ApiError, newId, rpc, type Api, type Input } from "../../api/client";
import { nowUs } from "../../api/live";
import { queries } from "../../api/queries";
import { actor, session } from "../../api/session";
import { t } from "../../i18n";
import { Store } from "../../store";
import { keep, kept, queryKeyOf, readJson, sweep } from "./kept";

const UNSENT_MAX = 2000;
const SENT_MAX = 200;
const RETRY_MS = 3000;

export type Work =
  | { kind: "visit"; input: Input<"FieldWork/RecordVisit"> }
  | { kind: "assessment"; input: Input<"FieldWork/RecordAssessment"> }
  | { kind: "mark"; input: Input<"FieldWork/MarkPerson"> };

export type Entry = Work & {
  id: string;
  savedUs: number;
  /** The resident's masked name. */
  who: string;
  /** The node's reason. A refused entry is not sent again unless the user says so. */
  refusal?: string;
};

export interface Receipt {
  id: string;
  kind: Work["kind"];
  resident: string;
  who: string;
  atUs: number;
  wasAway: boolean;
  /** Of an assessment. It is health data, so it is not kept. */
  result?: Api["FieldReceipt"];
}

/** One key for each entry, so that two tabs cannot overwrite each other's. */
const prefix = (): string => `hearth.outbox.${session.me.name}/`;

function stored(): Entry[] {
  const keys = Object.keys(localStorage).filter((key) => key.startsWith(prefix()));
  return keys.flatMap((key) => readJson<Entry>(key) ?? []).sort((a, b) => a.savedUs - b.savedUs);
}

/** This account's entries, the oldest first. */
export const outbox = new Store<Entry[]>([]);
/** Visits and assessments that the node has taken, the newest first. */
export const receipts = new Store<Receipt[]>([]);

function store(entry: Entry): void {
  localStorage.setItem(prefix() + entry.id, JSON.stringify(entry));
  outbox.set(stored());
}

export function discard(id: string): void {
  localStorage.removeItem(prefix() + id);
  outbox.set(stored());
}

/** Throws if the entry cannot be stored, so that the form keeps what was typed. */
export function enqueue(who: string, { kind, input }: Work): void {
  const full = new Error(
    t("本机存不下更多记录，请先联网发送。", "This device cannot keep more records. Send those that wait first."),
  );
  if (outbox.get().length >= UNSENT_MAX) throw full;
  // Of two marks of one person the later stands, so no two have the same time.
  const savedUs = Math.max(Math.round(nowUs()), (outbox.get().at(-1)?.savedUs ?? 0) + 1);
  try {
    store({ kind, id: newId(), savedUs, who, input: { ...input, actor: actor(), happened_us: input.happened_us || savedUs } });
  } catch {
    throw full;
  }
  // Without this, a browser that is short of space may clear the storage.
  void navigator.storage?.persist();
  void flush();
}

export function retry(entry: Entry): void {
  store({ ...entry, refusal: undefined });
  void flush();
}

function addReceipt({ id, kind, who, input }: Entry, result?: Api["FieldReceipt"]): void {
  const wasAway = "finding" in input && input.finding === "not_at_home";
  const receipt = { id, kind, who, resident: input.resident_key ?? "", atUs: input.happened_us ?? 0, wasAway, result };
  receipts.set([receipt, ...receipts.get().filter((each) => each.id !== id)].slice(0, SENT_MAX));
  keep(
    "receipts",
    receipts.get().map((each) => ({ ...each, result: undefined })),
  );
}

export const rollName = (evacuation: string): string => `roll/${evacuation}`;

/** Puts a mark into the roll before it leaves the outbox, so that the person is never shown as unmarked in between. */
async function addToRoll(name: string, { evacuation, entries }: Api["EvacuationRoll"]): Promise<void> {
  const merge = (roll: Api["EvacuationRoll"]): Api["EvacuationRoll"] => ({
    ...roll,
    evacuation,
    entries: roll.entries.map((old) => entries.find((it) => it.resident_key === old.resident_key) ?? old),
  });
  const [key, copy] = [queryKeyOf(name), kept<Api["EvacuationRoll"]>(name)];
  // A read that began before the mark would bring the old state back.
  await queries.cancelQueries({ queryKey: key });
  queries.setQueryData<Api["EvacuationRoll"]>(key, (roll) => roll && merge(roll));
  if (copy) keep(name, withoutHealth(merge(copy.value)));
}

export const withoutHealth = (roll: Api["EvacuationRoll"]): Api["EvacuationRoll"] => ({
  ...roll,
  entries: roll.entries.map((it) => ({ ...it, help: [] })),
});

async function send(entry: Entry): Promise<void> {
  const { id } = entry;
  if (entry.kind === "mark") {
    await addToRoll(
      rollName(entry.input.evacuation_id ?? ""),
      await rpc("FieldWork/MarkPerson", { ...entry.input, action_id: id }),
    );
  } else if (entry.kind === "visit") {
    await rpc("FieldWork/RecordVisit", { ...entry.input, visit_id: id });
    addReceipt(entry);
  } else {
    addReceipt(entry, await rpc("FieldWork/RecordAssessment", { ...entry.input, assessment_id: id }));
  }
}

const isRefusal = (error: unknown): error is ApiError => error instanceof ApiError && !error.isTransient && error.status !== 401;

/** Marks go first, because others are waiting for the count. */
function next(): Entry | undefined {
  const waiting = outbox.get().filter((entry) => entry.refusal === undefined);
  return waiting.find(({ kind }) => kind === "mark") ?? waiting[0];
}

let isSending = false;

async function flush(): Promise<void> {
  if (isSending || !next()) return;
  isSending = true;
  try {
    // Somebody else may have signed in in another tab, and must not become the author.
    if ((await rpc("Access/GetMyself", {})).name !== session.me.name) return;
    for (let entry = next(); entry; entry = next()) {
      try {
        await send(entry);
        discard(entry.id);
      } catch (error) {
        if (!isRefusal(error)) throw error;
        store({ ...entry, refusal: error.message });
      }
    }
  } catch {
    // The entry stays, and the next round sends it again.
  } finally {
    isSending = false;
  }
}

let isStarted = false;

/** Sends whatever waits, from now on and on every screen. */
export function startOutbox(): void {
  if (isStarted) return;
  isStarted = true;
  sweep();
  outbox.set(stored());
  receipts.set(kept<Receipt[]>("receipts")?.value ?? []);
  addEventListener("storage", ({ key }) => key?.startsWith(prefix()) !== false && outbox.set(stored()));
  addEventListener("online", flush);
  setInterval(flush, RETRY_MS);
  void flush();
}
