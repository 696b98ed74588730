/** The day's list, reduced to what is needed at the door. */

import { useQuery } from "@tanstack/react-query";
import { rpc, type Api } from "../../api/client";
import { session } from "../../api/session";
import { language } from "../../i18n";
import { Store } from "../../store";
import { ownRegions } from "../../ui/places";
import { addressText, ageText, floorText, joined, nameText } from "../people/describe";
import { forget, kept, readJson, useKept } from "./kept";

const VISITS_MAX = 500;
const REFRESH_MS = 5 * 60_000;

export interface Resident {
  key: string;
  /** Masked. */
  name: string;
  age?: number;
  address: string;
}

export type Stop = Resident & Pick<Api["DueVisit"], "tier" | "days_over" | "last_seen"> & { tasks?: Api["TaskTitle"][] };

export interface Day {
  day: string;
  stops: Stop[];
  leftOut: number;
  warnings: string[];
}

/** The part of the account's regions that the list is for. */
export interface Beat {
  region: string;
  grid_id: string;
  title: string;
}

/** An account with one region has nothing to choose. */
export function chosenOrOnly(region: string): string {
  const [only = "", ...others] = ownRegions();
  return region || (others.length === 0 ? only : "");
}

const beatKey = (): string => `hearth.beat.${session.me.name}`;
let beatStore: Store<Beat> | undefined;

/** It is read on first use, because this module may be loaded before the session is. */
export const beat = (): Store<Beat> => (beatStore ??= new Store(readJson<Beat>(beatKey()) ?? { region: "", grid_id: "", title: "" }));

const nameOf = ({ region, grid_id }: Beat): string => `visits/${region}/${grid_id}`;

export function setBeat(chosen: Beat): void {
  if (nameOf(chosen) !== nameOf(beat().get())) forget(nameOf(beat().get()));
  localStorage.setItem(beatKey(), JSON.stringify(chosen));
  beat().set(chosen);
}

function residentOf({ resident_key: key, name, age, home }: Api["Person"]): Resident {
  return {
    key,
    name: nameText({ name, resident_key: key }),
    age,
    address: joined(addressText(home && { ...home, street: "" }), floorText(home)),
  };
}

export function useDay(of: Beat) {
  async function read(): Promise<Day> {
    const list = await rpc("FieldWork/ListVisits", { region: of.region, grid_id: of.grid_id, limit: VISITS_MAX });
    const stops = list.visits.flatMap(({ person, tier, days_over, last_seen, tasks }) =>
      person ? { ...residentOf(person), tier, days_over, last_seen, tasks } : [],
    );
    return { day: list.day, stops, leftOut: list.left_out, warnings: language === "zh" ? list.warnings_zh : list.warnings };
  }
  return useKept(nameOf(of), read, { refetchInterval: REFRESH_MS });
}

/** Whom a form is about: from the day's list, or else from the node. Offline, somebody else is known only by their key. */
export function useResident(key: string): Resident & Partial<Stop> & { isUnknown: boolean } {
  const listed = kept<Day>(nameOf(beat().get()))?.value.stops.find((stop) => stop.key === key);
  const { data } = useQuery({
    queryKey: ["field resident", key],
    queryFn: () => rpc("People/Find", { words: key }),
    enabled: !listed,
  });
  const found = data?.people.find((person) => person.resident_key === key);
  const resident = listed ?? (found && residentOf(found));
  return { key, name: key, address: "", ...resident, isUnknown: !resident && data !== undefined };
}

export const headline = ({ name, age }: Pick<Resident, "name" | "age">): string => joined(name, ageText(age));
