/** Who is signed in. It is read once, before the first screen is drawn. */

import { endpoint, goToSignIn, json, post, request, rpc, type Api } from "./client";

export const session = {
  me: {} as Api["Myself"],
  /** False on a cluster without sign-in, and for a display whose proxy adds a token. */
  isSignedIn: false,
  /** The node shows only protected figures until somebody signs in again. */
  isExhibition: false,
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
}

/** Whether the account has any of these rights. This only decides what is offered: the node checks every call. */
export function can(...rights: string[]): boolean {
  return session.me.rights.some((right) => right === "everything" || rights.includes(right));
}

const ACTOR = "hearth.actor";

/** The value for the `actor` and `author` fields of a write. Without sign-in it is the name typed into the top bar. */
export function actor(): string {
  return session.isSignedIn ? session.me.name : (localStorage.getItem(ACTOR) ?? "console");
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
function leave(to: string): void {
  sessionStorage.clear();
  for (const key of Object.keys(localStorage)) if (key.startsWith("hearth.kept.")) localStorage.removeItem(key);
  location.assign(endpoint.origin + to);
  if (!endpoint.origin) location.reload();
}

export async function signOut(): Promise<void> {
  await request("/sign-out", { method: "POST" });
  leave("/#/");
}

export async function startExhibition(): Promise<void> {
  await post("/sign-in/exhibition");
  leave("/#/overview");
}
