/** Reads what the overview shows of a place. One query of the metrics serves its figures, its map and its ranking. */

import { ApiError, json, post, rpc, type Api } from "../../api/client";
import { queries } from "../../api/queries";
import { can, session } from "../../api/session";
import { language, t } from "../../i18n";
import { namedRows, numberOf, type Cell, type NamedRow } from "../../ui/figures";
import { contains, isRegion, isWholeCity, kindOf, listParts, ownRegions, placeName } from "../../ui/places";
import { districtsOf, MISSING, withDistricts } from "./city";
import { KEY_FIGURES, RESIDENTS, RESIDENTS_ALONE, type KeyFigure } from "./keyFigures";

const FRESH_MS = 60_000;

/** The answer that has each key figure, by its measure. */
export type Answers = Record<string, Api["Figures"]>;

export interface View {
  /** As in the address: empty at the top. */
  region: string;
  grid: string;
  parts: Api["ListPlacesResponse"];
  /** A grid has none. */
  answers?: Answers;
  /** For a community that shows no parts: its street, among whose communities it is shown. */
  around?: View;
}

/** An account that is limited to regions starts at the first. */
const orOwn = (region: string): string => region || (ownRegions()[0] ?? "");

/** An answer without rows, whose figures all read as unknown. */
function refused({ message }: ApiError): Api["Figures"] {
  const empty = { columns: [], rows: [], headings: [], facts: [], charts: [], districts: [], parameters: {} };
  return { ...empty, title: "", dialect: "", homes: [], protected: false, log_index: 0, left_out: 0, warnings: [message] };
}

/**
 * One measure above the caller's class has the whole answer rounded, so those who may see the others exactly ask twice.
 * So does a city, which refuses a measure above the class that a district publishes.
 */
async function ask(parameters: Record<string, string>, signal?: AbortSignal): Promise<Answers> {
  const isApart = (figure: KeyFigure): boolean => (session.me.is_city || session.me.class === "personal") && figure.isSensitive === true;
  const groups = [KEY_FIGURES.filter((figure) => !isApart(figure)), KEY_FIGURES.filter(isApart)].filter((group) => group.length);
  const answered = groups.map(async (group) => {
    const measures = group.map((figure) => figure.measure);
    const request = { parameters: { ...parameters, language, measures: measures.join() } };
    const answer = await json<Api["Figures"]>(post("/v1/rpc/Reports/Query", request, signal)).catch((error: unknown) => {
      if (session.me.is_city && group.every(isApart) && error instanceof ApiError && error.status === 403) return refused(error);
      throw error;
    });
    return measures.map((measure) => [measure, answer] as const);
  });
  return Object.fromEntries((await Promise.all(answered)).flat());
}

function loadFigures(region: string, level: string, signal?: AbortSignal): Promise<Answers> {
  return ask({ region, ...(level && { level, total: "true" }) }, signal);
}

async function loadView(region: string, grid: string): Promise<View> {
  if (grid) return { region, grid, parts: await rpc("People/ListPlaces", { kind: "grid", code: grid, outlines: true }) };
  if (isWholeCity(region)) {
    const [listed, answers] = await Promise.all([listParts("", true), loadFigures("", "district")]);
    return { region, grid, answers, parts: await withDistricts(listed, districtsOf(answers)) };
  }
  const code = orOwn(region);
  const level = { district: "street", street: "community" }[kindOf(code)] ?? "";
  // The figures are asked for at once, for the level that the parts nearly always have.
  const guess = new AbortController();
  setTimeout(() => guess.abort(), FRESH_MS);
  const guessed = loadFigures(code, level, guess.signal);
  guessed.catch(() => undefined);
  const found = await listParts(code, true);
  // A city's residents are in the districts' files.
  const listed = session.me.is_city ? { ...found, is_empty: false } : found;
  // A district of one street is shown by its communities, under its own name.
  const parts = code ? listed : { ...listed, path: listed.path.slice(0, 1) };
  if (parts.is_empty) return { region, grid, parts };
  const partsLevel = parts.places.find(isRegion)?.kind ?? level;
  if (partsLevel !== level) guess.abort();
  const view = { region, grid, parts, answers: await (partsLevel === level ? guessed : loadFigures(code, partsLevel)) };
  if (level || (can("see_people") && parts.places.length > 0)) return view;
  const street = parts.path.at(-2)?.code;
  return { ...view, parts: { ...parts, places: [] }, around: street ? await queries.fetchQuery(viewQuery(street)) : undefined };
}

export function viewQuery(region: string, grid = "") {
  return { queryKey: ["overview", region, grid], queryFn: () => loadView(region, grid), staleTime: FRESH_MS / 2 };
}

/** While the first import arrives, the view is read often. */
export function refreshEvery(view: View | undefined): number {
  const isWaiting = view?.parts.is_empty || totalOf(view?.answers?.elders)?.("elders_status").value === "missing";
  return isWaiting ? 3000 : FRESH_MS;
}

/** Twelve months. This is the slow query, so it is cancelled when the user moves on. */
export function trendQuery(region: string) {
  return {
    queryKey: ["overview trend", region],
    queryFn: ({ signal }: { signal: AbortSignal }) => ask({ region: orOwn(region), periods: "12", compare: "previous" }, signal),
    staleTime: 5 * FRESH_MS,
    refetchInterval: 5 * FRESH_MS,
  };
}

/** The row of the whole place. */
export function totalOf(figures: Api["Figures"] | undefined): NamedRow | undefined {
  return figures && namedRows(figures).find((row) => row("is_total").value !== false);
}

export interface Part {
  /** Absent for people whose place is not in the register. */
  place?: Api["Place"];
  name: string;
  cell: Cell;
  /** It is a district that has not published, so it cannot be opened. */
  isMissing?: boolean;
}

export const countOf = (place: Api["Place"], figure: KeyFigure): number | undefined =>
  figure.measure === RESIDENTS_ALONE.measure ? place.living_alone : place.residents;

/** The parts of a view with the figure that they are compared by, the largest first. */
export function rank(view: View, chosen: KeyFigure): { figure: KeyFigure; parts: Part[] } {
  const [{ places }, figures] = [view.parts, view.answers?.[chosen.measure]];
  const size = (part: Part): number => (part.place ? (numberOf(part.cell) ?? -1) : -2);
  const sorted = (parts: Part[]): Part[] => parts.sort((a, b) => size(b) - size(a));
  if (!figures || !places.some(isRegion)) {
    const figure = chosen.measure === RESIDENTS_ALONE.measure ? RESIDENTS_ALONE : RESIDENTS;
    return {
      figure,
      parts: sorted(places.map((place) => ({ place, name: placeName(place), cell: { value: countOf(place, figure) } }))),
    };
  }
  const rows = new Map(
    namedRows(figures)
      .filter((row) => !row("is_total").value)
      .map((row) => [row("region").value, row]),
  );
  // A place without a row has nobody, or too few to tell.
  const total = totalOf(figures)?.(chosen.measure) ?? {};
  const absent: Cell = total.value === undefined && !total.isHidden ? {} : figures.protected ? { isHidden: true } : { value: 0 };
  const parts = places.map((place): Part => {
    const within = districtsOf(view.answers).filter(({ district }) => contains(place, district));
    const isMissing = within.length > 0 && within.every(({ state }) => state === "missing");
    const found = rows.get(place.code)?.(chosen.measure) ?? absent;
    // A warning names a district that has not published one of the inputs, which then counts to zero.
    const isInDoubt = found.value === 0 && within.some(({ district }) => figures.warnings.join().includes(district));
    return { place, name: placeName(place), cell: isMissing ? { value: MISSING } : isInDoubt ? {} : found, isMissing };
  });
  for (const [code, row] of rows) {
    if (numberOf(row(chosen.measure)) && places.every((place) => place.code !== code)) {
      parts.push({ name: String(row("region_name").value ?? t("地区不详", "Place unknown")), cell: row(chosen.measure) });
    }
  }
  return { figure: chosen, parts: sorted(parts) };
}
