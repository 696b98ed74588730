// @ts-check
// A critical case is heard, in the title and on the desktop until somebody takes it.

import {place} from "./card.js";
import {at, span, write} from "./dom.js";
import {MUTE_MS, mine} from "./drafts.js";
import {word} from "./words.js";

/** From the beginning of one call to the next. */
const CALL_EVERY_MS = 3000;
/** Notices on the desktop at once. */
const NOTICES_MAX = 5;

/** @type {AudioContext | null} */
let speaker = null;
let calledMs = 0;
/** @type {Map<string, Notification>} */
const notices = new Map();

/** Browsers let a page be heard after the first press on it. */
function wake() {
  try {
    speaker ||= new AudioContext();
    if (speaker.state !== "running") speaker.resume().then(drawSound, () => {});
  } catch { /* a machine without sound */ }
}
for (const gesture of ["pointerdown", "pointerup", "keydown"]) addEventListener(gesture, wake, true);

/** Two tones, twice. */
function call() {
  if (!speaker || speaker.state !== "running") return;
  calledMs = Date.now();
  for (const [at, pitch] of [[0, 880], [0.22, 660], [0.5, 880], [0.72, 660]]) {
    const tone = speaker.createOscillator();
    const loudness = speaker.createGain();
    const begin = speaker.currentTime + at;
    tone.frequency.value = pitch;
    tone.type = "square";
    loudness.gain.setValueAtTime(0.0001, begin);
    loudness.gain.exponentialRampToValueAtTime(0.25, begin + 0.02);
    loudness.gain.exponentialRampToValueAtTime(0.0001, begin + 0.2);
    tone.connect(loudness).connect(speaker.destination);
    tone.start(begin);
    tone.stop(begin + 0.21);
  }
}

const isHeard = () => speaker !== null && speaker.state === "running";

export function drawSound() {
  const left = mine.mutedUntilMs - Date.now();
  const sound = at("sound");
  write(sound, !isHeard() ? `🔇 ${word("soundOff")}` : left > 0 ? `🔇 ${word("muted")} ${span(left)} · ${word("unmute")}` : `🔊 ${word("mute")}`);
  sound.className = isHeard() && left <= 0 ? "" : "warn";
  at("notices").hidden = !("Notification" in window) || !isSecureContext || Notification.permission !== "default";
}

/** @param {import("./cases.js").Alert} alert */
function tell(alert) {
  if (!("Notification" in window) || Notification.permission !== "granted" || notices.size >= NOTICES_MAX) return;
  try {
    const notice = new Notification(`${word(alert.severity)}：${word(alert.kind)}`,
      {body: place(alert), tag: alert.alert_id, requireInteraction: true});
    notice.addEventListener("click", () => { window.focus(); at("news").click(); notice.close(); });
    notices.set(alert.alert_id, notice);
  } catch { /* some browsers only let workers do this */ }
}

/**
 * Called every second.
 * @param {import("./cases.js").Alert[]} untaken critical cases that nobody has taken
 * @param {import("./cases.js").Alert[]} arrived those that are new since the last call
 * @param {number} open how many cases are open
 */
export function sound(untaken, arrived, open) {
  const now = Date.now();
  arrived.forEach(tell);
  for (const [id, notice] of notices) {
    if (untaken.some(alert => alert.alert_id === id)) continue;
    notice.close();
    notices.delete(id);
  }
  // A mute is about what is known: a new case is heard once.
  const isDue = untaken.length > 0 && now >= mine.mutedUntilMs && now - calledMs >= CALL_EVERY_MS;
  if (isDue || arrived.length) call();
  const isOdd = Math.floor(now / 1000) % 2 === 1;
  document.title = untaken.length ? `${isOdd ? "🔴" : "⚠"} ${untaken.length} ${word("critical")} · hearth` : open ? `(${open}) hearth` : "hearth";
  drawSound();
}

export function startSound() {
  wake();
  at("sound").addEventListener("click", () => {
    if (isHeard()) mine.mutedUntilMs = mine.mutedUntilMs > Date.now() ? 0 : Date.now() + MUTE_MS;
    wake();
    drawSound();
  });
  at("notices").addEventListener("click", () => { Notification.requestPermission().then(drawSound, () => {}); });
}
