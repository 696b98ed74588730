/** What the people of a case are called. */

import type { UseQueryResult } from "@tanstack/react-query";
import type { Api } from "../../api/client";
import { useRpc } from "../../api/queries";
import { can } from "../../api/session";
import { t } from "../../i18n";
import { callees, type Callee } from "../people/CallList";
import { joined, nameText } from "../people/describe";
import { oldestFirst, sourceOf, type Case } from "./facts";
import { roleLabel } from "./phrases";

/** A key that an import has made says nothing to a reader. */
const MADE_KEY = /^(?:c-[0-9a-z]{8,}|[0-9a-f]{16,})$/;

/** An occupant by their name, and a contact by their role, which is numbered if several have it. */
export function shortName(alert: Case, person: string): string {
  const occupant = alert.occupants.find((each) => each.resident_key === person);
  if (occupant) return nameText(occupant);
  if (!MADE_KEY.test(person)) return roleLabel(person);
  const role = alert.told.find((each) => each.person === person)?.role;
  if (!role) return `${t("联系人", "contact")} …${person.slice(-4)}`;
  const alike = [...new Set(alert.told.filter((each) => each.role === role).map((each) => each.person))];
  return alike.length > 1 ? `${roleLabel(role)} ${alike.indexOf(person) + 1}` : roleLabel(role);
}

export function nameWithRole(alert: Case, person: string, role: string): string {
  const name = shortName(alert, person);
  return role && !name.startsWith(roleLabel(role)) ? `${name} (${roleLabel(role)})` : name;
}

/** The resident whom a case is about. Where no home is known, the case has its device's or source's key instead. */
function residentOf(alert: Case): string {
  const isPerson = alert.resident_key !== "" && !alert.devices.includes(alert.resident_key) && !sourceOf(alert);
  return isPerson ? alert.resident_key : (oldestFirst(alert)[0]?.resident_key ?? "");
}

/** Who can be called about a case. */
export function useCallees(alert: Case): { resident: string; portrait: UseQueryResult<Api["PersonPortrait"]>; people: Callee[] } {
  const resident = can("see_people") ? residentOf(alert) : "";
  const portrait = useRpc("People/GetPortrait", { resident_key: resident }, { enabled: resident !== "", staleTime: 60_000 });
  const people = portrait.data ? callees(portrait.data) : [];
  // Without a known wearer, it may be about anybody in a shared home.
  if (people[0] && !alert.is_personal && alert.occupants.length > 1) people[0].relation = t("住户", "occupant");
  for (const { person, role, level, is_barred } of alert.told) {
    const isListed = person === role || role === "fallback" || people.some((each) => each.key === person);
    const isRelative = level === 1 && role !== "volunteer" && portrait.data !== undefined;
    const detail = isRelative ? t("同住人的联系人", "a housemate's contact") : shortName(alert, person);
    if (!is_barred && !isListed) people.push({ key: person, relation: roleLabel(role), detail });
  }
  return { resident, portrait, people };
}

export function calleeName(alert: Case, people: Callee[], whom: string): string {
  const known = people.find((each) => each.key === whom);
  const name = known?.name || known?.telephone || shortName(alert, whom);
  return joined(known && !name.startsWith(known.relation) && known.relation, name);
}
