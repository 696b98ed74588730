import { useSearchParams } from "wouter";
import type { Api } from "../../api/client";
import { can } from "../../api/session";
import { keyFigure, type KeyFigure } from "./keyFigures";

type Changes = Partial<Record<"region" | "grid" | "building" | "figure" | "wall", string>>;

export interface Address {
  region: string;
  grid: string;
  building: string;
  figure: KeyFigure;
  isWall: boolean;
  /** This address with some parts replaced. An empty text removes one. */
  to: (changes: Changes) => string;
}

export function useAddress(): Address {
  const [search] = useSearchParams();
  const belowCommunity = (name: string): string => (can("see_people") ? (search.get(name) ?? "") : "");
  return {
    region: search.get("region") ?? "",
    grid: belowCommunity("grid"),
    building: belowCommunity("building"),
    figure: keyFigure(search.get("figure")),
    isWall: search.get("wall") === "1",
    to(changes) {
      const kept = Object.entries({ ...Object.fromEntries(search), ...changes }).filter(([, value]) => value);
      return kept.length ? `/overview?${new URLSearchParams(kept)}` : "/overview";
    },
  };
}

/** The changes that open a place, or the top. A building is opened within the view that lists it. */
export function opening(place?: Api["Place"]): Changes {
  if (place?.kind === "building") return { building: place.code };
  return { region: place?.region ?? "", grid: place?.kind === "grid" ? place.code : "", building: "" };
}
