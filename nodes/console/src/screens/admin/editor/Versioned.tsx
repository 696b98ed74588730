/** Editing a document that has a `version`: rosters, deadlines and rules. */

import type { ReactNode } from "react";
import { Button } from "react-bootstrap";
import { refresh } from "../../../api/queries";
import { t } from "../../../i18n";
import { Form, useDraft, type Draft } from "../../../ui/forms";
import { Panel } from "../../../ui/layout";
import { Editor } from "./Editor";
import { asObject, changes, type JsonObject, type Spec } from "./spec";

export interface Edit {
  draft: Draft<{ json: string; note: string }>;
  saved: JsonObject;
  edited: JsonObject;
  set: (document: JsonObject) => void;
  /** The text to send. Its version follows the one that the edit began with, so the node refuses a lost update. */
  next: string;
}

export function useEdit(name: string, savedJson: string): Edit {
  const draft = useDraft(name, { json: savedJson, note: "" });
  const edited = JSON.parse(draft.values.json) as JsonObject;
  return {
    draft,
    saved: JSON.parse(savedJson) as JsonObject,
    edited,
    set: (document) => draft.set("json", JSON.stringify(document)),
    next: JSON.stringify({ ...edited, version: Number(edited.version) + 1 }),
  };
}

export function Changes({ lines }: { lines: string[] }): ReactNode {
  return (
    <ul className="admin-changes">
      {lines.map((line, at) => (
        <li key={at}>{line}</li>
      ))}
    </ul>
  );
}

interface Props {
  edit: Edit;
  spec: Spec;
  title: string;
  save: (json: string, note: string) => Promise<unknown>;
  /** Stands above the button. */
  children?: ReactNode;
  /** Stands below it. */
  aside?: ReactNode;
}

/** The form, and beside it what has been changed, with the button that puts it into force. */
export function Versioned({ edit, spec, title, save, children, aside }: Props): ReactNode {
  const { draft, saved, edited } = edit;
  const lines = changes(spec, saved, edited);
  const isOvertaken = saved.version !== edited.version;
  async function submit({ note }: { note: string }): Promise<void> {
    if (lines.length === 0) throw new Error(t("还没有任何修改。", "Nothing has been changed."));
    // The inputs are outside the form, so that Enter in one of them puts nothing into force.
    const invalid = document.querySelector<HTMLInputElement>(".admin-document :is(input, select):invalid");
    if (invalid?.reportValidity() === false) throw new Error(t("有一项没有填写，或填得不对。", "A field is empty or invalid."));
    await save(edit.next, note).finally(refresh);
  }
  const discard = (lines.length > 0 || isOvertaken) && (
    <Button variant="secondary" onClick={draft.reset}>
      {t("放弃修改", "Discard changes")}
    </Button>
  );
  return (
    <div className="admin-beside">
      <Panel title={title} className="admin-document">
        <Editor key={String(saved.version)} spec={spec} value={edited} onChange={(changed) => edit.set(asObject(changed))} />
      </Panel>
      <div className="stack admin-aside">
        <Panel title={t("尚未生效的修改", "Changes not yet in force")}>
          <Form
            key={String(edited.version)}
            draft={draft}
            submit={t("保存并生效", "Put into force")}
            done={t("已生效", "It is in force")}
            onSubmit={submit}
            actions={discard}
          >
            {isOvertaken && (
              <p role="status" className="alert alert-warning">
                {t(
                  "在您修改期间已有新版本生效。请记下您的修改，放弃后在新版本上重做。",
                  "A newer version came into force while you were editing. Note your changes, discard them, and make them again.",
                )}
              </p>
            )}
            {lines.length > 0 ? <Changes lines={lines} /> : <p className="m-0 text-body-secondary">{t("没有修改。", "None.")}</p>}
            {children}
          </Form>
        </Panel>
        {aside}
      </div>
    </div>
  );
}
