/** The form for a JSON document, by its description. */

import { useState, type ReactNode } from "react";
import { Button } from "react-bootstrap";
import { t } from "../../../i18n";
import { ChoiceInput, ChoicesInput, Control, MomentInput, NamesInput, NumberInput, SecondsInput, type Props } from "./inputs";
import { asArray, asObject, describeItem, fits, type Json, type Spec } from "./spec";

function Titled({ spec: { label, help }, children }: { spec: Spec; children: ReactNode }): ReactNode {
  if (!label) return <div className="admin-wide">{children}</div>;
  return (
    <fieldset className="admin-wide">
      <legend className="admin-legend">
        {label} {help && <span className="form-text">{help}</span>}
      </legend>
      {children}
    </fieldset>
  );
}

function Group({ spec, value, onChange }: Props<"group">): ReactNode {
  const [showsAll, setShowsAll] = useState(false);
  const object = asObject(value);
  const fields = Object.entries(spec.fields);
  const isOn = !spec.blank || Boolean(value);
  const editors = (isRare: boolean): ReactNode =>
    fields
      .filter(([, field]) => Boolean(field.isRare) === isRare)
      .map(([key, field]) => (
        <Editor key={key} spec={field} value={object[key]} onChange={(changed) => onChange({ ...object, [key]: changed })} />
      ));
  const content = isOn && (
    <div className="admin-fields">
      {editors(false)}
      {fields.some(([, field]) => field.isRare) && (
        <div className="admin-wide">
          <Button size="sm" variant="link" className="px-0" aria-expanded={showsAll} onClick={() => setShowsAll(!showsAll)}>
            {showsAll ? t("收起更多设置", "Fewer settings") : t("更多设置", "More settings")}
          </Button>
        </div>
      )}
      {showsAll && editors(true)}
    </div>
  );
  return (
    <Switchable spec={spec} value={value} onChange={onChange}>
      {content}
    </Switchable>
  );
}

/** A part with a `blank` has a checkbox for its title, and shows its fields only while it has a value. */
function Switchable({ spec, value, onChange, children }: Props<"group" | "tuple"> & { children: ReactNode }): ReactNode {
  if (!spec.blank) return <Titled spec={spec}>{children}</Titled>;
  return (
    <div className="admin-wide stack gap-2">
      <Control
        type="checkbox"
        label={spec.label}
        help={spec.help}
        text={value ? "yes" : ""}
        onText={(on) => onChange(on ? spec.blank : null)}
      />
      {value && children}
    </div>
  );
}

function List({ spec, value, onChange }: Props<"list">): ReactNode {
  const items = asArray(value);
  const [open, setOpen] = useState<number>();
  // Inputs have state of their own, so they start afresh when items change places.
  const [moves, setMoves] = useState(0);
  function rearrange(next: Json[]): void {
    setOpen(undefined);
    setMoves(moves + 1);
    onChange(next);
  }
  function add(): void {
    setOpen(items.length);
    onChange([...items, spec.blank]);
  }
  const row = (item: Json, at: number): ReactNode => {
    const editor = <Editor spec={spec.item} value={item} onChange={(changed) => onChange(items.with(at, changed))} />;
    return (
      <li key={`${moves}.${at}`} data-open={open === at}>
        {spec.summary ? (
          <button
            type="button"
            className="admin-summary"
            aria-expanded={open === at}
            onClick={() => setOpen(open === at ? undefined : at)}
          >
            {describeItem(spec, item)}
          </button>
        ) : (
          <div>{editor}</div>
        )}
        <div className="actions flex-nowrap gap-0">
          {spec.isOrdered && at > 0 && (
            <Button size="sm" variant="link" onClick={() => rearrange(items.toSpliced(at - 1, 2, item, items[at - 1]))}>
              {t("上移", "Move up")}
            </Button>
          )}
          <Button size="sm" variant="link" onClick={(event) => event.detail < 2 && rearrange(items.toSpliced(at, 1))}>
            {t("删除", "Remove")}
          </Button>
        </div>
        {spec.summary && open === at && editor}
      </li>
    );
  };
  return (
    <Titled spec={spec}>
      {items.length > 0 && <ul className="admin-items">{items.map(row)}</ul>}
      <Button size="sm" variant="secondary" onClick={(event) => event.detail < 2 && add()}>
        {spec.add}
      </Button>
    </Titled>
  );
}

export function Editor({ spec, value, onChange }: Props): ReactNode {
  const { label, help } = spec;
  const shared = { value, onChange };
  if (!fits(spec, value)) {
    return (
      <p className="admin-wide alert alert-warning py-1 text-break">
        {label} {t("无法在表单中显示，将原样保留：", "cannot be shown in this form, and stays as it is: ")}
        <code>{JSON.stringify(value)}</code>
      </p>
    );
  }
  switch (spec.type) {
    case "group":
      return <Group spec={spec} {...shared} />;
    case "list":
      return <List spec={spec} {...shared} />;
    case "tuple": {
      const change = (at: number) => (part: Json) => onChange(Object.assign([...asArray(value)], { [at]: part }));
      const parts = spec.parts.map((part, at) => (
        <Editor key={at} spec={part} value={asArray(value)[at]} onChange={change(at)} />
      ));
      return (
        <Switchable spec={spec} {...shared}>
          <div className="admin-fields">{parts}</div>
        </Switchable>
      );
    }
    case "custom":
      return spec.render(value, onChange);
    case "number":
      return <NumberInput spec={spec} {...shared} />;
    case "seconds":
      return <SecondsInput spec={spec} {...shared} />;
    case "names":
      return <NamesInput spec={spec} {...shared} />;
    case "moment":
      return <MomentInput spec={spec} {...shared} />;
    case "choice":
      return <ChoiceInput spec={spec} {...shared} />;
    case "choices":
      return <ChoicesInput spec={spec} {...shared} />;
    case "flag":
      return (
        <Control
          type="checkbox"
          className="admin-wide"
          label={label}
          help={help}
          text={value ? "yes" : ""}
          onText={(on) => onChange(on !== "")}
        />
      );
    case "text":
      return (
        <Control
          label={label}
          help={help}
          type={spec.input}
          pattern={spec.pattern}
          required={!spec.isOptional}
          text={String(value ?? "")}
          onText={onChange}
        />
      );
  }
}
