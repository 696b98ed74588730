/** One device, and the form that adds, moves or hands it over. */

import { useState, type ReactNode } from "react";
import { Link } from "wouter";
import { rpc, type Api } from "../../api/client";
import { askFirst } from "../../api/protection";
import { useRpc } from "../../api/queries";
import { actor, can } from "../../api/session";
import { t } from "../../i18n";
import { navigate } from "../../shell/location";
import { ActionButton } from "../../ui/actions";
import { dateTime, percent, UNKNOWN } from "../../ui/format";
import { FormButton } from "../../ui/FormButton";
import { Field } from "../../ui/forms";
import { Facts, Panel } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { casePath } from "../desk/facts";
import { titleOf } from "../people/codes";
import { addressText, ageText, joined, nameText, personPath } from "../people/describe";
import { PersonPicker } from "../people/PersonPicker";
import { TasksAbout } from "../tasks/TaskLists";
import { devicePath } from "../tasks/words";
import { addressOf, stateOf } from "./deviceState";
import { NONE, useCodes } from "./words";

type Entry = Api["DeviceEntry"];

/** Without a device it adds one. */
export function DeviceForm({ device }: { device?: Entry }): ReactNode {
  const [person, setPerson] = useState<Api["Person"]>();
  const kinds = useRpc("Feeds/ListCodes", { columns: ["device.kind"] }, { staleTime: Infinity }).data?.columns[0]?.codes ?? [];
  const { device_id = "", kind = "", model = "", room = "" } = device ?? {};
  const initial = { device_id, kind, model, room, worn: device?.has_wearer ? "yes" : "" };
  async function submit({ worn, ...fields }: typeof initial): Promise<void> {
    await askFirst("Feeds/SetDevice", { ...fields, is_new: !device, resident_key: person?.resident_key, is_worn: Boolean(person && worn) });
    setPerson(undefined);
    navigate(devicePath(fields.device_id.trim()));
  }
  const title = device ? t("移机或换人", "Move or hand over") : t("添加设备", "Add a device");
  return (
    <FormButton title={title} name={`device.${device_id}`} initial={initial} onSubmit={submit} done={t("已登记", "It is registered")}>
      {!device && <Field name="device_id" label={t("设备编号", "Device number")} maxLength={64} required />}
      <Field name="kind" label={t("类型", "Kind")} options={kinds.map((it) => [it.code, titleOf(it)])} required />
      <Field name="model" label={t("型号", "Model")} />
      <PersonPicker label={t("装在谁家", "In whose home")} onPick={setPerson} />
      {person && (
        <>
          <p className="alert alert-info py-2">{joined(nameText(person), ageText(person.age), addressText(person.home))}</p>
          <Field name="worn" type="checkbox" label={t("由此人佩戴或使用（手表、床垫）", "This person wears it, or sleeps on it")} />
        </>
      )}
      <Field name="room" label={t("房间", "Room")} />
    </FormButton>
  );
}

function Steps({ device }: { device: Entry }): ReactNode {
  const { device_id } = device;
  const setHealth = (health: string) => () => rpc("Feeds/SetDevice", { device_id, health });
  const drill = async (): Promise<void> => navigate(casePath((await rpc("Alerts/Drill", { device_id, actor: actor() })).alert_id));
  const effect = t(
    "值班台会响铃，家属和指挥中心会收到注明“演练”的通知，办结时记为测试。它不检验传感器本身。",
    "The desk rings, and the family and the centre get a notice that says “drill”. It closes as a test. It does not test the sensor itself.",
  );
  return (
    <>
      {can("work_on_cases") && can("see_cases") && device.state !== "removed" && <ActionButton run={drill} confirm={effect}>{t("发起演练", "Raise a drill alarm")}</ActionButton>}
      {can("see_people") && <DeviceForm device={device} />}
      {["removed", "faulty"].includes(device.state) && device.health !== "ok" && (
        <ActionButton variant="secondary" run={setHealth("ok")}>{t("恢复使用", "Back in service")}</ActionButton>
      )}
      {device.state !== "removed" && (
        <ActionButton variant="secondary" run={setHealth("removed")} confirm={t("此后不再监测它是否在线。", "Nobody is told any more when it falls silent.")}>
          {t("登记拆除", "Record its removal")}
        </ActionButton>
      )}
    </>
  );
}

export function Device({ id }: { id: string }): ReactNode {
  const kindOf = useCodes("device.kind");
  const link = (it: Api["Person"]): ReactNode => <Link key={it.resident_key} to={personPath(it.resident_key)} className="me-2 d-inline-block py-1">{nameText(it)}</Link>;
  const content = ({ device, people }: Api["DevicePage"]): ReactNode =>
    device && (
      <>
        <Panel title={joined(kindOf(device.kind), id)} actions={<Steps device={device} />}>
          <Facts
            facts={[
              [t("状态", "State"), stateOf(device)],
              [t("最近上报", "Last seen"), dateTime(device.seen_us)],
              [t("电量", "Battery"), device.battery === undefined ? UNKNOWN : percent(device.battery / 100)],
              [t("型号", "Model"), device.model || NONE],
              [t("安装地址", "Address"), joined(addressText(people[0]?.home) || addressOf(device), device.room)],
              [device.has_wearer ? t("佩戴人", "Wearer") : t("住户", "Occupants"), people.length > 0 ? people.map(link) : NONE],
            ]}
          />
        </Panel>
        {can("work_on_cases") && <TasksAbout about={id} />}
      </>
    );
  return <Loaded query={useRpc("Feeds/GetDevice", { device_id: id }, { refetchInterval: 10_000 })}>{content}</Loaded>;
}
