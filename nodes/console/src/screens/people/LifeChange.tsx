/** A stay in hospital, a return, a move and a death, each as one step. */

import { useState, type ReactNode } from "react";
import { Button } from "react-bootstrap";
import { Link } from "wouter";
import { rpc, type Api, type Input } from "../../api/client";
import { askFirst } from "../../api/protection";
import { nowUs } from "../../api/live";
import { useRpc } from "../../api/queries";
import { actor } from "../../api/session";
import { labels, t } from "../../i18n";
import { ActionButton } from "../../ui/actions";
import { date } from "../../ui/format";
import { Field, Form, useDraft, type Draft } from "../../ui/forms";
import { Dialog } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { Choice } from "../field/Choice";
import { devicePath } from "../tasks/words";
import { useWord } from "./codes";
import { ageText, joined, nameText } from "./describe";
import "../field/field.css";

const DAY_US = 86_400e6;
const TITLE = t("情况变化", "Something changed");
const CHANGES = {
  hospital: t("住院", "In hospital"),
  away: t("暂时离家", "Away for a while"),
  return: t("回到家中", "Home again"),
  move: t("区内搬家", "Moved within the district"),
  leave: t("迁出本区", "Left the district"),
  death: t("去世", "Died"),
};
const WHILE_AWAY = t(
  "探访和任务暂缓。全家都不在时不发无活动预警；燃气、烟雾、跌倒和紧急呼叫照常报警。",
  "Visits and tasks wait. While everybody is away there is no inactivity case; gas, smoke, falls and SOS still alarm.",
);
const effectOf = labels({
  hospital: WHILE_AWAY,
  away: WHILE_AWAY,
  return: t("监测、探访和任务即刻恢复。出院回家的，会生成一次走访。", "Monitoring, visits and tasks resume. After hospital, a visit follows."),
  move: t("随身佩戴的设备、探访和任务随人转到新住址。原楼栋的邻居不再收到通知。", "What they wear, their visits and their tasks follow them to the new address. Neighbours of the old building are no longer notified."),
  leave: t("探访、任务和本区补贴随之停止。", "Visits, tasks and this district's payments end."),
  death: t("探访、任务和补贴随之停止。", "Visits, tasks and payments end."),
});
const REASONS = ["family", "respite", "travel", "other"];
const LIVING = ["alone", "couple", "with_children", "with_family", "institution", "other"];
const GOES = [["goes", t("一起走", "Goes along")], ["stays", t("留下", "Stays")]] as const;

type Named = Pick<Api["Person"], "resident_key" | "name" | "age">;
/** The answers about housemates and devices are kept under `with.KEY` and `take.ID`. */
type Values = Record<string, string>;

const whoText = (person: Named): string => joined(nameText(person), ageText(person.age));

function useDeviceText(): (device: Api["ChangedDevice"]) => string {
  const word = useWord();
  return ({ kind, room, device_id }) => joined(word("device.kind", kind), room, device_id);
}

/** Who else lives there, and which devices may go along with those who have been chosen so far. */
function useHome(change: string, resident_key: string, values: Values) {
  const enabled = ["move", "leave"].includes(change) && resident_key !== "";
  const asked = { change, resident_key, check: true };
  const home = useRpc("People/RecordChange", asked, { enabled, staleTime: 60_000 });
  const others = enabled ? (home.data?.staying ?? []) : [];
  const housemates = others.map((it) => it.resident_key).filter((key) => values[`with.${key}`] === "goes");
  const withThem = useRpc("People/RecordChange", housemates.length ? { ...asked, housemates } : asked, { enabled, staleTime: 60_000 });
  const devices = change === "move" ? (withThem.data?.devices ?? []) : [];
  return { query: enabled ? withThem : undefined, others, housemates, devices };
}

function Questions({ home, draft }: { home: ReturnType<typeof useHome>; draft: Draft }): ReactNode {
  const deviceText = useDeviceText();
  const ask = (name: string, label: string): ReactNode => (
    <Choice key={name} label={label} required options={GOES} value={draft.values[name] ?? ""} onChange={(it) => draft.set(name, it)} />
  );
  const worn = home.devices.filter((it) => it.fate === "moves");
  return (
    <>
      {home.others.map((it) => ask(`with.${it.resident_key}`, t(`同住的 ${whoText(it)}`, `Housemate ${whoText(it)}`)))}
      {home.devices.filter((it) => it.is_optional).map((it) => ask(`take.${it.device_id}`, deviceText(it)))}
      {worn.length > 0 && <p className="m-0">{t("随身带走：", "Worn, and goes along: ")}{worn.map(deviceText).join("; ")}</p>}
      {home.query && <Loaded query={home.query}>{() => null}</Loaded>}
    </>
  );
}

function Fields({ change }: { change: string }): ReactNode {
  const word = useWord();
  return (
    <>
      {change === "away" && (
        <Field name="reason" label={t("离家原因", "Reason")} options={REASONS.map((code) => [code, word("absence.reason", code)] as const)} />
      )}
      {["hospital", "away"].includes(change) && (
        <Field
          name="days"
          label={t("从现在起的天数", "Days from now")}
          help={t("到期自动恢复监测。再次登记可延长。", "Monitoring then resumes by itself. Record it again to extend it.")}
          type="number"
          min={1}
          max={89}
          required
        />
      )}
      {change === "move" && (
        <>
          <Field name="address" label={t("新住址", "New address")} help={t("写明街道、社区、楼幢和门牌。", "With street, community, building and door.")} required maxLength={200} />
          <Field
            name="living"
            label={t("搬家后的居住情况", "With whom they live there")}
            options={[["", t("（不清楚）", "(not known)")], ...LIVING.map((code) => [code, word("resident.living", code)] as const)]}
          />
        </>
      )}
      {change === "death" && <Field name="day" type="date" max={date(nowUs())} label={t("去世日期", "Day of death")} required />}
      {["move", "leave", "death"].includes(change) && <Field name="note" label={t("消息来源或备注", "How it is known")} maxLength={200} />}
    </>
  );
}

interface Offer {
  /** Whom it may concern. Among several, the form asks. */
  people: Named[];
  /** Those of `CHANGES` that are possible now. */
  changes: (keyof typeof CHANGES)[];
}

function ChangeForm({ people, changes, onDone, onClose }: Offer & { onDone: (done: Api["LifeChange"]) => void; onClose: () => void }): ReactNode {
  const only = (all: string[]): string => (all.length === 1 ? (all[0] ?? "") : "");
  const keys = people.map((it) => it.resident_key);
  const initial: Values = { who: only(keys), change: only(changes), reason: "family", days: "14", day: date(nowUs()) };
  const draft = useDraft(`change.${keys.join()}.${changes.join()}`, initial);
  const { who: resident_key = "", change = "" } = draft.values;
  const home = useHome(change, resident_key, draft.values);
  async function submit(values: Values): Promise<void> {
    const { address, living, day, note, reason } = values;
    const untilUs = nowUs() + Number(values.days) * DAY_US;
    if (change === "away") return rpc("FieldWork/RecordAbsence", { resident_key, reason, until_us: untilUs, actor: actor() }).then(onClose);
    const departure = { housemates: home.housemates, rest_stays: home.query?.isSuccess, note };
    const devices = home.devices.filter((it) => it.is_optional && values[`take.${it.device_id}`] === "goes").map((it) => it.device_id);
    const own: Record<string, Input<"People/RecordChange">> = {
      hospital: { day: date(untilUs) },
      move: { ...departure, address, living, devices },
      leave: departure,
      death: { day, note },
    };
    const done = await rpc("People/RecordChange", { change, resident_key, ...own[change] });
    return done.correction_id > 0 ? onDone(done) : onClose();
  }
  const choose = (name: string, label: string, options: [string, string][]): ReactNode => (
    <Choice label={label} required wide options={options} value={draft.values[name] ?? ""} onChange={(it) => draft.set(name, it)} />
  );
  const cancel = <Button variant="secondary" onClick={onClose}>{t("取消", "Cancel")}</Button>;
  return (
    <Form draft={draft} submit={t("确认", "Confirm")} done={t("已登记", "It is recorded")} onSubmit={submit} actions={cancel}>
      {choose("who", t("是谁", "Who"), people.map((it) => [it.resident_key, whoText(it)]))}
      {choose("change", t("发生了什么", "What happened"), changes.map((it) => [it, CHANGES[it]]))}
      {change && <p className="form-text m-0">{effectOf(change)}</p>}
      <Fields change={change} />
      <Questions home={home} draft={draft} />
    </Form>
  );
}

function Result({ done, onClose }: { done: Api["LifeChange"]; onClose: () => void }): ReactNode {
  const deviceText = useDeviceText();
  const [moved, unused] = ["moves", "unused"].map((fate) => done.devices.filter((it) => it.fate === fate));
  const undo = (): Promise<void> => askFirst("People/UndoCorrection", { correction_id: done.correction_id }).then(onClose);
  return (
    <div className="stack">
      <p className="alert alert-success m-0">{done.address ? t(`已搬到：${done.address}`, `The new home is ${done.address}`) : t("已登记。", "It is recorded.")}</p>
      {Boolean(moved?.length) && <p className="m-0">{t("随人转移：", "Moved along: ")}{moved?.map(deviceText).join("; ")}</p>}
      {Boolean(unused?.length) && (
        <div>
          {t("这些设备已无人使用，请转给他人或拆除：", "These devices serve nobody now. Hand them on or remove them:")}
          <ul className="m-0">{unused?.map((it) => <li key={it.device_id}><Link to={devicePath(it.device_id)}>{deviceText(it)}</Link></li>)}</ul>
        </div>
      )}
      <div className="actions">
        <Button onClick={onClose}>{t("完成", "Done")}</Button>
        <ActionButton variant="secondary" run={undo} done={t("已撤销", "It is undone")}>{t("撤销", "Undo")}</ActionButton>
      </div>
    </div>
  );
}

/** The dialog outlasts its button, which goes when the change leaves nothing to offer. */
export function LifeChange({ title = TITLE, isUrged, ...offer }: Offer & { title?: string; isUrged?: boolean }): ReactNode {
  const [opened, setOpened] = useState<Offer>();
  const [done, setDone] = useState<Api["LifeChange"]>();
  function close(): void {
    setOpened(undefined);
    setDone(undefined);
  }
  return (
    <>
      {offer.people.length > 0 && offer.changes.length > 0 && (
        <Button size="sm" className="life-change" variant={isUrged ? "primary" : "secondary"} onClick={() => setOpened(offer)}>{title}</Button>
      )}
      {opened && (
        <Dialog title={TITLE} onClose={close}>
          {done ? <Result done={done} onClose={close} /> : <ChangeForm {...opened} onDone={setDone} onClose={close} />}
        </Dialog>
      )}
    </>
  );
}

/** What a portrait offers. */
export function changesOf({ status, restricted, absences }: Api["PersonPortrait"]): Offer["changes"] {
  if (status === "deceased") return [];
  if (status === "moved") return ["move", "death"];
  const isAway = absences.some((it) => it.from_us <= nowUs() + 300e6);
  return [...(restricted ? [] : (["hospital", "away"] as const)), ...(isAway ? (["return"] as const) : []), "move", "leave", "death"];
}

/** What a case offers once it has an outcome. */
export function ChangeAfterCase({ alert }: { alert: Api["Alert"] }): ReactNode {
  const people = alert.occupants.slice(0, alert.is_personal ? 1 : undefined).filter((it) => it.resident_key && it.whereabouts !== "deceased");
  const urged = (["hospital", "death"] as const).find((it) => it === alert.life_change);
  const title = urged && { hospital: t("登记住院", "Record the stay in hospital"), death: t("登记去世", "Record the death") }[urged];
  return (
    <div className="actions">
      <LifeChange people={people} changes={urged ? [urged] : ["hospital", "away", "move", "leave", "death"]} title={title} isUrged={urged !== undefined} />
      {urged && people.length > 0 && (
        <span className="form-text m-0">{t("不登记，空屋会继续产生无活动预警和任务。", "Until then, an empty home goes on raising inactivity cases and tasks.")}</span>
      )}
    </div>
  );
}
