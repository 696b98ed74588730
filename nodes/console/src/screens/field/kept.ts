/** What the telephone keeps so that it can be read offline. It is removed on signing out, and is not used after a day. */

import { useQuery, type UseQueryResult } from "@tanstack/react-query";
import { ApiError } from "../../api/client";
import { queries } from "../../api/queries";
import { session } from "../../api/session";

/** Signing out removes every key that begins with this. */
const ALL = "hearth.kept.";
const KEPT_MS = 86_400_000;

interface Kept<T> {
  atMs: number;
  value: T;
}

const keyOf = (name: string): string => `${ALL}${session.me.name}/${name}`;

/** Text that is no JSON counts as absent. */
export function readJson<T>(key: string): T | undefined {
  try {
    return (JSON.parse(localStorage.getItem(key) ?? "") as T | null) ?? undefined;
  } catch {
    return undefined;
  }
}

const isFresh = (found?: Kept<unknown>): boolean => found !== undefined && Date.now() - found.atMs < KEPT_MS;

export function kept<T>(name: string): Kept<T> | undefined {
  const found = readJson<Kept<T>>(keyOf(name));
  return isFresh(found) ? found : undefined;
}

export function keep(name: string, value: unknown): void {
  try {
    localStorage.setItem(keyOf(name), JSON.stringify({ atMs: Date.now(), value }));
  } catch {
    // The storage is full. An older copy must not pass for this one.
    forget(name);
  }
}

export const forget = (name: string): void => localStorage.removeItem(keyOf(name));

/** Removes what is a day old or another account's, and those of one's own whose name `isUnwanted`. */
export function sweep(isUnwanted: (name: string) => boolean = () => false): void {
  const own = keyOf("");
  for (const key of Object.keys(localStorage).filter((each) => each.startsWith(ALL))) {
    if (!key.startsWith(own) || !isFresh(readJson(key)) || isUnwanted(key.slice(own.length))) localStorage.removeItem(key);
  }
}

export const queryKeyOf = (name: string): string[] => ["kept", name];

interface Options<T> {
  refetchInterval: number;
  /** The part of the data that may be kept, or undefined for none. */
  toKeep?: (value: T) => T | undefined;
}

/** A query that begins with the kept copy and its age, and keeps what it reads. `read` may return `before` for "unchanged". */
export function useKept<T>(
  name: string,
  read: (before?: T) => Promise<T>,
  { refetchInterval, toKeep = (all) => all }: Options<T>,
): UseQueryResult<T> {
  async function queryFn(): Promise<T> {
    const before = queries.getQueryData<T>(queryKeyOf(name));
    try {
      const value = await read(before);
      if (value === before) return value;
      if (toKeep(value) === undefined) forget(name);
      else keep(name, toKeep(value));
      return value;
    } catch (error) {
      if (error instanceof ApiError && !error.isTransient) forget(name);
      throw error;
    }
  }
  return useQuery({
    queryKey: queryKeyOf(name),
    queryFn,
    refetchInterval,
    retry: false,
    // However young the kept copy looks, only a read shows whether it is current.
    refetchOnMount: "always",
    initialData: () => kept<T>(name)?.value as T,
    initialDataUpdatedAt: () => kept<T>(name)?.atMs,
  });
}
