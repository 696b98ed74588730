/** Who is signed in. It is read once, before the first screen is drawn. */

import { endpoint, goToSignIn, json, post, request, rpc, type Api } from "./client";

export const session = {
  me: {} as Api["Myself"],
  /** False on a cluster without sign-in, and for a display whose proxy adds a token. */
  isSignedIn: false,
  /** The node shows only protected figures until somebody signs in again. */
  isExhibition: false,
  /** Rights add up only within a purpose. The node takes for each call the first purpose that allows it. */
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
  session.purposes = browser?.purposes.length ? browser.purposes : [{ ...me, name: "" }];
  me.free_sql = session.purposes.some((purpose) => purpose.free_sql);
}

/** Whether the account has any of these rights. This only decides what is offered: the node checks every call. */
export function can(...rights: string[]): boolean {
  return purposeFor(...rights) !== undefined;
}

export function purposeFor(...rights: string[]): Api["SessionPurpose"] | undefined {
  return session.purposes.find((purpose) => purpose.rights.some((right) => rights.includes(right)));
}

/** Runs one SQL statement, for the purpose that allows free SQL. */
export function sql(statement: string, signal?: AbortSignal): Promise<Api["SqlResult"]> {
  const purpose = session.purposes.find((each) => each.free_sql)?.name ?? "";
  return json(post("/v1/sql", { sql: statement }, signal, { "hearth-purpose": purpose }));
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
