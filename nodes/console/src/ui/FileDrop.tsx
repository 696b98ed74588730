import { useState, type ReactNode } from "react";
import { t } from "../i18n";
import { useId } from "./id";
import "./FileDrop.css";

interface Props {
  label: string;
  /** Filters the file dialog only: a file of any kind can be dropped. */
  accept?: string;
  multiple?: boolean;
  help?: ReactNode;
  onFiles: (files: File[]) => void;
}

/** A file input that is stretched over a drop area, so clicks, drops and the keyboard are all the browser's own. */
export function FileDrop({ label, accept, multiple, help, onFiles }: Props): ReactNode {
  const id = useId();
  const [isOver, setOver] = useState(false);
  function take(input: HTMLInputElement): void {
    const files = [...(input.files ?? [])];
    // Otherwise the same file could not be chosen again after it was corrected.
    input.value = "";
    if (files.length > 0) onFiles(files);
  }
  return (
    <div className="file-drop" data-over={isOver}>
      <svg viewBox="0 0 24 24" aria-hidden>
        <path d="M12 15V4M8 8l4-4 4 4M4 14v6h16v-6" />
      </svg>
      <div>
        <label htmlFor={id}>{label}</label>
        <div id={`${id}-help`} className="form-text m-0">
          {t("点击选择，或拖到这里。", "Click to choose, or drop here. ")}
          {help}
        </div>
      </div>
      <input
        id={id}
        type="file"
        title=""
        accept={accept}
        multiple={multiple}
        aria-describedby={`${id}-help`}
        onChange={(event) => take(event.currentTarget)}
        onDragEnter={() => setOver(true)}
        onDragLeave={() => setOver(false)}
        onDrop={() => setOver(false)}
      />
    </div>
  );
}
