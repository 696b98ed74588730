/** A form made from a report's parameters. The node says which there are, and which values the caller may choose. */

import type { ReactNode } from "react";
import type { Api } from "../../api/client";
import { nowUs } from "../../api/live";
import { t } from "../../i18n";
import { date } from "../../ui/format";
import { Field, Form, useDraft, type Draft } from "../../ui/forms";
import { PlacePicker } from "../../ui/PlacePicker";
import { hasSeveralRegions } from "../../ui/places";
import { given, withRegion, type Values } from "./address";
import { describe, type Choices } from "./words";

type Parameter = Api["ReportParameter"];

const MONTHS_BACK = 60;
const IN_SIGHT = 5;
const KNOWN_AT = "known_at";

/** Names of months, from the one `skip` months ago backwards. */
function months(skip: number): string[] {
  const [year = 0, month = 0] = date(nowUs()).split("-").map(Number);
  return Array.from({ length: MONTHS_BACK }, (_, back) =>
    new Date(Date.UTC(year, month - 1 - skip - back)).toISOString().slice(0, 7),
  );
}

function defaultInWords(value: string): string {
  const [, days] = /^today-(\d+)$/.exec(value) ?? [];
  if (days) return t(`${days} 天前`, `${days} days ago`);
  return value === "today" ? t("今天", "today") : value === "now" ? t("现在", "now") : value;
}

function choicesOf(parameter: Parameter, declared: Choices): Choices {
  const named = (names: string[]): Choices => names.map((name) => [name, name]);
  const unset: Choices[number] = [
    "",
    parameter.default ? `${t("默认：", "Default: ")}${defaultInWords(parameter.default)}` : t("默认", "Default"),
  ];
  if (parameter.step.endsWith("month")) return [unset, ...named(months(1))];
  if (parameter.type === "period")
    return [unset, ...named([...new Set(months(0).flatMap((month) => [month.slice(0, 4), month]))])];
  return declared;
}

/** A day or a time is left empty for its default, which keeps moving with the calendar. */
const initialOf = ({ type, default: value = "" }: Parameter): string => (["date", "time", "period"].includes(type) ? "" : value);

function Input({ id, parameter, draft }: { id: string; parameter: Parameter; draft: Draft }): ReactNode {
  const { name, type, min, max, step } = parameter;
  const { label, help, choices } = describe(id, parameter);
  const shared = { name, label, help, required: parameter.default === undefined };
  if (type === "region") {
    const downTo = step === "street" ? step : "community";
    return (
      <PlacePicker
        label={t("地区", "Place")}
        value={withRegion({ region: draft.values[name] ?? "" }).region ?? ""}
        needsOne={hasSeveralRegions()}
        onChange={(code) => draft.set(name, code)}
        downTo={downTo}
      />
    );
  }
  const options = choicesOf(parameter, choices);
  if (options.length) return <Field {...shared} options={options} />;
  if (type === "int") return <Field {...shared} type="number" min={min} max={max} />;
  if (type === "keys") return <Field {...shared} rows={1} />;
  if (type !== "date" && type !== "time") return <Field {...shared} />;
  const fallback = defaultInWords(parameter.default ?? "");
  const ifEmpty = fallback && t(`默认：${fallback}`, `Default: ${fallback}`);
  const precision = type === "date" ? { type } : { type: "datetime-local", step: 1 };
  return <Field {...shared} {...precision} help={[help, ifEmpty].filter(Boolean).join(t("；", ". "))} />;
}

interface Props {
  id: string;
  form: Api["ReportForm"];
  /** Those of the address. What the form has no field for is kept. */
  values: Values;
  submit: string;
  /** Gets the values that differ from the defaults. */
  onSubmit: (values: Values) => void;
  /** The parameters in sight, if not the first few. The others are folded away. */
  main?: string[];
  omit?: string[];
}

export function ParameterForm({ id, form, values, submit, onSubmit, main, omit = [] }: Props): ReactNode {
  const parameters = form.parameters.filter(({ name, is_fixed }) => !is_fixed && name !== "offset" && !omit.includes(name));
  const defaults = Object.fromEntries(parameters.map((parameter) => [parameter.name, initialOf(parameter)]));
  const times = [KNOWN_AT, ...parameters.filter(({ type, step }) => type === "time" && !step).map(({ name }) => name)];
  const withTimes = (all: Values, from: string, to: string): Values =>
    Object.fromEntries(
      Object.entries(all).map(([name, value]) => [name, times.includes(name) ? value.replace(from, to) : value]),
    );
  const own = Object.entries(values).filter(([name]) => !omit.includes(name));
  const draft = useDraft<Values>(`report.${id}.${new URLSearchParams(own)}`, { ...defaults, ...withTimes(values, " ", "T") });
  const isMain = (parameter: Parameter, at: number): boolean =>
    parameter.default === undefined || (main ? main.includes(parameter.name) : at < IN_SIGHT);
  const folded = parameters.filter((parameter, at) => !isMain(parameter, at));
  const input = (parameter: Parameter): ReactNode => <Input key={parameter.name} id={id} parameter={parameter} draft={draft} />;
  function send(typed: Values): void {
    const changed = Object.entries(withTimes(typed, "T", " ")).filter(
      ([name, value]) => value !== defaults[name] && name !== "offset",
    );
    onSubmit(given(Object.fromEntries(changed)));
  }
  return (
    <div className="panel reports-form">
      <Form draft={draft} submit={submit} onSubmit={send}>
        <div className="reports-fields">{parameters.filter(isMain).map(input)}</div>
        {(folded.length > 0 || !form.protected) && (
          <details open={[KNOWN_AT, ...folded.map(({ name }) => name)].some((name) => name in values) || undefined}>
            <summary>{t("更多条件", "More parameters")}</summary>
            <div className="reports-fields">
              {folded.map(input)}
              {!form.protected && (
                <Field
                  name={KNOWN_AT}
                  type="datetime-local"
                  step={1}
                  label={t("回溯到某一时刻", "As known at")}
                  help={t("只用当时已收到的数据", "Uses only the data received by then")}
                />
              )}
            </div>
          </details>
        )}
      </Form>
    </div>
  );
}
