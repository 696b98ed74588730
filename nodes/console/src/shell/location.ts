/** The address of a screen, with its query, is the URL's fragment. Names that are searched for thus reach no log. */

import { Store, useStore } from "../store";

const read = (): string => location.hash.slice(1) || "/";
const fragment = new Store(read());
addEventListener("hashchange", () => fragment.set(read()));

export function navigate(to: string, options?: { replace?: boolean }): void {
  history[options?.replace ? "replaceState" : "pushState"](null, "", `#${to}`);
  fragment.set(read());
}

export function useHashPath(): [string, typeof navigate] {
  return [useStore(fragment).replace(/\?.*/s, ""), navigate];
}

export function useHashSearch(): string {
  return useStore(fragment).replace(/^[^?]*\??/, "");
}
