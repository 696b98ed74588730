import { type ReactNode } from "react";
import { useId } from "../../ui/id";

interface Props {
  label: string;
  help?: string;
  options: readonly (readonly [string, string])[];
  value: string;
  onChange: (value: string) => void;
  required?: boolean;
  /** For long answers. */
  wide?: boolean;
}

/** One of a few answers, as buttons for a thumb. */
export function Choice({ label, help, options, value, onChange, required, wide }: Props): ReactNode {
  const name = useId();
  return (
    <fieldset className="field-work-choice" data-wide={wide}>
      <legend className="form-label">
        {label} {help && <span className="form-text d-block m-0">{help}</span>}
      </legend>
      <div>
        {options.map(([code, title]) => (
          <label key={code}>
            <input type="radio" name={name} required={required} checked={value === code} onChange={() => onChange(code)} />
            {title}
          </label>
        ))}
      </div>
    </fieldset>
  );
}
