/**
 * A critical case is heard, and shown in the tab's title and on the desktop, until somebody takes it. This runs on the
 * stream's messages and outside the components, because browsers slow the timers and the drawing of a hidden page.
 */

import { cases, connection, nowUs } from "../../api/live";
import { t } from "../../i18n";
import { navigate } from "../../shell/location";
import { titlePrefix } from "../../shell/title";
import { Store } from "../../store";
import { casePath, isOpen, placeText, urgent, type Case } from "./facts";
import { kindLabel, severityLabel } from "./words";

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

function ring(): void {
  if (speaker?.state !== "running") return;
  [rungMs, hasNews] = [Date.now(), false];
  for (const [after, frequency] of TONES) {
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
    const title = `${severityLabel(alert.severity)} · ${kindLabel(alert.kind)}`;
    const shown = new Notification(title, { body: placeText(alert), tag: alert.alert_id, requireInteraction: true });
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
  hasNews = waiting.length > 0 && (hasNews || arrived.length > 0);
  const sinceMs = Date.now() - rungMs;
  const isDue = waiting.length > 0 && Date.now() >= mutedUntilMs.get() && sinceMs >= RING_EVERY_MS;
  if (isDue || (hasNews && sinceMs >= 1000)) ring();
  const mark = Math.floor(Date.now() / 1000) % 2 ? "🔴" : "⚠";
  const open = all.filter(isOpen).length;
  titlePrefix.set(waiting.length ? `${mark} ${waiting.length} ${t("危急", "critical")} · ` : open ? `(${open}) ` : "");
}

/** Returns the function that stops it. */
export function startSiren(): () => void {
  const gestures = new AbortController();
  for (const gesture of ["click", "keyup"]) addEventListener(gesture, enableSound, { signal: gestures.signal });
  enableSound();
  update();
  const timer = setInterval(update, 1000);
  const stops = [cases.subscribe(update), connection.subscribe(update), () => clearInterval(timer), () => gestures.abort()];
  return () => stops.forEach((stop) => stop());
}
