import { useState, type ReactNode } from "react";
import { Button } from "react-bootstrap";
import { t } from "../i18n";
import { Form, useDraft } from "./forms";
import { Dialog } from "./layout";

interface Props<V extends Record<string, string>> {
  /** The label of the button, and the title of its dialog. */
  title: string;
  /** The name of the draft, as for `useDraft`. */
  name: string;
  initial: V;
  onSubmit: (values: V, id: string) => unknown;
  done?: string;
  variant?: "primary" | "secondary";
  size?: "sm";
  /** The fields. */
  children: ReactNode | ((values: V) => ReactNode);
}

export function FormDialog<V extends Record<string, string>>(props: Props<V> & { onClose: () => void }): ReactNode {
  const { title, name, initial, onSubmit, done, children, onClose } = props;
  const draft = useDraft(name, initial);
  async function submit(values: V, id: string): Promise<void> {
    await onSubmit(values, id);
    onClose();
  }
  const cancel = (
    <Button variant="secondary" onClick={onClose}>
      {t("取消", "Cancel")}
    </Button>
  );
  return (
    <Dialog title={title} onClose={onClose}>
      <Form draft={draft} submit={t("确认", "Confirm")} onSubmit={submit} done={done} actions={cancel}>
        {typeof children === "function" ? children(draft.values) : children}
      </Form>
    </Dialog>
  );
}

/** A button that opens a form in a dialog. */
export function FormButton<V extends Record<string, string>>(props: Props<V>): ReactNode {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <Button variant={props.variant ?? "secondary"} size={props.size} onClick={() => setOpen(true)}>
        {props.title}
      </Button>
      {isOpen && <FormDialog {...props} onClose={() => setOpen(false)} />}
    </>
  );
}
