/** The tree of places: district, street, community, grid and building. */

import { rpc, type Api } from "../api/client";
import { session } from "../api/session";
import { labels, t } from "../i18n";

export const placeKindLabel = labels({
  province: t("省", "Province"),
  city: t("市", "City"),
  district: t("区县", "District"),
  street: t("街道", "Street"),
  community: t("社区", "Community"),
  grid: t("网格", "Grid"),
  building: t("楼栋", "Building"),
});

/** The kind of a region, given by its code or by the beginning of it. */
export function kindOf(region: string): string {
  const code = region.padEnd(12, "0");
  return code.endsWith("000000") ? "district" : code.endsWith("000") ? "street" : "community";
}

/** The regions to which the account is limited; none if it is not. */
export function ownRegions(): string[] {
  return session.me.area
    .split(",")
    .filter((prefix) => /^\d{6,}$/.test(prefix))
    .map((prefix) => prefix.padEnd(12, "0"));
}

/** The node takes one region a query, so such an account cannot ask about all of its regions at once. */
export const hasSeveralRegions = (): boolean => ownRegions().length > 1;

/** Of a place's name in both languages, such as `荷湖街道 (Lotus Lake Street)`, the reader's. */
export function inLanguage(name: string): string {
  const [, zh, en] = /^(\P{ASCII}.*) \(([A-Z][ -~]{3,})\)$/u.exec(name) ?? [];
  return zh && en ? t(zh, en) : name;
}

/** A name without the word for its kind, for a list or a map of places of one kind. */
export const shortName = (name: string): string => name.replace(/^(楼栋|Building) | (Street|Community)$/, "");

/** Grids and most buildings have only numbers. */
export function placeName({ kind, code, name, region }: Api["Place"]): string {
  if (name) return inLanguage(name);
  return `${placeKindLabel(kind)} ${code !== region && code.startsWith(region) ? code.slice(region.length) : code}`;
}

/** Whether a region, which is empty at the top, stands for all districts of a city. */
export const isWholeCity = (region: string): boolean => session.me.is_city && !region && ownRegions().length === 0;

/** Whether a region is this place or lies in it. */
export const contains = (place: Api["Place"], region: string): boolean => region.startsWith(place.region.replace(/(000)+$/, ""));

/** The parts of a region. Without one, they are the caller's highest places among which there is a choice. */
export async function listParts(region: string, outlines = false): Promise<Api["ListPlacesResponse"]> {
  if (region) return rpc("People/ListPlaces", { kind: kindOf(region), code: region.padEnd(12, "0"), outlines });
  for (let parts = await rpc("People/ListPlaces", { outlines }); ;) {
    const [only, ...others] = parts.places;
    if (!only || others.length > 0 || only.kind === "community" || isWholeCity("")) return parts;
    parts = await listParts(only.code, outlines);
  }
}

export const isRegion = (place: Api["Place"]): boolean => place.kind !== "grid" && place.kind !== "building";

export const partsQuery = (region: string) => ({
  queryKey: ["parts", region],
  queryFn: () => listParts(region),
  staleTime: 60_000,
});
