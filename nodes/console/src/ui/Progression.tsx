import type { ReactNode } from "react";
import { t } from "../i18n";
import "./Progression.css";

export interface Stage {
  title: string;
  isDone: boolean;
  /** Who did it and when, or what to do. */
  note?: ReactNode;
}

/** The stages of a job in their order. Unless the job `hasEnded`, the first that is not done is the current one. */
export function Progression({ label, stages, hasEnded }: { label: string; stages: Stage[]; hasEnded?: boolean }): ReactNode {
  const current = hasEnded ? undefined : stages.find((stage) => !stage.isDone);
  return (
    <ol className="progression" aria-label={label}>
      {stages.map((stage, at) => (
        <li key={stage.title} data-done={stage.isDone} aria-current={stage === current ? "step" : undefined}>
          <span className="progression-mark" aria-hidden>
            {stage.isDone ? "✓" : at + 1}
          </span>
          <div>
            <strong>{stage.title}</strong>
            {stage.isDone && <span className="visually-hidden">{t("（已完成）", " (done)")}</span>}
            <div className="form-text m-0">{stage.note}</div>
          </div>
        </li>
      ))}
    </ol>
  );
}
