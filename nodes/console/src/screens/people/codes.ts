import { useRpc } from "../../api/queries";
import { t } from "../../i18n";

/** `terms` has the codes that belong to no column's list, such as illnesses and tags. */
const COLUMNS = [
  "resident.sex",
  "resident.living",
  "resident.marital",
  "resident.disab_type",
  "resident.disab_level",
  "household.type",
  "household.assist_class",
  "relation.kind",
  "device.kind",
  "device.health",
  "visit.tier",
  "visit.finding",
  "absence.reason",
  "assessment.level1_5",
  "service_record.kind",
  "subsidy.state",
  "v_timeline.kind",
  "terms",
] as const;

export type Word = (column: (typeof COLUMNS)[number], code: string | number) => string;

export const titleOf = (titled: { title: string; title_zh: string }): string => t(titled.title_zh || titled.title, titled.title);

/** The dictionary's word for a register's code. One that it does not know is shown as it is. */
export function useWord(): Word {
  const { data, isPending } = useRpc("Feeds/ListCodes", { columns: [...COLUMNS] }, { staleTime: Infinity });
  const find = (column: string, code: string) =>
    data?.columns.find((each) => each.column === column)?.codes.find((each) => each.code === code);
  return (column, code) => {
    const known = code === "" ? undefined : (find(column, String(code)) ?? find("terms", String(code)));
    return known ? titleOf(known) : isPending && code !== "" ? "…" : String(code);
  };
}
