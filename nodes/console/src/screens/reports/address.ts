import { useLocation, useSearchParams } from "wouter";
import { Store } from "../../store";
import type { Draft } from "../../ui/forms";
import { hasSeveralRegions, ownRegions } from "../../ui/places";

export type Values = Record<string, string>;

/** An empty value stands for the default, so it is left out. */
export const given = (values: Values): Values => Object.fromEntries(Object.entries(values).filter(([, value]) => value));

export function addressOf(path: string, values: Values): string {
  const search = String(new URLSearchParams(given(values)));
  return search ? `${path}?${search}` : path;
}

export const reportAddress = (id: string, parameters: Values = {}): string =>
  addressOf(`/reports/${encodeURIComponent(id)}`, parameters);

/** The address's query as the draft of fields that take effect at once. */
export function useFilters(options?: { replace: boolean }): Draft & { change: (changes: Values) => void } {
  const [path, navigate] = useLocation();
  const values = Object.fromEntries(useSearchParams()[0]);
  const change = (changes: Values): void => navigate(addressOf(path, { ...values, ...changes }), options);
  return { values, change, set: (name, value) => change({ [name]: value }), reset: () => navigate(path, options) };
}

/** An account with several regions gets its first unless it names another. */
export function withRegion(parameters: Values): Values {
  return hasSeveralRegions() && !parameters.region ? { ...parameters, region: ownRegions()[0] ?? "" } : parameters;
}

export const FALSE_CASES = "/reports/tools/false-cases";

/** The site plan that was open last, to which its tab leads back. */
export const lastSitePlan = new Store("/reports/tools/sites");
