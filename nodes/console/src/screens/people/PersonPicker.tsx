import { useEffect, useState, type KeyboardEvent, type ReactNode } from "react";
import type { Api } from "../../api/client";
import { usePages } from "../../api/queries";
import { t } from "../../i18n";
import { Loaded, More } from "../../ui/Loaded";
import { addressText, ageText, joined, nameText } from "./describe";
import { StatusTag } from "./StatusTag";
import { useId } from "../../ui/id";

const PAUSE_MS = 500;
const PAGE = 8;

export const SEARCH_HINT = t("姓名、身份证号、电话或住址", "Name, citizen number, telephone or address");

/** Finds a resident while their name is typed. It may stand inside a form, which Enter then does not submit. */
export function PersonPicker({ label, onPick }: { label: string; onPick: (person: Api["Person"]) => void }): ReactNode {
  const id = useId();
  const [typed, setTyped] = useState("");
  const [words, setWords] = useState("");
  const found = usePages("People/Find", { words, limit: PAGE }, { enabled: words !== "" });
  useEffect(() => {
    const pause = setTimeout(() => setWords(typed.trim()), PAUSE_MS);
    return () => clearTimeout(pause);
  }, [typed]);
  function searchOnEnter(event: KeyboardEvent): void {
    if (event.key !== "Enter") return;
    event.preventDefault();
    setWords(typed.trim());
  }
  function pick(person: Api["Person"]): void {
    setTyped("");
    setWords("");
    document.getElementById(id)?.focus();
    onPick(person);
  }
  function choices(people: Api["Person"][]): ReactNode {
    if (people.length === 0)
      return (
        <p role="status" className="form-text">
          {t("没有找到，请少写几个字。", "Nobody found. Try fewer words.")}
        </p>
      );
    return (
      <div className="list-group mt-1">
        {people.map((person) => (
          <button
            key={person.resident_key}
            type="button"
            className="list-group-item list-group-item-action"
            onClick={() => pick(person)}
          >
            <strong>{nameText(person)}</strong> <StatusTag status={person.status} />{" "}
            {joined(ageText(person.age), addressText(person.home))}
          </button>
        ))}
      </div>
    );
  }
  return (
    <div className="field">
      <label htmlFor={id} className="form-label">
        {label}
      </label>
      <input
        id={id}
        type="search"
        className="form-control"
        autoComplete="off"
        maxLength={80}
        placeholder={SEARCH_HINT}
        value={typed}
        onChange={(event) => setTyped(event.currentTarget.value)}
        onKeyDown={searchOnEnter}
      />
      {words && <Loaded query={found}>{(pages) => choices(pages.flatMap((page) => page.people))}</Loaded>}
      {words && <More query={found} />}
    </div>
  );
}
