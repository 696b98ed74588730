// @ts-check
// Another node for the page when its own is gone. Only addresses that its own node has told are tried.

import {mine, pack} from "./drafts.js";
import {link, trouble} from "./link.js";

const ANSWER_MS = 2000;
/** A node that answers and is cut off is left only when that lasts: the others may be about to notice the same. */
const CUT_OFF_MS = 6000;
/** And not again so soon by itself. */
const AGAIN_MS = 60_000;
/** Nobody is taken away while writing. */
const WRITING_MS = 3000;

/** @typedef {{id: number, url: string, answers: "" | "away" | "alive" | "ready"}} Other */

export const search = {
  /** @type {Other[]} */
  others: [],
  isOn: false,
  rounds: 0,
  troubleMs: 0,
  typedMs: 0,
};

addEventListener("keydown", () => { search.typedMs = Date.now(); }, true);

const isHere = (/** @type {string} */ host) => /^(localhost|127\.[\d.]+|\[::1\])$/.test(host);

/** Where the other members' pages are, as seen from here. */
export function others() {
  const members = (link.status.members || []).filter(member => member.http && member.id !== link.status.node_id);
  return members.flatMap(member => {
    let url;
    try { url = new URL(`${location.protocol}//${member.http}/`); } catch { return []; }
    // A node that listens everywhere, or on a loopback that is not ours, is reached by the name that reached this one.
    const isNowhere = url.hostname === "0.0.0.0" || url.hostname === "[::]" || (isHere(url.hostname) && !isHere(location.hostname));
    if (isNowhere) url.hostname = location.hostname;
    return url.origin === location.origin ? [] : [{id: member.id, url: url.href}];
  });
}

/** @param {string} url @returns {Promise<"away" | "alive" | "ready">} */
async function probe(url) {
  const options = () => ({cache: /** @type {const} */ ("no-store"), signal: AbortSignal.timeout(ANSWER_MS)});
  try {
    return (await fetch(`${url}cockpit/ready`, options())).ok ? "ready" : "alive";
  } catch { /* away, or a program that does not let other pages read */ }
  try {
    await fetch(`${url}livez`, {mode: "no-cors", ...options()});
    return "alive";
  } catch {
    return "away";
  }
}

/** Opens the page of another node with everything that is under way here. @param {string} url */
export function go(url) {
  mine.movedFrom = String(link.status.node_id || "");
  location.assign(`${url}#carry=${encodeURIComponent(pack())}`);
}

/** Called every second: looks for a way out while something is wrong, and takes it. */
export async function lookForNode() {
  const wrong = trouble();
  if (!wrong) {
    Object.assign(search, {rounds: 0, troubleMs: 0, others: []});
    return;
  }
  if (!search.troubleMs) search.troubleMs = Date.now();
  if (search.isOn) return;
  search.isOn = true;
  const found = others();
  if (!search.others.length) search.others = found.map(other => ({...other, answers: ""}));
  const answers = await Promise.all(found.map(other => probe(other.url)));
  search.others = found.map((other, at) => ({...other, answers: answers[at]}));
  search.rounds += 1;
  search.isOn = false;
  const now = Date.now();
  const still = trouble();
  if (!still || now - search.typedMs < WRITING_MS) return;
  const isLost = still.kind === "noNode";
  if (!isLost && (now - search.troubleMs < CUT_OFF_MS || now - mine.movedMs < AGAIN_MS)) return;
  const ready = search.others.find(other => other.answers === "ready");
  // One that answers and cannot take alerts is better than one that does not answer.
  const alive = isLost && search.rounds > 2 ? search.others.find(other => other.answers === "alive") : undefined;
  const best = ready || alive;
  if (!best) return;
  mine.movedMs = now;
  go(best.url);
}
