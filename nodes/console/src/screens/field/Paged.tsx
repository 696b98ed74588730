import { useState, type ReactNode } from "react";
import { Button } from "react-bootstrap";
import { t } from "../../i18n";
import { number } from "../../ui/format";

const PAGE = 50;

interface Props<Item> {
  items: readonly Item[];
  keyOf: (item: Item) => string;
  children: (item: Item) => ReactNode;
}

/** A list that is all on the device, drawn a page at a time. */
export function Paged<Item>({ items, keyOf, children }: Props<Item>): ReactNode {
  const [shown, setShown] = useState(PAGE);
  const left = number(items.length - shown);
  return (
    <>
      {items.length > 0 && (
        <ul className="field-work-list">
          {items.slice(0, shown).map((item) => (
            <li key={keyOf(item)}>{children(item)}</li>
          ))}
        </ul>
      )}
      {items.length > shown && (
        <Button variant="secondary" onClick={() => setShown(shown + PAGE)}>
          {t(`显示更多（还有 ${left} 条）`, `Show more (${left} left)`)}
        </Button>
      )}
    </>
  );
}
