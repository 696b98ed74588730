/** The day's list, reduced to what is needed at the door. */

import { useQuery } from "@tanstack/react-query";
import { rpc, type Api } from "../../api/client";
import { actor, session } from "../../api/session";
import { language, t } from "../../i18n";
import { Store } from "../../store";
import { ownRegions } from "../../ui/places";
import { addressText, ageText, floorText, joined, nameText } from "../people/describe";
import { whoText, whyText } from "../tasks/words";
import { tierLabel } from "./words";
import { forget, kept, readJson, useKept } from "./kept";

const TASKS_MAX = 200;
const REFRESH_MS = 2 * 60_000;

export interface Resident {
  key: string;
  /** Masked. */
  name: string;
  age?: number;
  address: string;
}

export type Stop = Pick<Api["Task"], "task_id" | "title" | "title_zh" | "due" | "action" | "tier" | "is_due_visit"> & {
  who: string;
  resident?: Resident;
  /** It may be about health, so the telephone does not keep it. */
  why?: string;
};

export interface Day extends Pick<Api["ListTasksResponse"], "day" | "open" | "overdue" | "closed_today" | "warnings"> {
  stops: Stop[];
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

const nameOf = ({ region, grid_id }: Beat): string => `tasks/${region}/${grid_id}`;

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

function stopOf(task: Api["Task"]): Stop {
  const { task_id, title, title_zh, due, action, tier, is_due_visit, person, last_seen } = task;
  const routine = joined(tierLabel(tier), last_seen ? t(`上次 ${last_seen}`, `last ${last_seen}`) : t("从未走访", "never visited"));
  const why = is_due_visit && tier ? routine : whyText(task);
  return { task_id, title, title_zh, due, action, tier, is_due_visit, why, who: whoText(task), resident: person && residentOf(person) };
}

export function useDay(of: Beat) {
  async function read(): Promise<Day> {
    const list = await rpc("Tasks/List", { region: of.region, grid_id: of.grid_id, actor: actor(), limit: TASKS_MAX });
    const { day, open, overdue, closed_today } = list;
    return { day, open, overdue, closed_today, stops: list.tasks.map(stopOf), warnings: language === "zh" ? list.warnings_zh : list.warnings };
  }
  const toKeep = (day: Day): Day => ({ ...day, stops: day.stops.map((stop) => ({ ...stop, why: undefined })) });
  return useKept(nameOf(of), read, { refetchInterval: REFRESH_MS, toKeep });
}

const keptStops = (): Stop[] => kept<Day>(nameOf(beat().get()))?.value.stops ?? [];

/** A task of the day's list, as the telephone has kept it. */
export const keptStop = (id: string): Stop | undefined => keptStops().find((stop) => stop.task_id === id);

/** Whom a form is about: from the day's list, or else from the node. Offline, somebody else is known only by their key. */
export function useResident(key: string): Resident & { tier?: string; tasks: Stop[]; isUnknown: boolean } {
  const tasks = keptStops().filter((stop) => stop.resident?.key === key && stop.action === "visit");
  const listed = tasks[0]?.resident;
  const { data } = useQuery({
    queryKey: ["field resident", key],
    queryFn: () => rpc("People/Find", { words: key }),
    enabled: !listed,
  });
  const found = data?.people.find((person) => person.resident_key === key);
  const resident = listed ?? (found && residentOf(found));
  return { key, name: key, address: "", ...resident, tasks, tier: tasks[0]?.tier, isUnknown: !resident && data !== undefined };
}

export const headline = ({ name, age }: Pick<Resident, "name" | "age">): string => joined(name, ageText(age));
