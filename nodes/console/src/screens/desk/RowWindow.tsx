/** A list of links of one height, of which only those in sight are in the page. The arrow keys move through all of them. */

import { useEffect, useLayoutEffect, useRef, useState, type KeyboardEvent, type ReactNode } from "react";

const ROW_PX = 52;
const BEYOND = 6;
/** A finger leaves no pointer behind, so the list is held for a while after a touch. */
const TOUCH_MS = 4000;

export interface RowProps {
  tabIndex: number;
  onFocus: () => void;
  "aria-current": "true" | undefined;
}

interface Props {
  label: string;
  keys: string[];
  /** It is scrolled into sight when it changes. */
  selected: string;
  row: (key: string, props: RowProps) => ReactNode;
  /** Whether the pointer, a finger or the keyboard is on the list. */
  onHold: (isHeld: boolean) => void;
}

export function RowWindow({ label, keys, selected, row, onHold }: Props): ReactNode {
  const box = useRef<HTMLDivElement>(null);
  const [top, setTop] = useState(0);
  const [focused, setFocused] = useState("");
  const past = useRef({ keys, revealed: "", wantsFocus: false }).current;
  const holds = useRef({ mouse: false, keyboard: false, touch: 0 }).current;
  const active = Math.max(0, keys.indexOf(keys.includes(focused) ? focused : selected));

  function hold(change: Partial<typeof holds>): void {
    Object.assign(holds, change);
    onHold(holds.mouse || holds.keyboard || holds.touch !== 0);
  }
  function touch(): void {
    clearTimeout(holds.touch);
    hold({ touch: window.setTimeout(() => hold({ touch: 0 }), TOUCH_MS) });
  }

  useEffect(() => () => onHold(false), [onHold]);
  useLayoutEffect(() => {
    const list = box.current;
    if (!list) return;
    // Rows that come or go above the first one in sight do not push it away.
    const first = Math.floor(list.scrollTop / ROW_PX);
    const movedTo = keys.indexOf(past.keys[first] ?? "");
    if (list.scrollTop > 0 && movedTo >= 0 && Math.abs(movedTo - first) <= Math.abs(keys.length - past.keys.length)) {
      list.scrollTop += (movedTo - first) * ROW_PX;
    }
    past.keys = keys;
    const at = keys.indexOf(selected);
    if (past.revealed !== selected && at >= 0) {
      past.revealed = selected;
      const offset = at * ROW_PX - list.scrollTop;
      if (offset <= -ROW_PX || offset >= list.clientHeight) list.scrollTop = at * ROW_PX - list.clientHeight / 3;
    }
    if (past.wantsFocus) list.querySelector<HTMLElement>("[tabindex='0']")?.focus();
    past.wantsFocus = false;
    // An element that is removed while it has the focus sends no event.
    if (holds.keyboard && !list.contains(document.activeElement)) hold({ keyboard: false });
  });

  function move(event: KeyboardEvent): void {
    const steps: Record<string, number> = {
      ArrowDown: 1,
      ArrowUp: -1,
      PageDown: 10,
      PageUp: -10,
      End: keys.length,
      Home: -keys.length,
    };
    const step = steps[event.key];
    if (!step) return;
    event.preventDefault();
    past.wantsFocus = true;
    setFocused(keys[Math.min(Math.max(active + step, 0), keys.length - 1)] ?? "");
  }

  const from = Math.min(Math.floor(top / ROW_PX), keys.length) - BEYOND;
  const until = from + Math.ceil(innerHeight / ROW_PX) + 2 * BEYOND;
  return (
    <div
      ref={box}
      className="desk-rows"
      onScroll={(event) => setTop(event.currentTarget.scrollTop)}
      onKeyDown={move}
      onPointerMove={(event) => event.pointerType === "mouse" && hold({ mouse: true })}
      onPointerLeave={() => hold({ mouse: false })}
      onTouchStart={touch}
      onTouchMove={touch}
      onFocus={(event) => hold({ keyboard: event.target.matches(":focus-visible") })}
      onBlur={() => hold({ keyboard: false })}
    >
      <ul aria-label={label} style={{ height: keys.length * ROW_PX }}>
        {keys.flatMap((key, at) =>
          (at >= from && at < until) || at === active ? (
            <li key={key} aria-setsize={keys.length} aria-posinset={at + 1} style={{ top: at * ROW_PX, height: ROW_PX }}>
              {row(key, {
                tabIndex: at === active ? 0 : -1,
                onFocus: () => setFocused(key),
                "aria-current": key === selected ? "true" : undefined,
              })}
            </li>
          ) : (
            []
          ),
        )}
      </ul>
    </div>
  );
}
