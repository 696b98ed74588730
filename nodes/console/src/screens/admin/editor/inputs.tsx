/** The inputs for single values of a document. */

import { useState, type ComponentProps, type ReactNode } from "react";
import { t } from "../../../i18n";
import { Field } from "../../../ui/forms";
import { fromInput, toInput } from "../time";
import { asArray, listed, optionLabel, unitOf, UNITS, type Json, type Options, type Spec } from "./spec";

export interface Props<Type extends Spec["type"] = Spec["type"]> {
  spec: Spec & { type: Type };
  value: Json;
  onChange: (value: Json) => void;
}

type ControlProps = Omit<ComponentProps<typeof Field>, "name" | "draft"> & { text: string; onText: (text: string) => void };

/** A `Field` whose text is held by its parent. */
export function Control({ text, onText, ...field }: ControlProps): ReactNode {
  return (
    <Field
      {...field}
      name="value"
      draft={{ values: { value: text }, set: (_, value) => onText(value), reset: () => undefined }}
    />
  );
}

/** Keeps the text as it was typed, such as `1.` or `wang,`, for as long as it means the value. */
function useTyped(
  value: Json,
  onChange: Props["onChange"],
  formatted: string,
  parse: (text: string) => Json,
): Pick<ControlProps, "text" | "onText"> {
  const [typed, setTyped] = useState(formatted);
  return {
    text: JSON.stringify(parse(typed)) === JSON.stringify(value ?? null) ? typed : formatted,
    onText(text) {
      setTyped(text);
      onChange(parse(text));
    },
  };
}

export function NumberInput({ spec: { label, help, isOptional }, value, onChange }: Props<"number">): ReactNode {
  const typed = useTyped(value, onChange, String(value ?? ""), (text) => (text === "" ? null : Number(text)));
  return <Control label={label} help={help} type="number" step="any" required={!isOptional} {...typed} />;
}

export function SecondsInput({ spec: { label, help, isOptional }, value, onChange }: Props<"seconds">): ReactNode {
  const [size, setSize] = useState<number>(unitOf(Number(value))[0]);
  const formatted = typeof value === "number" ? String(value / size) : "";
  const typed = useTyped(value, onChange, formatted, (text) => (text === "" ? null : Math.round(Number(text) * size)));
  function changeUnit(next: number): void {
    setSize(next);
    if (typed.text !== "") onChange(Math.round(Number(typed.text) * next));
  }
  return (
    <div className="admin-span">
      <Control label={label} help={help} type="number" step="any" min={0} required={!isOptional} {...typed} />
      <select
        className="form-select"
        aria-label={t(`${label}的单位`, `Unit of ${label}`)}
        value={size}
        onChange={(event) => changeUnit(Number(event.currentTarget.value))}
      >
        {UNITS.map(([each, unit]) => (
          <option key={each} value={each}>
            {unit}
          </option>
        ))}
      </select>
    </div>
  );
}

export function NamesInput({ spec: { label, help }, value, onChange }: Props): ReactNode {
  const parse = (text: string): string[] =>
    text
      .split(/[,，、;；]/)
      .map((name) => name.trim())
      .filter(Boolean);
  return (
    <Control label={label} help={help} className="admin-double" {...useTyped(value, onChange, listed(asArray(value)), parse)} />
  );
}

export function MomentInput({ spec: { label, help }, value, onChange }: Props): ReactNode {
  const us = Date.parse(String(value)) * 1000;
  const parse = (text: string): Json => (fromInput(text) ? new Date(fromInput(text) / 1000).toISOString() : null);
  return (
    <Control
      label={label}
      help={help}
      type="datetime-local"
      required
      {...useTyped(value, onChange, us ? toInput(us) : "", parse)}
    />
  );
}

const OWN = "\n";

export function ChoiceInput({ spec: { label, help, options, isOpen }, value, onChange }: Props<"choice">): ReactNode {
  const [isTyping, setTyping] = useState(false);
  const text = String(value ?? "");
  if (isTyping)
    return (
      <Control label={label} help={t("自定义名称", "A name of your own")} required autoFocus text={text} onText={onChange} />
    );
  function choose(chosen: string): void {
    setTyping(chosen === OWN);
    onChange(chosen === OWN ? "" : (options.find(([code]) => String(code) === chosen)?.[0] ?? chosen));
  }
  const all: Options = isOpen ? [...options, [OWN, t("其他…", "Another…")]] : options;
  return (
    <Control
      label={label}
      help={help}
      required={options.every(([code]) => code !== "")}
      options={all.map(([code, title]) => [String(code), title])}
      text={text}
      onText={choose}
    />
  );
}

export function ChoicesInput({ spec: { label, help, options, none }, value, onChange }: Props<"choices">): ReactNode {
  const chosen = asArray(value);
  // Values that are no options stay on offer after they were unticked.
  const [initial] = useState(chosen);
  const codes = [...new Set([...options.map(([code]) => code), ...initial, ...chosen])];
  function toggle(code: Json): void {
    const next = chosen.includes(code) ? chosen.filter((each) => each !== code) : [...chosen, code];
    onChange(typeof code === "number" ? next.sort() : next);
  }
  return (
    <fieldset className="admin-wide">
      <legend className="form-label">
        {label} {none && <span className="form-text">{t(`不选即${none}`, `none ticked: ${none}`)}</span>}
      </legend>
      <div className="admin-choices">
        {codes.map((code) => (
          <Control
            key={String(code)}
            type="checkbox"
            label={optionLabel(options, code)}
            text={chosen.includes(code) ? "yes" : ""}
            onText={() => toggle(code)}
          />
        ))}
      </div>
      {help && <div className="form-text">{help}</div>}
    </fieldset>
  );
}
