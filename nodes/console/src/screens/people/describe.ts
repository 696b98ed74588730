/** People and their homes in words. */

import type { Api } from "../../api/client";
import { t } from "../../i18n";
import { inLanguage } from "../../ui/places";

/** The parts that are known, in one line. */
export function joined(...parts: (string | false | undefined)[]): string {
  return parts.filter(Boolean).join(" · ");
}

export const personPath = (key: string): string => `/people/${encodeURIComponent(key)}`;

/** The masked name, or the key where there is none. */
export const nameText = (person: { name: string; resident_key: string }): string => inLanguage(person.name) || person.resident_key;

export const ageText = (age?: number): string => (age === undefined ? "" : t(`${age}岁`, `${age} years`));

/** Street, community and door. Without an address register, the door is the building's key with unit and room. */
export function addressText(home?: Api["PersonHome"], address = home?.address ?? ""): string {
  const { street = "", community = "", building_id: building, unit, room } = home ?? {};
  const door = joined(
    building && t(`楼栋 ${building}`, `Building ${building}`),
    [unit && t(`${unit}单元`, `unit ${unit}`), room && t(`${room}室`, `room ${room}`)].filter(Boolean).join(t("", ", ")),
  );
  return joined(...[street, community].map(inLanguage).filter((name) => !address.includes(name)), address || door);
}

/** What a helper needs to know to get up there. */
export function floorText(home?: Api["PersonHome"]): string {
  const { floor, lift } = home ?? {};
  return joined(
    floor !== undefined && t(`${floor}层`, `Floor ${floor}`),
    lift !== undefined && (lift ? t("有电梯", "lift") : t("无电梯", "no lift")),
  );
}
