/** Describes the form for a JSON document. A form changes only what its description names, so unknown parts survive. */

import type { ReactNode } from "react";
import { t } from "../../../i18n";
import { dateTime, number } from "../../../ui/format";

export type Json = string | number | boolean | null | undefined | Json[] | JsonObject;
export interface JsonObject {
  [key: string]: Json;
}

export type Options = readonly (readonly [string | number, string])[];

export interface GroupSpec {
  type: "group";
  fields: Record<string, Spec>;
  /** Makes the group optional. It is the value when it is switched on. */
  blank?: JsonObject;
}

export interface ListSpec {
  type: "list";
  item: Spec;
  blank: Json;
  /** The label of the button that adds an item. */
  add: string;
  /** With it, items are folded to this line. */
  summary?: (item: JsonObject) => string;
  isOrdered?: boolean;
}

export type Spec = { label: string; help?: string; isRare?: boolean } & (
  | { type: "number"; isOptional?: boolean }
  | { type: "seconds"; isOptional?: boolean }
  | { type: "flag" | "moment" }
  | { type: "text"; input?: "date"; pattern?: string; isOptional?: boolean }
  /** Names in one line. */
  | { type: "names" }
  /** An open choice also takes a value that is none of its options. */
  | { type: "choice"; options: Options; isOpen?: boolean }
  | { type: "choices"; options: Options; none?: string }
  /** An array with one entry for each of `parts`. `blank` makes it optional, as it does a group. */
  | { type: "tuple"; parts: Spec[]; blank?: Json[] }
  | { type: "custom"; render: (value: Json, onChange: (value: Json) => void) => ReactNode }
  | GroupSpec
  | ListSpec
);

export const isObject = (value: Json): value is JsonObject =>
  typeof value === "object" && value !== null && !Array.isArray(value);
export const asObject = (value: Json): JsonObject => (isObject(value) ? value : {});
export const asArray = (value: Json): Json[] => (Array.isArray(value) ? value : []);

/** Whether a form can show this value. It may be missing. */
export function fits(spec: Spec, value: Json): boolean {
  if (value === undefined || value === null || spec.type === "custom") return true;
  if (spec.type === "group") return isObject(value);
  if (spec.type === "list" || spec.type === "tuple") return Array.isArray(value);
  if (spec.type === "names" || spec.type === "choices")
    return Array.isArray(value) && value.every((it) => typeof it !== "object");
  if (spec.type === "choice") return typeof value !== "object";
  return typeof value === { number: "number", seconds: "number", flag: "boolean", text: "string", moment: "string" }[spec.type];
}

export const UNITS = [
  [86_400, t("天", "days")],
  [3600, t("小时", "h")],
  [60, t("分钟", "min")],
  [1, t("秒", "s")],
] as const;

/** The largest unit of which it is a whole number. */
export const unitOf = (seconds: number): (typeof UNITS)[number] =>
  (seconds && UNITS.find(([size]) => seconds % size === 0)) || UNITS[3];

export function span(seconds: Json): string {
  const [size, unit] = unitOf(Number(seconds));
  return `${number(Number(seconds) / size)} ${unit}`;
}

export const optionLabel = (options: Options, value: Json): string =>
  options.find(([code]) => code === value)?.[1] ?? String(value ?? "");
export const listed = (words: Json[]): string => words.join(t("、", ", "));

const NOTHING = t("（无）", "(none)");

/** A value in words. */
export function describe(spec: Spec, value: Json): string {
  if (value === undefined || value === null || value === "") return NOTHING;
  if (!fits(spec, value)) return JSON.stringify(value);
  switch (spec.type) {
    case "seconds":
      return span(value);
    case "flag":
      return value ? t("是", "yes") : t("否", "no");
    case "moment":
      return dateTime(Date.parse(String(value)) * 1000);
    case "choice":
      return optionLabel(spec.options, value);
    case "choices":
      return listed(asArray(value).map((it) => optionLabel(spec.options, it))) || (spec.none ?? NOTHING);
    case "names":
      return listed(asArray(value)) || NOTHING;
    case "tuple":
      return spec.parts.map((part, at) => describe(part, asArray(value)[at])).join(" / ");
    case "list":
      return (
        asArray(value)
          .map((item) => describeItem(spec, item))
          .join("; ") || NOTHING
      );
    case "group":
      return listed(Object.entries(spec.fields).map(([key, field]) => `${field.label} ${describe(field, asObject(value)[key])}`));
    default:
      return String(value);
  }
}

export const describeItem = (list: ListSpec, item: Json): string =>
  list.summary && isObject(item) ? list.summary(item) : describe(list.item, item);

const same = (a: Json, b: Json): boolean => JSON.stringify(a ?? null) === JSON.stringify(b ?? null);

/** The items of `all` that have no equal in `others`. */
function unmatched(all: Json[], others: Json[]): Json[] {
  const rest = others.map((other) => JSON.stringify(other));
  return all.filter((item) => {
    const at = rest.indexOf(JSON.stringify(item));
    return at < 0 || !rest.splice(at, 1);
  });
}

/** What differs between two values, a line for each. */
export function changes(spec: Spec, before: Json, after: Json, path: string[] = []): string[] {
  if (same(before, after)) return [];
  const line = (text: string): string => `${path.join(" › ")}${t("：", ": ")}${text}`;
  if (spec.type === "group" && isObject(before) && isObject(after)) {
    return Object.entries(spec.fields).flatMap(([key, field]) =>
      changes(field, before[key], after[key], [...path, field.label].filter(Boolean)),
    );
  }
  if (spec.type !== "list") return [line(`${describe(spec, before)} → ${describe(spec, after)}`)];
  const [gone, added] = [unmatched(asArray(before), asArray(after)), unmatched(asArray(after), asArray(before))];
  if (gone.length + added.length === 0) return asArray(after).length > 0 ? [line(t("调整了顺序", "the order changed"))] : [];
  if (gone.length === added.length) {
    return gone.flatMap((item, at) =>
      changes(spec.item, item, added[at], spec.summary ? [...path, describeItem(spec, item)] : path),
    );
  }
  return [
    ...gone.map((item) => line(`${t("删除", "removed")} ${describeItem(spec, item)}`)),
    ...added.map((item) => line(`${t("新增", "added")} ${describeItem(spec, item)}`)),
  ];
}
