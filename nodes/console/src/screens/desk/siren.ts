/**
 * Danger is heard, and shown in the tab's title and on the desktop, until somebody takes the case. So is a desk that
 * cannot receive alarms. This runs on the stream's messages and outside the components, because browsers slow the timers
 * and the drawing of a hidden page.
 */

import { atSessionEnd, hasSessionEnded } from "../../api/client";
import { cases, connection, nowUs } from "../../api/live";
import { t } from "../../i18n";
import { navigate } from "../../shell/location";
import { isOnWatch } from "../../shell/screens";
import { titlePrefix } from "../../shell/title";
import { Store } from "../../store";
import { joined } from "../people/describe";
import { casePath, isAlarm, peopleText, placeText, urgent, type Case } from "./facts";
import { currentTrouble, TROUBLES, type Trouble } from "./watch";
import { gradeLabel, kindLabel } from "./words";

const RING_EVERY_MS = 3000;
const MUTE_MS = 300_000;
const NOTIFICATIONS_MAX = 5;
const STORED = "hearth.muted-until";
/** Two tones, twice: the start in seconds and the pitch. */
const TONES = [
  [0, 880],
  [0.22, 660],
  [0.5, 880],
  [0.72, 660],
] as const;

/** Browsers play no sound before the first press on a page. */
export const isAudible = new Store(false);
export const mutedUntilMs = new Store(Number(sessionStorage.getItem(STORED)));

let speaker: AudioContext | undefined;
let rungMs = 0;
let hasNews = false;
let isStarted = false;
let announced: Trouble | undefined;
let known: Set<string> | undefined;
const notifications = new Map<string, Notification>();

export function setMuted(isMuted: boolean): void {
  mutedUntilMs.set(isMuted ? Date.now() + MUTE_MS : 0);
  sessionStorage.setItem(STORED, String(mutedUntilMs.get()));
}

export function enableSound(): void {
  try {
    speaker ??= new AudioContext();
    speaker.onstatechange = () => isAudible.set(speaker?.state === "running");
    if (speaker.state === "running") isAudible.set(true);
    else speaker.resume().catch(() => undefined);
  } catch {
    // The machine has no sound, and the bar goes on saying that it is off.
  }
}

/** Trouble with the desk itself sounds an octave lower than a case. */
function ring(isCase: boolean): void {
  if (speaker?.state !== "running") return;
  [rungMs, hasNews] = [Date.now(), false];
  for (const [after, pitch] of TONES) {
    const frequency = isCase ? pitch : pitch / 2;
    const [tone, volume] = [new OscillatorNode(speaker, { type: "square", frequency }), speaker.createGain()];
    const start = speaker.currentTime + after;
    volume.gain.setValueAtTime(0.0001, start).exponentialRampToValueAtTime(0.25, start + 0.02);
    volume.gain.exponentialRampToValueAtTime(0.0001, start + 0.2);
    tone.connect(volume).connect(speaker.destination);
    tone.start(start);
    tone.stop(start + 0.21);
  }
}

/** Undefined where the browser has no notifications, as on plain HTTP. */
export function notificationPermission(): NotificationPermission | undefined {
  return isSecureContext && "Notification" in window ? Notification.permission : undefined;
}

function notify(alert: Case): void {
  if (notificationPermission() !== "granted" || notifications.size >= NOTIFICATIONS_MAX || document.querySelector(".wall")) return;
  try {
    const title = `${gradeLabel(alert)} · ${kindLabel(alert.kind)}`;
    const body = joined(peopleText(alert), placeText(alert));
    const shown = new Notification(title, { body, tag: alert.alert_id, requireInteraction: true });
    shown.onclick = () => {
      focus();
      navigate(casePath(alert.alert_id));
      shown.close();
    };
    notifications.set(alert.alert_id, shown);
  } catch {
    // Some browsers let only workers show notifications.
  }
}

function update(): void {
  const all = [...(cases.get()?.values() ?? [])];
  const waiting = urgent(all, nowUs());
  const arrived = waiting.filter((alert) => known?.has(alert.alert_id) === false);
  known = cases.get() && new Set(waiting.map((alert) => alert.alert_id));
  for (const [id, shown] of notifications) {
    if (known?.has(id)) continue;
    shown.close();
    notifications.delete(id);
  }
  arrived.forEach(notify);
  // A mute covers the cases that are known, so a new one is heard once. A burst of new ones rings once a second.
  const trouble = currentTrouble();
  const isNew = arrived.length > 0 || (trouble !== undefined && trouble !== announced);
  announced = trouble;
  hasNews = (waiting.length > 0 || trouble !== undefined) && (hasNews || isNew);
  const sinceMs = Date.now() - rungMs;
  const isRinging = waiting.length > 0 || trouble === "ended" || trouble === "offline";
  const isDue = isRinging && Date.now() >= mutedUntilMs.get() && sinceMs >= RING_EVERY_MS;
  if (isDue || (hasNews && sinceMs >= 1000)) ring(waiting.length > 0);
  const mark = isRinging && Math.floor(Date.now() / 1000) % 2 ? "🔴" : "⚠";
  const news = joined(trouble && TROUBLES[trouble], waiting.length > 0 && `${waiting.length} ${t("险情", "urgent")}`);
  const open = all.filter(isAlarm).length;
  titlePrefix.set(news ? `${mark} ${news} · ` : open ? `(${open}) ` : "");
}

/** It runs as long as the page does, also after the session has ended. */
export function startSiren(): void {
  if (isStarted) return;
  isStarted = true;
  atSessionEnd.shouldStay = isOnWatch;
  for (const gesture of ["click", "keyup"]) addEventListener(gesture, enableSound);
  enableSound();
  update();
  setInterval(update, 1000);
  for (const store of [cases, connection, hasSessionEnded]) store.subscribe(update);
}
