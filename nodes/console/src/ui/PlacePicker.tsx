import { useQueries, useQuery } from "@tanstack/react-query";
import { type ReactNode } from "react";
import { t } from "../i18n";
import { Problem } from "./Loaded";
import { isRegion, kindOf, partsQuery, placeKindLabel, placeName } from "./places";
import { useId } from "./id";

interface Props {
  label: string;
  /** A region's code. Empty stands for all of the account's regions. */
  value: string;
  onChange: (code: string) => void;
  /** The smallest kind of place that may be chosen. */
  downTo?: "street" | "community";
  /** Does not offer all of the account's regions together. */
  needsOne?: boolean;
}

/** Chooses a region in one list for each level. The list of a street's communities appears when the street is chosen. */
export function PlacePicker({ label, value, onChange, downTo = "community", needsOne }: Props): ReactNode {
  const id = useId();
  const top = useQuery(partsQuery(""));
  const chosen = useQuery({ ...partsQuery(value), enabled: /^\d+$/.test(value), placeholderData: (before) => before });
  const path = value ? (chosen.data?.path ?? []).slice(top.data?.path.length ?? 0).map((place) => place.code) : [];
  const parents = ["", ...path.filter((code) => ![downTo, "community"].includes(kindOf(code)))];
  const lists = useQueries({ queries: parents.map(partsQuery) });
  if (top.error) return <Problem error={top.error} retry={top.refetch} />;
  return parents.map((parent, depth) => {
    const places = lists[depth]?.data?.places.filter(isRegion) ?? [];
    const isWhole = value === parent || top.data?.path.some((place) => place.code === value);
    const selected = isWhole ? parent : places.some((place) => place.code === value) ? value : (path[depth] ?? value);
    if (depth > 0 && !places[0]) return null;
    return (
      <div key={parent} className="field">
        <label htmlFor={`${id}-${depth}`} className="form-label">
          {depth ? placeKindLabel(places[0]?.kind ?? "") : label}
        </label>
        <select
          id={`${id}-${depth}`}
          className="form-select"
          value={selected}
          onChange={(event) => onChange(event.currentTarget.value)}
        >
          {(depth > 0 || !needsOne) && <option value={parent}>{t("全部", "All")}</option>}
          {!isWhole && places.every((place) => place.code !== selected) && <option value={selected}>{selected}</option>}
          {places.map((place) => (
            <option key={place.code} value={place.code}>
              {placeName(place)}
            </option>
          ))}
        </select>
      </div>
    );
  });
}
