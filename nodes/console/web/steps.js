// @ts-check
// What people do about a case: what each step asks for first, and how it is sent.

import {at, make} from "./dom.js";
import {draftOf, mine} from "./drafts.js";
import {Refusal, ask} from "./link.js";
import {refusal} from "./phrases.js";
import {word} from "./words.js";

/** @typedef {import("./cases.js").Alert} Alert */
/** @typedef {import("./drafts.js").Draft} Draft */

const OUTCOMES = ["handled", "false_alarm", "test", "duplicate", "pipe_replaced", "device_replaced", "helped_at_home", "taken_to_hospital"];
/** What is known by telephone: nobody has to be sent to say so. */
const BY_TELEPHONE = ["false_alarm", "test", "duplicate"];
export const SILENCE_MIN = [10, 30, 60, 120, 480, 1440];
/** @type {Record<string, string>} what the fields are called */
export const LABELS = {assignee: "whom", minutes: "howLong", why: "why", into: "otherAlert", outcome: "outcome"};
/** How long a message stands. */
const SAID_MS = 10_000;

/** Steps that are seldom the next one stand apart from those that are. */
export const APART = ["escalate", "inform", "reassign", "merge", "silence"];

let saidMs = 0;
/** Says something to the person at the page for a while. @param {string} text @param {Node | null} [more] */
export function say(text, more = null) {
  saidMs = text ? Date.now() : 0;
  at("said").replaceChildren(text, ...(more ? [" ", more] : []));
}
export function forgetSaid() {
  if (saidMs && Date.now() - saidMs > SAID_MS) say("");
}

/** @param {Alert} alert */
export const isFiring = alert => alert.condition === "firing" || alert.condition === "clearing";

/** @param {Alert} alert */
export function outcomes(alert) {
  return alert.work === "l1_ack" ? BY_TELEPHONE : OUTCOMES;
}

/**
 * What a step wants to know before it is taken: the question, the fields that must be filled in, and what
 * stands on its button. Nothing for a step that is taken at once.
 * @param {string} action @param {Alert} alert
 * @returns {{question: string, fields: string[], press: string} | null}
 */
export function wanted(action, alert) {
  const press = word(action);
  switch (action) {
    case "dispatch": return {question: word("askDispatch"), fields: ["assignee"], press};
    case "reassign": return {question: word("askReassign"), fields: ["assignee"], press};
    case "feedback": return {question: word("askFeedback"), fields: ["outcome"], press};
    case "silence": return {question: word("askSilence"), fields: ["minutes", "why"], press};
    case "merge": return {question: word("askMerge"), fields: ["into"], press};
    case "close": {
      const fields = alert.outcome ? [] : ["outcome"];
      if (isFiring(alert)) return {question: `${word(alert.kind)}：${word("askFiring")}`, fields, press: word("stillClose")};
      return fields.length ? {question: word("askClose"), fields, press} : null;
    }
    default: return null;
  }
}

/** Cases whose step is on its way. */
export const busy = new Set();

/** A step with what was filled in for it. @param {Alert} alert @param {string} action @param {Draft} said */
async function send(alert, action, said) {
  const id = alert.alert_id;
  // The same press keeps its id, so that a repeat after a lost answer, from another node too, changes nothing.
  const press = `${id}/${action}`;
  const action_id = mine.presses.get(press) || Array.from(crypto.getRandomValues(new Uint8Array(12)), byte => byte.toString(16).padStart(2, "0")).join("");
  mine.presses.set(press, action_id);
  try {
    const done = await ask("/v1/alerts/act", {method: "POST", headers: {"content-type": "application/json"},
      body: JSON.stringify({alert_id: id, action, actor: mine.actor, action_id, ...said})});
    mine.presses.delete(press);
    return done;
  } catch (error) {
    if (error instanceof Refusal) mine.presses.delete(press);
    throw error;
  }
}

/** Why a step was not recorded, or may not have been. @param {unknown} error */
export function failure(error) {
  return error instanceof Refusal ? refusal(error.message) : word("noAnswer");
}

export function hasActor() {
  if (mine.actor) return true;
  say(word("needActor"));
  at("actor").focus();
  return false;
}

/**
 * Takes a step, with what its draft says.
 * @param {Alert} alert @param {string} action
 * @param {(alert: Alert) => void} changed
 */
export async function take(alert, action, changed) {
  const id = alert.alert_id;
  if (busy.has(id) || !hasActor()) return;
  const draft = draftOf(id);
  const need = wanted(action, alert);
  const missing = need ? need.fields.filter(field => !(draft[field] || "").trim()) : [];
  if (missing.length) {
    say(word("needed") + missing.map(field => word(LABELS[field])).join("、"));
    return;
  }
  /** @type {Draft} */
  const said = {note: draft.note || ""};
  for (const field of need ? need.fields : []) if (field !== "minutes" && field !== "why") said[field] = draft[field].trim();
  if (action === "silence") Object.assign(said, {silence_s: String(Number(draft.minutes) * 60), note: [draft.why, draft.note].filter(Boolean).join("; ")});
  await carry(alert, action, said, changed);
}

/** Ends the silence of a case: one that is over in a second takes its place.
 * @param {Alert} alert @param {(alert: Alert) => void} changed */
export async function wakeAgain(alert, changed) {
  if (!busy.has(alert.alert_id) && hasActor()) await carry(alert, "silence", {silence_s: "1", note: word("wakeAgain")}, changed);
}

/** @param {Alert} alert @param {string} action @param {Draft} said @param {(alert: Alert) => void} changed */
async function carry(alert, action, said, changed) {
  const id = alert.alert_id;
  busy.add(id);
  changed(alert);
  let after = alert;
  try {
    const note = draftOf(id).note;
    after = await send(alert, action, said) || alert;
    // What was written while the answer was on its way is a note of its own.
    const draft = draftOf(id);
    mine.drafts.set(id, draft.note === note ? {} : {note: draft.note});
    const undo = action === "ack" && (after.possible || []).includes("escalate")
      ? make("button", {onclick: () => { say(""); take(after, "escalate", changed); }}, word("wrongAck")) : null;
    say(`${word("done")}: ${word(action)} · ${word(alert.kind)}`, undo);
  } catch (error) {
    say(word("refused") + failure(error));
  }
  busy.delete(id);
  changed(after);
}

/** Gives every one of these cases to somebody else. Returns how many went over.
 * @param {Alert[]} alerts @param {string} assignee @param {(alert: Alert) => void} changed */
export async function handOver(alerts, assignee, changed) {
  let given = 0;
  for (const alert of alerts) {
    try {
      changed(await send(alert, "reassign", {assignee, note: word("shift")}));
      given += 1;
    } catch (error) {
      say(`${word("refused")}${word(alert.kind)}: ${failure(error)}`);
      return given;
    }
  }
  say(`${word("handedOver")}: ${given} → ${assignee}`);
  return given;
}
