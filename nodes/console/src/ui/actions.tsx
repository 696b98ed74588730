/** Writes. Each runs once however often it is clicked, and the same content is retried under the same id. */

import { useRef, useState, type MouseEvent, type ReactNode } from "react";
import { Button, Spinner, type ButtonProps } from "react-bootstrap";
import { ApiError, newId } from "../api/client";
import { refresh } from "../api/queries";
import { t } from "../i18n";
import { Store, useStore } from "../store";
import { Dialog } from "./layout";
import { Problem } from "./Loaded";

const TOAST_MS = 5000;
const toast = new Store({ text: "" });

/** Confirms briefly that something was done. */
export function announce(text: string): void {
  const shown = { text };
  toast.set(shown);
  setTimeout(() => toast.get() === shown && toast.set({ text: "" }), TOAST_MS);
}

export function Toast(): ReactNode {
  const { text } = useStore(toast);
  return <div role="status" className="toast-area">{text && <p className="alert alert-success">{text}</p>}</div>;
}

export interface Action {
  /** Resolves to whether the write succeeded. `write` gets an id that stays while the outcome is unknown and `content` is the same. */
  run: (write: (id: string) => unknown, done?: string, content?: unknown) => Promise<boolean>;
  isRunning: boolean;
  error: unknown;
  clearError: () => void;
}

export function useAction(): Action {
  const attempt = useRef({ id: newId(), content: "", isRunning: false }).current;
  const [state, setState] = useState<{ isRunning: boolean; error?: unknown }>({ isRunning: false });
  async function run(write: (id: string) => unknown, done?: string, content: unknown = ""): Promise<boolean> {
    if (attempt.isRunning) return false;
    if (attempt.content !== JSON.stringify(content)) Object.assign(attempt, { id: newId(), content: JSON.stringify(content) });
    attempt.isRunning = true;
    setState({ isRunning: true });
    let error: unknown;
    try {
      await write(attempt.id);
      if (done) announce(done);
      void refresh();
    } catch (failure) {
      error = failure;
    }
    if (!(error instanceof ApiError && error.isTransient)) attempt.id = newId();
    attempt.isRunning = false;
    setState({ isRunning: false, error });
    return error === undefined;
  }
  return { run, isRunning: state.isRunning, error: state.error, clearError: () => setState({ isRunning: false }) };
}

/** A button that ignores the second click of a double click. It keeps the keyboard's focus while it is busy. */
export function BusyButton({ isBusy, onClick, children, ...button }: ButtonProps & { isBusy: boolean }): ReactNode {
  function click(event: MouseEvent<HTMLButtonElement>): void {
    if (isBusy || event.detail > 1) event.preventDefault();
    else onClick?.(event);
  }
  return (
    <Button {...button} aria-busy={isBusy} onClick={click}>
      {isBusy && <Spinner size="sm" className="me-2" aria-hidden />}
      {children}
    </Button>
  );
}

/** The first click of a double click may change the page. The second must not press what has come under the pointer. */
export function ignoreStraySecondClicks(): void {
  let first: EventTarget | null = null;
  function check(event: globalThis.MouseEvent): void {
    if (event.detail === 1) first = event.target;
    if (event.detail < 2 || (first instanceof Node && first.isConnected)) return;
    event.preventDefault();
    event.stopPropagation();
  }
  addEventListener("click", check, true);
}

interface Props extends Omit<ButtonProps, "onClick" | "children"> {
  run: (id: string) => unknown;
  /** Announced after success. */
  done?: string;
  /** What will happen. If it is given, the user is asked first. */
  confirm?: ReactNode;
  children: string;
}

/** A write without a form. A failure is shown in a dialog. */
export function ActionButton({ run, done, confirm, children, ...button }: Props): ReactNode {
  const action = useAction();
  const [isAsking, setAsking] = useState(false);
  const start = (): void => void action.run(run, done).then((succeeded) => succeeded && setAsking(false));
  function close(): void {
    setAsking(false);
    action.clearError();
  }
  return (
    <>
      <BusyButton {...button} isBusy={action.isRunning} onClick={confirm ? () => setAsking(true) : start}>
        {children}
      </BusyButton>
      {(isAsking || action.error !== undefined) && (
        <Dialog title={children} onClose={close}>
          {isAsking && <div className="mb-3">{confirm}</div>}
          {action.error !== undefined && <Problem error={action.error} />}
          <div className="actions">
            {isAsking && <BusyButton isBusy={action.isRunning} onClick={start}>{t("确认", "Confirm")}</BusyButton>}
            <Button variant="secondary" onClick={close}>{isAsking ? t("取消", "Cancel") : t("关闭", "Close")}</Button>
          </div>
        </Dialog>
      )}
    </>
  );
}
