/** What the overview adds at a city endpoint: its districts, including those that have not published. */

import type { Api } from "../../api/client";
import { queries } from "../../api/queries";
import { t } from "../../i18n";
import { contains, listParts, placeKindLabel, placeName } from "../../ui/places";

type Places = Api["ListPlacesResponse"];

export const MISSING = t("缺报", "missing");
const OUTLINE_FRESH_MS = 3_600_000;

/** The publications that the figures are from. A district's own figures have none. */
export const districtsOf = (answers?: Record<string, Api["Figures"]>): Api["DistrictFreshness"][] => answers?.elders?.districts ?? [];

function unlisted(code: string): Api["Place"] {
  const name = `${placeKindLabel("district")} ${code.replace(/(000){1,2}$/, "")}`;
  return { kind: "district", code, region: code, name, outline: "" };
}

export function districtName({ path, places }: Places, { district }: Api["DistrictFreshness"]): string {
  return placeName([...path, ...places].find((place) => place.code === district) ?? unlisted(district));
}

/** A district without an outline is drawn as its streets. */
async function outlined(district: Api["Place"]): Promise<Api["Place"]> {
  if (district.outline) return district;
  const queryFn = (): Promise<Places> => listParts(district.code, true);
  const { places } = await queries.fetchQuery({ queryKey: ["outlines", district.code], queryFn, staleTime: OUTLINE_FRESH_MS });
  const coordinates = places.flatMap(({ outline }) => (outline ? (JSON.parse(outline) as { coordinates: unknown[] }).coordinates : []));
  return coordinates.length ? { ...district, outline: JSON.stringify({ type: "MultiPolygon", coordinates }) } : district;
}

/** The city's own districts. The list of regions may have others too, and lacks those that have never published. */
export async function withDistricts(listed: Places, districts: Api["DistrictFreshness"][]): Promise<Places> {
  const own = listed.places.filter((place) => districts.some(({ district }) => contains(place, district)));
  const others = districts.filter(({ district }) => !own.some((place) => contains(place, district)));
  const places = [...(await Promise.all(own.map(outlined))), ...others.map(({ district }) => unlisted(district))];
  return { ...listed, places, is_empty: false };
}
