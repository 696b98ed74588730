/** Forms. What is typed survives a failure, a reload and a new sign-in, until it is submitted. */

import { createContext, useContext, useEffect, useReducer, useRef, type InputHTMLAttributes, type ReactNode } from "react";
import { session } from "../api/session";
import { BusyButton, useAction } from "./actions";
import { Problem } from "./Loaded";
import { useId } from "./id";

type Values = Record<string, string>;

export interface Draft<V extends Values = Values> {
  values: V;
  /** A secret is kept only while the form is on the screen. */
  set(name: keyof V & string, value: string, isSecret?: boolean): void;
  reset(): void;
}

/** The values of a form. `name` tells it from every other, so it includes the id of what the form is about. */
export function useDraft<V extends Values>(name: string, initial: V): Draft<V> {
  const key = `hearth.draft.${session.me.name}.${name}`;
  const [, redraw] = useReducer((count: number) => count + 1, 0);
  const held = useRef({ key: "", typed: {} as Values, secrets: {} as Values }).current;
  if (held.key !== key) Object.assign(held, { key, typed: JSON.parse(sessionStorage.getItem(key) ?? "{}"), secrets: {} });
  return {
    values: { ...initial, ...held.typed, ...held.secrets },
    set(field, value, isSecret) {
      (isSecret ? held.secrets : held.typed)[field] = value;
      redraw();
      try {
        sessionStorage.setItem(key, JSON.stringify(held.typed));
      } catch {
        // The storage is full. The text stays on the screen.
      }
    },
    reset() {
      sessionStorage.removeItem(key);
      if (held.key === key) Object.assign(held, { typed: {}, secrets: {} });
      redraw();
    },
  };
}

const DraftContext = createContext<Draft | undefined>(undefined);

interface FormProps<V extends Values> {
  draft: Draft<V>;
  /** The label of the button. */
  submit: string;
  /** Throw an `Error` to refuse the values. `id` makes the write idempotent. */
  onSubmit: (values: V, id: string) => unknown;
  /** Announced after success. */
  done?: string;
  /** Keeps the values after success, as a search does. */
  keep?: boolean;
  /** Puts the fields and the button into a row. */
  inline?: boolean;
  variant?: "primary" | "danger" | "secondary";
  /** More buttons. */
  actions?: ReactNode;
  children?: ReactNode;
}

export function Form<V extends Values>({ draft, submit, onSubmit, done, keep, inline, variant, actions, children }: FormProps<V>): ReactNode {
  const action = useAction();
  const form = useRef<HTMLFormElement>(null);
  // A refusal below the edge of the window would pass for a success.
  useEffect(() => void form.current?.querySelector(":scope > .problem")?.scrollIntoView({ block: "nearest" }), [action.error]);
  async function write(id: string): Promise<void> {
    await onSubmit(draft.values, id);
    if (!keep) draft.reset();
  }
  return (
    <form
      ref={form}
      className={inline ? "form form-inline" : "form"}
      onSubmit={(event) => {
        event.preventDefault();
        void action.run(write, done, draft.values);
      }}
    >
      <DraftContext.Provider value={draft}>{children}</DraftContext.Provider>
      {action.error !== undefined && <Problem error={action.error} />}
      <div className="actions">
        <BusyButton type="submit" variant={variant} isBusy={action.isRunning}>{submit}</BusyButton>
        {actions}
      </div>
    </form>
  );
}

interface FieldProps extends Omit<InputHTMLAttributes<HTMLElement>, "onChange" | "value"> {
  name: string;
  label: string;
  help?: ReactNode;
  /** Makes it a list of values with their labels. */
  options?: readonly (readonly [string, string])[];
  /** Makes it a text area. */
  rows?: number;
  /** For a field outside a `Form`, such as a filter. */
  draft?: Draft;
  /** Keeps the value out of the browser's storage, as a password is. */
  isSecret?: boolean;
}

/** A labelled input. The value of a `checkbox` is "yes" or empty. */
export function Field({ name, label, help, options, rows, draft: own, isSecret, className = "", ...input }: FieldProps): ReactNode {
  const ofForm = useContext(DraftContext);
  const draft = own ?? ofForm;
  const id = useId();
  const value = draft?.values[name] ?? "";
  const set = (text: string): void => draft?.set(name, text, isSecret || input.type === "password");
  const shared = { ...input, id, name, "aria-describedby": help ? `${id}-help` : undefined };
  const text = { ...shared, value, onChange: (event: { currentTarget: { value: string } }) => set(event.currentTarget.value) };
  const hint = help && <div id={`${id}-help`} className="form-text">{help}</div>;
  if (input.type === "checkbox") {
    return (
      <div className={`form-check ${className}`}>
        <input {...shared} className="form-check-input" checked={value !== ""} onChange={(event) => set(event.currentTarget.checked ? "yes" : "")} />
        <label htmlFor={id} className="form-check-label">{label}</label>
        {hint}
      </div>
    );
  }
  return (
    <div className={`field ${className}`}>
      <label htmlFor={id} className={input.required ? "form-label required" : "form-label"}>{label}</label>
      {options ? (
        <select {...text} className="form-select">
          {!options.some(([code]) => code === value) && <option value={value}>{value}</option>}
          {options.map(([code, title]) => (
            <option key={code} value={code}>{title}</option>
          ))}
        </select>
      ) : rows ? (
        <textarea {...text} rows={rows} className="form-control" />
      ) : (
        <input autoComplete="off" {...text} className="form-control" />
      )}
      {hint}
    </div>
  );
}
