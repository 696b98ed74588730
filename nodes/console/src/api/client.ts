/** The public HTTP API. Its types are generated from the node's OpenAPI description. */

import { language, t } from "../i18n";
import { navigate } from "../shell/location";
import { Store } from "../store";
import type { components, paths } from "./schema";

/** The messages of the API, such as `Api["Alert"]`. */
export type Api = components["schemas"];

/** A call such as `Alerts/List`. */
export type Call = { [P in keyof paths]: P extends `/v1/rpc/${infer C}` ? C : never }[keyof paths];

type Operation<C extends Call> = paths[`/v1/rpc/${C}`]["post"];
type Content<T> = T extends { content: infer Types } ? Types[keyof Types] : never;
type Optional<T> = T extends (infer Item)[]
  ? Optional<Item>[]
  : T extends object
    ? string extends keyof T
      ? T
      : { [K in keyof T]?: Optional<T[K]> }
    : T;

/** Every field of a request may be left out. */
export type Input<C extends Call> = Optional<Content<Operation<C>["requestBody"]>>;
export type Output<C extends Call> = Content<Operation<C>["responses"][200]>;

/** A refusal by the node, in its words. The status is 0 if no node answered. */
export class ApiError extends Error {
  constructor(
    readonly status: number,
    message: string,
    readonly body?: Api["Error"],
  ) {
    super(message);
  }

  /** Whether the same request may succeed later. A write may then have been applied or not. */
  get isTransient(): boolean {
    return [0, 429, 502, 503, 504].includes(this.status);
  }
}

/** Where requests go. The origin is empty for the node that served the page, which knows the session by its cookie. */
export const endpoint = { origin: "", token: "" };

/** For an account with several purposes: the one that is chosen, and the one for alarms and field work, which go on. */
export const purposes = { chosen: "", cases: "" };
const ABOUT_CASES = /^\/v1\/(live|rpc\/(Alerts|FieldWork)\/)/;

const TIMEOUT_MS = 60_000;
const unreachable = (): ApiError => new ApiError(0, t("服务器没有响应。", "The server did not answer."));

/** Fetches a route. Throws an `ApiError` unless the status is a success. */
export async function request(path: string, init: RequestInit = {}): Promise<Response> {
  const headers = new Headers(init.headers);
  headers.set("hearth-language", language);
  if (endpoint.origin && endpoint.token) headers.set("authorization", `Bearer ${endpoint.token}`);
  const purpose = (ABOUT_CASES.test(path) && purposes.cases) || purposes.chosen;
  if (purpose && !headers.has("hearth-purpose")) headers.set("hearth-purpose", purpose);
  const signal = init.signal ?? AbortSignal.timeout(TIMEOUT_MS);
  const response = await fetch(endpoint.origin + path, { ...init, headers, signal, cache: "no-store" }).catch(() => {
    throw unreachable();
  });
  if (response.ok) return response;
  if (response.status === 401 && !endpoint.origin) endSession();
  const text = await response.text().catch(() => "");
  const body = errorBody(text);
  throw new ApiError(response.status, (body ? body.error : text.slice(0, 300)) || `HTTP ${response.status}`, body);
}

function errorBody(text: string): Api["Error"] | undefined {
  try {
    return JSON.parse(text) as Api["Error"];
  } catch {
    return undefined;
  }
}

const RETURN_TO = "hearth.return-to";

export function goToSignIn(page = "/sign-in"): void {
  sessionStorage.setItem(RETURN_TO, location.hash);
  location.assign(endpoint.origin + page);
}

export const hasSessionEnded = new Store(false);

/** The sign-in page has no sound, so a page that rings stays until somebody comes. */
export const atSessionEnd = { shouldStay: (): boolean => false };

export function endSession(): void {
  if (atSessionEnd.shouldStay()) hasSessionEnded.set(true);
  else goToSignIn("/sign-in?ended");
}

/** Goes back to the screen that was open when the session ended. */
export function restoreLocation(): void {
  const hash = sessionStorage.getItem(RETURN_TO);
  sessionStorage.removeItem(RETURN_TO);
  if (hash && !location.hash) navigate(hash.slice(1), { replace: true });
}

export function post(path: string, body: unknown = {}, signal?: AbortSignal): Promise<Response> {
  const headers = { "content-type": "application/json" };
  return request(path, { method: "POST", headers, body: JSON.stringify(body), signal });
}

export async function json<T>(pending: Promise<Response>): Promise<T> {
  const response = await pending;
  return response.json().catch(() => {
    throw unreachable();
  });
}

export function rpc<C extends Call>(call: C, input: Input<C>): Promise<Output<C>> {
  return json(post(`/v1/rpc/${call}`, input));
}

/** A call that returns a file. */
export async function rpcFile<C extends Call>(call: C, input: Input<C>): Promise<{ blob: Blob; leftOut: number }> {
  const response = await post(`/v1/rpc/${call}`, input, AbortSignal.timeout(10 * TIMEOUT_MS));
  return { blob: await response.blob(), leftOut: Number(response.headers.get("hearth-left-out")) };
}

/**
 * A call that streams. Give an array for one that takes a stream of messages. It has no time limit, and throws if the
 * stream fails or is cut off.
 */
export async function* rpcStream<C extends Call>(
  call: C,
  input: Input<C> | Input<C>[],
  signal: AbortSignal = new AbortController().signal,
): AsyncGenerator<Output<C>> {
  const path = `/v1/rpc/${call}`;
  const response = Array.isArray(input)
    ? await request(path, {
        method: "POST",
        headers: { "content-type": "application/x-ndjson" },
        body: new Blob(input.map((message) => `${JSON.stringify(message)}\n`)),
        signal,
      })
    : await post(path, input, signal);
  for await (const line of lines(response)) {
    const message = JSON.parse(line) as Output<C> & Partial<Api["StreamError"]>;
    const failure = message.stream_error;
    if (failure) throw new ApiError(failure.status, failure.error, failure);
    yield message;
  }
}

/** The lines of a response as they arrive. */
export async function* lines(response: Response): AsyncGenerator<string> {
  if (!response.body) return;
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  try {
    for (;;) {
      const { done, value } = await reader.read().catch(() => {
        throw unreachable();
      });
      if (done) return;
      const complete = (rest + value).split("\n");
      rest = complete.pop() ?? "";
      yield* complete;
    }
  } finally {
    reader.cancel().catch(() => undefined);
  }
}

/** Runs one SQL statement with the caller's rights. */
export function sql(statement: string, signal?: AbortSignal): Promise<Api["SqlResult"]> {
  return json(post("/v1/sql", { sql: statement }, signal));
}

/** An id that makes a write idempotent. `crypto.randomUUID` is missing on plain HTTP. */
export function newId(): string {
  return Array.from(crypto.getRandomValues(new Uint8Array(12)), (byte) => byte.toString(16).padStart(2, "0")).join("");
}
