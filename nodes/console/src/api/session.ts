/** Who is signed in. It is read before the first screen is drawn. */

import { labels } from "../i18n";
import { Store } from "../store";
import { atSessionEnd, endpoint, goToSignIn, json, post, purposes, request, rpc, type Api } from "./client";
import { queries } from "./queries";

const PURPOSE = "hearth.purpose";

export const session = {
  me: {} as Api["Myself"],
  /** False on a cluster without sign-in, and for a display whose proxy adds a token. */
  isSignedIn: false,
  /** The node shows only protected figures until somebody signs in again. */
  isExhibition: false,
  /** Rights add up only within a purpose. `me` is the account as the chosen one. */
  purposes: [] as Api["SessionPurpose"][],
};

export async function loadSession(): Promise<void> {
  const [me, browser] = await Promise.all([
    rpc("Access/GetMyself", {}),
    fetch("/sign-in/session", { cache: "no-store" }).then(
      (response): Promise<Api["Session"] | null> | null => (response.ok ? response.json() : null),
    ),
  ]);
  const isUnknown = me.kind === "anybody" && me.rights.length === 0;
  if (isUnknown || browser?.required_page) {
    goToSignIn(browser?.required_page);
    return new Promise(() => undefined);
  }
  Object.assign(session, { me, isSignedIn: Boolean(browser?.name), isExhibition: Boolean(browser?.exhibition) });
  session.purposes = browser?.purposes ?? [];
  const kept = session.purposes.find((purpose) => purpose.name === sessionStorage.getItem(PURPOSE));
  if (session.purposes.length > 1) await choosePurpose(kept?.name ?? me.purpose);
}

/** A city has no residents, alarms or payments of its own, so the screens of these rights would be empty there. */
const DISTRICT_RIGHTS = [
  ...["see_people", "see_cases", "work_on_cases", "set_duty", "send_rows", "run_feeds"],
  ...["take_claims", "decide_subsidies", "pay", "set_policies"],
];

/** Whether a right has a use in this cluster. */
export const appliesHere = (right: string): boolean => !session.me.is_city || !DISTRICT_RIGHTS.includes(right);

const hasAny = (held: string[], rights: string[]): boolean => held.some((right) => rights.includes(right) && appliesHere(right));

/** Whether the chosen purpose has any of these rights. This only decides what is offered: the node checks every call. */
export function can(...rights: string[]): boolean {
  return hasAny(session.me.rights, rights);
}

/** Technicians have the right to work on cases, but record no visits, absences or corrections. */
export const doesCasework = (): boolean => can("work_on_cases") && !session.me.is_technician;

/** A purpose of the account that has any of these rights. */
export function purposeFor(...rights: string[]): string | undefined {
  if (can(...rights)) return session.me.purpose;
  return session.purposes.find((purpose) => hasAny(purpose.rights, rights))?.name;
}

/** Changes when another purpose has been chosen. */
export const chosenPurpose = new Store("");

/** Goes on with the roles of this purpose. What was read with others is dropped. */
export async function choosePurpose(name: string): Promise<void> {
  const headers = { "content-type": "application/json", "hearth-purpose": name };
  session.me = await json(request("/v1/rpc/Access/GetMyself", { method: "POST", headers, body: "{}" }));
  purposes.chosen = session.me.purpose;
  purposes.cases = purposeFor("work_on_cases") ?? purposeFor("see_cases") ?? "";
  sessionStorage.setItem(PURPOSE, name);
  queries.clear();
  chosenPurpose.set(name);
}

/** What a colleague is called, by the name of their account. */
export const staffName = (account: string): string => labels(session.me.colleagues ?? {})(account);

const ACTOR = "hearth.actor";

export const typedActor = (): string => localStorage.getItem(ACTOR) ?? "";

/** The value for the `actor` and `author` fields of a write. Without sign-in it is the name typed into the top bar. */
export function actor(): string {
  return session.isSignedIn ? session.me.name : typedActor() || "console";
}

export function setActor(name: string): void {
  if (name.trim()) localStorage.setItem(ACTOR, name.trim());
  else localStorage.removeItem(ACTOR);
}

/** The other members, with the credential that they accept for this session. */
export function loadStandby(): Promise<Api["Standby"]> {
  return json(post("/sign-in/standby"));
}

/** The next person at this desk inherits no drafts or lists. Records that are not sent yet stay. */
function clearDesk(): void {
  sessionStorage.clear();
  for (const key of Object.keys(localStorage)) if (key.startsWith("hearth.kept.")) localStorage.removeItem(key);
}

/** Clears again as the page goes: until then a late answer may be stored, or a 401 may leave the page before this does. */
async function leave(ending: Promise<unknown>, to: string): Promise<void> {
  addEventListener("pagehide", clearDesk);
  const { shouldStay } = atSessionEnd;
  atSessionEnd.shouldStay = () => false;
  await ending.catch((error: unknown) => {
    atSessionEnd.shouldStay = shouldStay;
    throw error;
  });
  clearDesk();
  location.assign(endpoint.origin + to);
  if (!endpoint.origin) location.reload();
}

export const signOut = (): Promise<void> => leave(request("/sign-out", { method: "POST" }), "/#/");

export const startExhibition = (): Promise<void> => leave(post("/sign-in/exhibition"), "/#/overview");
