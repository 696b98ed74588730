// @ts-check
// What the person at this page has under way: name, language, half-written notes, a mute. It outlives a
// reload and comes along to another node, whose page can read neither storage nor answers of this one.

import {language} from "./words.js";

const TEXT_MAX = 500;
const DRAFTS_MAX = 300;
/** How long a mute may last, and where one is taken over. */
export const MUTE_MS = 300_000;
const STORED = "hearth.under-way";

/** What is half done about one case, by the names of its fields; `asking` is the action in question.
 * @typedef {Record<string, string>} Draft */

export const mine = {
  actor: "",
  /** @type {Map<string, Draft>} by alert */
  drafts: new Map(),
  /** @type {Map<string, string>} ids of presses without an answer yet, by alert and action */
  presses: new Map(),
  mutedUntilMs: 0,
  /** The newest case that this page has shown or announced. */
  seenUs: 0,
  /** When a page left its node by itself last, and from which node it came. */
  movedMs: 0,
  movedFrom: "",
  /** @type {{alert: string, field: string} | null} where somebody was writing */
  focus: null,
};

/** @param {string} id @returns {Draft} */
export function draftOf(id) {
  const draft = mine.drafts.get(id) || {};
  mine.drafts.set(id, draft);
  return draft;
}

/** @param {string} key @param {string} value */
export function keep(key, value) {
  try { localStorage.setItem(key, value); } catch { /* a private window keeps nothing */ }
}
/** @param {string} key */
function kept(key) {
  try { return localStorage.getItem(key) || ""; } catch { return ""; }
}

/** Everything under way as one text. */
export function pack() {
  const written = [...mine.drafts].filter(([, draft]) => Object.values(draft).some(text => text !== ""));
  const focused = document.activeElement;
  const card = focused instanceof HTMLElement ? focused.closest("article") : null;
  const focus = card && focused instanceof HTMLElement && focused.dataset.field
    ? {alert: card.dataset.alert || "", field: focused.dataset.field} : null;
  return JSON.stringify({
    ...mine, drafts: written.slice(0, DRAFTS_MAX), presses: [...mine.presses].slice(0, DRAFTS_MAX), focus, language: language.now,
  });
}

/** Takes over what another page packed; a text of somebody else's making does no more than fill in fields.
 * @param {string} packed */
function unpack(packed) {
  const brought = JSON.parse(packed);
  if (!brought || typeof brought !== "object") return;
  const text = (/** @type {unknown} */ value) => typeof value === "string" ? value.slice(0, TEXT_MAX) : "";
  const pairs = (/** @type {unknown} */ list) => Array.isArray(list) ? list.filter(Array.isArray).slice(0, DRAFTS_MAX) : [];
  const fields = (/** @type {unknown} */ draft) => Object.fromEntries(
    Object.entries(draft || {}).slice(0, 12).map(([name, value]) => [name, text(value)]));
  if (text(brought.actor)) mine.actor = text(brought.actor).slice(0, 64);
  if (brought.language === "zh" || brought.language === "en") language.now = brought.language;
  mine.drafts = new Map(pairs(brought.drafts).map(([id, draft]) => [text(id), fields(draft)]));
  mine.presses = new Map(pairs(brought.presses).map(([press, id]) => [text(press), text(id)]));
  mine.mutedUntilMs = Math.min(Number(brought.mutedUntilMs) || 0, Date.now() + MUTE_MS);
  mine.seenUs = Number(brought.seenUs) || 0;
  mine.movedMs = Math.min(Number(brought.movedMs) || 0, Date.now());
  mine.movedFrom = text(brought.movedFrom);
  const focus = brought.focus;
  mine.focus = focus && typeof focus === "object" ? {alert: text(focus.alert), field: text(focus.field)} : null;
}

/** Called once, before anything is drawn. */
export function takeUp() {
  mine.actor = kept("hearth.actor");
  language.now = kept("hearth.lang") === "en" ? "en" : "zh";
  try {
    const carried = location.hash.startsWith("#carry=") ? decodeURIComponent(location.hash.slice(7)) : "";
    const stored = sessionStorage.getItem(STORED);
    sessionStorage.removeItem(STORED);
    if (carried) history.replaceState(null, "", location.pathname + location.search);
    if (carried || stored) unpack(carried || stored || "");
  } catch { /* what cannot be read is as if it were not there */ }
  keep("hearth.actor", mine.actor);
  keep("hearth.lang", language.now);
  addEventListener("pagehide", () => {
    try { sessionStorage.setItem(STORED, pack()); } catch { /* as above */ }
  });
}
