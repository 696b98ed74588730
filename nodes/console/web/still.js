// @ts-check
// Nothing moves under the pointer, and a button that has just moved there takes no click.

import {at} from "./dom.js";

/** How long a button must have been where it is. */
const SETTLED_MS = 700;
/** A finger leaves no pointer behind: the list is held for so long after it. */
const TOUCHED_MS = 4000;
/** Nearer to the top than this, nobody is reading further down. */
const TOP_PX = 40;

/** @type {{x: number, y: number} | null} */
let mouse = null;
let touchedMs = 0;
/** @type {WeakMap<Element, number>} */
const movedMs = new WeakMap();

/** @param {PointerEvent} event */
function follow(event) {
  if (event.pointerType === "mouse") mouse = {x: event.clientX, y: event.clientY};
  else if (event.target instanceof Node && at("alerts").contains(event.target)) touchedMs = Date.now();
}
addEventListener("pointermove", follow, true);
addEventListener("pointerdown", follow, true);
addEventListener("touchmove", () => { if (touchedMs) touchedMs = Date.now(); }, {capture: true, passive: true});
document.documentElement.addEventListener("pointerleave", () => { mouse = null; });

function pointed() {
  return mouse ? document.elementFromPoint(mouse.x, mouse.y) : null;
}

/** Whether somebody is at the list of open cases: its order stays then. */
export function isHeld() {
  const list = at("alerts");
  const under = pointed();
  return (under !== null && list.contains(under)) || list.querySelector(":focus-visible") !== null || Date.now() - touchedMs < TOUCHED_MS;
}

/** What must stay where it is on the screen: what is pointed at or written in, else the first that is read. */
function anchor() {
  const focused = at("alerts").querySelector(":focus-visible");
  const held = (pointed() || focused)?.closest("article") || focused?.closest("article");
  if (held) return held;
  if (scrollY < TOP_PX && !isHeld()) return null;
  const below = at("top").getBoundingClientRect().bottom;
  return [...document.querySelectorAll("article")].find(card => card.getBoundingClientRect().bottom > below) || null;
}

/** Carries out a change of the page so that nothing moves under the hand. @param {() => void} change */
export function steadily(change) {
  const buttons = () => [...document.querySelectorAll("button")].map(button => /** @type {const} */ ([button, button.getBoundingClientRect()]));
  const before = new Map(buttons());
  const kept = anchor();
  const top = kept ? kept.getBoundingClientRect().top : 0;
  change();
  if (kept?.isConnected) {
    const moved = kept.getBoundingClientRect().top - top;
    if (Math.abs(moved) >= 1) scrollBy({top: moved, behavior: "instant"});
  }
  const now = performance.now();
  for (const [button, place] of buttons()) {
    const was = before.get(button);
    if (!was || Math.abs(was.left - place.left) > 2 || Math.abs(was.top - place.top) > 2) movedMs.set(button, now);
  }
}

/** From now on a click on a button that has just moved or appeared does nothing but say so.
 * @param {() => void} say */
export function guardClicks(say) {
  document.addEventListener("click", event => {
    const button = event.target instanceof Element ? event.target.closest("button") : null;
    // A click without a pointer is a key on the button that has the focus.
    if (!button || event.detail === 0) return;
    if (performance.now() - (movedMs.get(button) ?? -SETTLED_MS) >= SETTLED_MS) return;
    event.stopPropagation();
    event.preventDefault();
    say();
  }, true);
}
