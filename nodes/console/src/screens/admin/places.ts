/** Roles and rosters name a region by the significant digits of its code. */

import { useQuery } from "@tanstack/react-query";
import { rpc, type Api } from "../../api/client";
import { can, session } from "../../api/session";
import { t } from "../../i18n";
import { isRegion, placeName } from "../../ui/places";

/** The regions in which the account has this right: `all`, or scopes with commas. */
export const areaFor = (right: string): string => (can(right) ? session.me.area : "");

export const toScope = (code: string): string => code.replace(/^(\d{6}(?:\d{3})*?)(?:000)*$/, "$1");
export const toCode = (scope: string): string => scope && scope.padEnd(12, "0");

/** The names of these places and of all regions in them, by code. */
async function namesFrom(places: Api["Place"][], above = ""): Promise<[string, string][]> {
  const lists = places.filter(isRegion).map(async (place): Promise<[string, string][]> => {
    const { kind, code } = place;
    const parts = kind === "community" ? [] : (await rpc("People/ListPlaces", { kind, code })).places;
    return [[code, above + placeName(place)], ...(await namesFrom(parts, kind === "street" ? `${placeName(place)} ` : ""))];
  });
  return (await Promise.all(lists)).flat();
}

/** Gives the name of a region. It is the code until the names have arrived, and where no register has one. */
export function useRegionLabel(): (scope: string) => string {
  const { data } = useQuery({
    queryKey: ["region names"],
    queryFn: async () => new Map(await namesFrom((await rpc("People/ListPlaces", {})).places)),
    staleTime: "static",
    gcTime: 60_000,
  });
  return (scope) => (scope === "" || scope === "all" ? t("全区", "Whole district") : data?.get(toCode(scope)) || scope);
}
