/** The people of an evacuation, to be ticked off with or without a network. */

import { useState, type ReactNode } from "react";
import { Button } from "react-bootstrap";
import { Link, useSearchParams } from "wouter";
import { ApiError, rpc, type Api } from "../../api/client";
import { actor } from "../../api/session";
import { labels, t } from "../../i18n";
import { useStore } from "../../store";
import { ActionButton } from "../../ui/actions";
import { number, time } from "../../ui/format";
import { Field } from "../../ui/forms";
import { Empty, Tag } from "../../ui/layout";
import { Loaded, Problem } from "../../ui/Loaded";
import { placeName } from "../../ui/places";
import { floorText, joined, nameText } from "../people/describe";
import { Count, POLL_MS, type Read } from "./Count";
import { headline } from "./day";
import { useKept } from "./kept";
import { enqueue, outbox, rollName, withoutHealth, type Entry } from "./outbox";
import { Paged } from "./Paged";
import { markOf, MARKS } from "./words";

type Person = Api["RollEntry"];
type Mark = Entry & { kind: "mark" };

const helpLabel = labels({
  dependent: t("失能", "dependent"),
  disabled: t("残疾", "disabled"),
  walking_aid: t("需助行", "walking aid"),
  vision: t("视力差", "poor sight"),
  hearing: t("听力差", "poor hearing"),
});

const byNumbers = new Intl.Collator("zh-CN", { numeric: true }).compare;

/** As one walks: building by building, and door 201 before door 1001. */
const inDoorOrder = (a: Person, b: Person): number => byNumbers(a.building_id, b.building_id) || byNumbers(a.address, b.address);

async function readRoll(evacuation_id: string, before?: Api["EvacuationRoll"]): Promise<Api["EvacuationRoll"]> {
  const first = await rpc("FieldWork/GetRoll", { evacuation_id, known_version: before?.version });
  if (first.unchanged && before) return before;
  for (let { behind } = first; behind;) {
    const page = await rpc("FieldWork/GetRoll", { evacuation_id, behind });
    first.entries.push(...page.entries);
    behind = page.behind;
  }
  first.entries.sort(inDoorOrder);
  return first;
}

interface RowProps {
  person: Person;
  of: Api["Evacuation"];
  /** This device's last mark of the person that the node has not taken. */
  unsent?: Mark;
  onMark: (state: string) => void;
}

const stateOf = (person: Person, unsent?: Mark): string =>
  unsent && !unsent.refusal ? (unsent.input.state ?? "") : person.state;

function Row({ person, of, unsent, onMark }: RowProps): ReactNode {
  const mark = markOf(stateOf(person, unsent));
  const building = of.buildings.find(({ code }) => code === person.building_id);
  const needs = person.help.map(helpLabel).join(t("、", ", ")) || t("可能需要帮助", "may need help");
  const origin = unsent?.refusal ? (
    <Link to="/field/outbox">{t("您的标记被退回", "Your mark was refused")}</Link>
  ) : unsent ? (
    t("待发送", "unsent")
  ) : (
    person.marked_us > 0 && `${time(person.marked_us)} ${person.marked_by}`
  );
  const button = (state: string, title: string): ReactNode => (
    <Button
      key={state}
      variant={mark.state === state ? "primary" : "secondary"}
      aria-pressed={mark.state === state}
      onClick={() => mark.state !== state && onMark(state)}
    >
      {title}
    </Button>
  );
  return (
    <div className="field-work-row">
      <span className="heading">
        <span>
          <strong>{headline({ ...person, name: nameText(person) })}</strong>{" "}
          {person.lives_alone && <Tag>{t("独居", "alone")}</Tag>} {person.may_need_help && <Tag tone="warning">{needs}</Tag>}
        </span>
      </span>
      <span>{joined(person.address || (building && placeName(building)), floorText(person as Person & Api["PersonHome"]))}</span>
      {!of.ended_us && (
        <div className="field-work-marks">
          {MARKS.slice(1)
            .toReversed()
            .map(({ state, title }) => button(state, title))}
        </div>
      )}
      <span className="field-work-origin">
        <span>
          <Tag tone={mark.tone}>{mark.title}</Tag> {origin}
        </span>
        {!of.ended_us && mark.state !== "waiting" && (
          <Button size="sm" variant="link" className="py-0" onClick={() => onMark("waiting")}>
            {t("撤销", "Undo")}
          </Button>
        )}
      </span>
    </div>
  );
}

function People({ roll: { entries }, of, read }: { roll: Api["EvacuationRoll"]; of: Api["Evacuation"]; read: Read }): ReactNode {
  const { evacuation_id } = of;
  const [search, setSearch] = useSearchParams();
  const [error, setError] = useState<unknown>();
  // Somebody who is marked here stays in a filtered list, so that the next tap does not hit their neighbour.
  const [touched, setTouched] = useState<string[]>([]);
  const marks = useStore(outbox).filter(
    (entry): entry is Mark => entry.kind === "mark" && entry.input.evacuation_id === evacuation_id,
  );
  const unsent = new Map(marks.map((mark) => [mark.input.resident_key, mark]));
  const waiting = marks.filter((mark) => !mark.refusal).length;
  const values = { state: "", building: "", ...Object.fromEntries(search) };
  function setFilter(name: string, value: string): void {
    setTouched([]);
    setSearch({ ...values, [name]: value }, { replace: true });
  }
  const filter = { values, set: setFilter, reset: () => setSearch({}) };
  const shown = entries.filter((person) => {
    const hasState =
      [stateOf(person, unsent.get(person.resident_key)), ""].includes(values.state) || touched.includes(person.resident_key);
    return hasState && [person.building_id, ""].includes(values.building);
  });
  function mark(person: Person, state: string): void {
    const { resident_key } = person;
    try {
      enqueue(nameText(person), { kind: "mark", input: { evacuation_id, resident_key, state } });
      setTouched([...touched, resident_key]);
      setError(undefined);
    } catch (failure) {
      setError(failure);
    }
  }
  const all = ["", t("全部", "All")] as const;
  const [elsewhere, open] = [of.people - entries.length, number(of.waiting + of.needs_help + of.refused)];
  return (
    <>
      <h2 className="m-0">{of.title}</h2>
      <div className="panel field-work-head">
        <Count of={of} read={read} />
        <div role="status" className="field-work-origin">
          {waiting > 0 &&
            t(`本机还有 ${waiting} 个标记未发送，未计入上面的人数`, `Unsent marks, which the count lacks: ${waiting}`)}
        </div>
        {error !== undefined && <Problem error={error} />}
      </div>
      <div className="field-work-filters">
        <Field
          draft={filter}
          name="building"
          label={t("楼栋", "Building")}
          options={[all, ...of.buildings.map((it) => [it.code, placeName(it)] as const)]}
        />
        <Field
          draft={filter}
          name="state"
          label={t("状态", "State")}
          options={[all, ...MARKS.map((it) => [it.state, it.title] as const)]}
        />
      </div>
      {shown.length === 0 && (
        <Empty title={t("没有符合的人", "Nobody matches")}>
          {t("请换一个楼栋或状态。", "Choose another building or state.")}
        </Empty>
      )}
      <Paged items={shown} keyOf={(person) => person.resident_key}>
        {(person) => (
          <Row person={person} of={of} unsent={unsent.get(person.resident_key)} onMark={(state) => mark(person, state)} />
        )}
      </Paged>
      {shown.length < entries.length && (
        <p className="form-text m-0">
          {t(`筛选隐藏了 ${entries.length - shown.length} 人。`, `The filter hides ${entries.length - shown.length}.`)}
        </p>
      )}
      {elsewhere > 0 && (
        <p className="form-text m-0">
          {t(`另有 ${elsewhere} 人不在您的辖区，已计入人数。`, `${elsewhere} more are outside your regions, and are counted.`)}
        </p>
      )}
      {!of.ended_us && (
        <ActionButton
          variant="secondary"
          run={() => rpc("FieldWork/EndEvacuation", { evacuation_id, actor: actor() })}
          confirm={t(
            `还有 ${open} 人未确认、需协助或不肯走。结束后名单不能再改，各人手机上尚未发送的标记会被退回。`,
            `Unchecked, needing help or refusing: ${open}. Afterwards the roll cannot change, and anybody's unsent marks are refused.`,
          )}
        >
          {t("结束转移", "End the evacuation")}
        </ActionButton>
      )}
    </>
  );
}

export function Roll({ id }: { id: string }): ReactNode {
  const query = useKept<Api["EvacuationRoll"]>(rollName(id), (before) => readRoll(id, before), {
    refetchInterval: POLL_MS,
    toKeep: (roll) => (roll.evacuation?.ended_us ? undefined : withoutHealth(roll)),
  });
  // The count itself says that it is old. A warning above the list would move the buttons whenever the network comes and goes.
  const isOffline = query.data !== undefined && query.error instanceof ApiError && query.error.isTransient;
  const { data, dataUpdatedAt, refetch } = query;
  return (
    <Loaded query={{ data, dataUpdatedAt, refetch, error: isOffline ? null : query.error }}>
      {(roll) => roll.evacuation && <People roll={roll} of={roll.evacuation} read={query} />}
    </Loaded>
  );
}
