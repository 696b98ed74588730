/** A roster as a week: who has which time of day, and who is absent. */

import type { ReactNode } from "react";
import { Button } from "react-bootstrap";
import { useSearchParams } from "wouter";
import { nowUs } from "../../../api/live";
import { t } from "../../../i18n";
import { date } from "../../../ui/format";
import { Panel, Tag } from "../../../ui/layout";
import { Table, type Column } from "../../../ui/Table";
import { asArray, asObject, listed, type Json, type JsonObject } from "../editor/spec";
import { addDays, fromInput } from "../time";
import { DAYS } from "./words";

const ALL_DAY = { name: null, from: "00:00", until: "24:00" };

const has = (days: Json, day: number): boolean => asArray(days).length === 0 || asArray(days).includes(day);

/** The beginning and the end of a band that begins on this day. */
function period(band: JsonObject, day: string): [number, number] {
  const at = (onDay: string, time: Json): number => fromInput(`${onDay}T${String(time).padStart(5, "0")}`);
  const from = at(day, band.from);
  return [from, at(day, band.until) > from ? at(day, band.until) : at(addDays(day, 1), band.until)];
}

function Cell({ roster, band, day, weekday }: { roster: JsonObject; band: JsonObject; day: string; weekday: number }): ReactNode {
  if (!has(band.days, weekday)) return "—";
  const shifts = asArray(roster.shifts)
    .map(asObject)
    .filter((shift) => has(shift.days, weekday) && asArray(shift.people).length > 0);
  const isAllDay = (shift: JsonObject): boolean => asArray(shift.bands).length === 0;
  const own = shifts.filter((shift) => (band === ALL_DAY ? isAllDay(shift) : asArray(shift.bands).includes(band.name)));
  if (own.length === 0) {
    const isCovered = band === ALL_DAY ? shifts.length > 0 : shifts.some(isAllDay);
    return isCovered ? "—" : <Tag tone="warning">{t("未排班", "Nobody")}</Tag>;
  }
  const [from, until] = period(band, day);
  const us = (moment: Json): number => Date.parse(String(moment)) * 1000;
  const isAbsent = (person: Json): boolean =>
    asArray(roster.absences)
      .map(asObject)
      .some((it) => it.person === person && us(it.from) < until && us(it.until) > from);
  return own.map((shift, at) => {
    const substitutes = listed(asArray(shift.substitutes).filter((person) => !isAbsent(person)));
    return (
      <div key={at} className="admin-shift">
        {asArray(shift.people).map((person) => (
          <div key={String(person)}>
            {isAbsent(person) ? (
              <>
                <s>{String(person)}</s> {t("请假", "absent")}
              </>
            ) : (
              String(person)
            )}
          </div>
        ))}
        {asArray(shift.people).some(isAbsent) &&
          (substitutes ? (
            <div>
              {t("替班：", "Substitutes: ")}
              {substitutes}
            </div>
          ) : (
            <Tag tone="warning">{t("无人替班", "No substitute")}</Tag>
          ))}
      </div>
    );
  });
}

export function Week({ title, roster, bands }: { title: string; roster: JsonObject; bands: JsonObject[] }): ReactNode {
  const [search, setSearch] = useSearchParams();
  const today = date(nowUs());
  const within = fromInput(search.get("week") ?? "") ? (search.get("week") ?? "").slice(0, 10) : today;
  const monday = addDays(within, -((new Date(within).getUTCDay() + 6) % 7));
  const hasAllDay = bands.length === 0 || asArray(roster.shifts).some((shift) => asArray(asObject(shift).bands).length === 0);
  const days = DAYS.map(([, name], at): Column<JsonObject> => {
    const day = addDays(monday, at);
    const cell = (band: JsonObject): ReactNode => <Cell roster={roster} band={band} day={day} weekday={at + 1} />;
    return { title: `${name} ${day === today ? t("今天", "today") : day.slice(5)}`, cell };
  });
  const move = (by: number, label: string): ReactNode => (
    <Button size="sm" variant="secondary" onClick={() => setSearch({ week: addDays(monday, by) })}>
      {label}
    </Button>
  );
  const name = (band: JsonObject): ReactNode => (
    <>
      {String(band.name ?? t("全天", "All day"))}
      <div className="form-text m-0">
        {String(band.from)}–{String(band.until)}
      </div>
    </>
  );
  return (
    <Panel
      title={title}
      className="admin-week"
      actions={
        <>
          {move(-7, t("上一周", "Week before"))}
          {move(7, t("下一周", "Week after"))}
        </>
      }
    >
      <Table
        plain
        label={t("一周的排班", "The week's shifts")}
        rows={hasAllDay ? [ALL_DAY, ...bands] : bands}
        columns={[{ title: t("时段", "Time"), cell: name }, ...days]}
      />
    </Panel>
  );
}
