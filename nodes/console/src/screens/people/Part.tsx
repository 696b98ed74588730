import type { ReactNode } from "react";
import type { Api } from "../../api/client";
import { t } from "../../i18n";
import { HIDDEN, number } from "../../ui/format";
import { Panel } from "../../ui/layout";

export type Portrait = Api["PersonPortrait"];

interface Props {
  portrait: Portrait;
  /** The portrait's field that it shows. */
  field: string;
  title: string;
  /** What to say if there are no `children`. */
  empty: string;
  actions?: ReactNode;
  children: ReactNode[];
}

/** One list of the portrait. It tells apart a list that is hidden, one that is empty and one that was cut. */
export function Part({ portrait, field, title, empty, actions, children }: Props): ReactNode {
  const leftOut = portrait.left_out[field] ?? 0;
  const note = portrait.hidden.includes(field)
    ? t(`按您的权限${HIDDEN}。`, "Hidden from your role.")
    : children.length === 0 && empty;
  return (
    <Panel title={title} actions={actions}>
      {note ? <p className="text-body-secondary">{note}</p> : <ul className="people-list">{children}</ul>}
      {leftOut > 0 && (
        <p className="form-text">{t(`另有 ${number(leftOut)} 项未显示。`, `${number(leftOut)} more are not shown.`)}</p>
      )}
    </Panel>
  );
}
