/** Devices with their health. */

import type { ReactNode } from "react";
import { Link, useSearchParams } from "wouter";
import { usePages } from "../../api/queries";
import { can } from "../../api/session";
import { t } from "../../i18n";
import { navigate } from "../../shell/location";
import { dateTime, number, percent, UNKNOWN } from "../../ui/format";
import { Field, Form, useDraft, type Draft } from "../../ui/forms";
import { Empty, Panel } from "../../ui/layout";
import { Loaded, More } from "../../ui/Loaded";
import { PlacePicker } from "../../ui/PlacePicker";
import { Table } from "../../ui/Table";
import { devicePath, devicesPath } from "../tasks/words";
import { DeviceForm } from "./Device";
import { addressOf, stateOf, STATES } from "./deviceState";
import { NONE, useCodes } from "./words";

const REFRESH_MS = 30_000;

export function Devices(): ReactNode {
  const [search] = useSearchParams();
  const read = (name: string): string => search.get(name) ?? "";
  const filter = { state: read("state"), kind: read("kind"), region: read("region"), words: read("words") };
  const to = (changed: Record<string, string>): string => `${devicesPath()}?${new URLSearchParams({ ...filter, ...changed })}`;
  const pages = usePages("Feeds/ListDevices", filter, { refetchInterval: REFRESH_MS });
  const [kindOf, typed] = [useCodes("device.kind"), useDraft("devices", { words: filter.words })];
  const chosen: Draft = { values: filter, set: (name, value) => navigate(to({ [name]: value })), reset: () => undefined };
  const { states, kinds = [] } = pages.data?.[0] ?? {};
  const link = (code: string, title: string, count?: number): ReactNode => (
    <Link
      key={code}
      to={to({ state: code })}
      className={`btn btn-${code === filter.state ? "primary" : "secondary"}`}
      aria-current={code === filter.state}
    >
      {title} {states && <strong>{number(count ?? 0)}</strong>}
    </Link>
  );
  const empty = Object.values(filter).some(Boolean) ? (
    <Empty title={t("没有这样的设备", "There is no such device")}>
      <Link to={devicesPath()}>{t("清除筛选", "Clear the filters")}</Link>
    </Empty>
  ) : (
    <Empty title={t("还没有设备", "There is no device yet")}>
      {can("send_rows") && <Link to="/data">{t("导入设备安装清单", "Import the list of installed devices")}</Link>}
    </Empty>
  );
  return (
    <>
      <nav className="actions" aria-label={t("设备状态", "States")}>
        {link(
          "",
          t("全部", "All"),
          Object.values(states ?? {}).reduce((sum, count) => sum + count, 0),
        )}
        {STATES.map(([code, title]) => link(code, title, states?.[code]))}
      </nav>
      <Panel title={t("设备", "Devices")} className="data-table" actions={can("see_people") && <DeviceForm />}>
        <div className="stack">
          <Form
            draft={typed}
            inline
            variant="secondary"
            submit={t("查找", "Find")}
            onSubmit={({ words }) => navigate(to({ words: words.trim() }))}
          >
            <PlacePicker label={t("范围", "Place")} value={filter.region} onChange={(code) => chosen.set("region", code)} />
            <Field
              draft={chosen}
              name="kind"
              label={t("类型", "Kind")}
              options={[["", t("全部", "All")], ...kinds.map((kind) => [kind, kindOf(kind)] as const)]}
            />
            <Field name="words" type="search" label={t("设备编号", "Device number")} />
          </Form>
          <Loaded query={pages}>
            {(all) => (
              <Table
                label={t("设备", "Devices")}
                rows={all.flatMap((page) => page.devices)}
                rowKey={(device) => device.device_id}
                columns={[
                  { title: t("设备编号", "Number"), cell: (device) => <Link to={devicePath(device.device_id)}>{device.device_id}</Link> },
                  { title: t("类型", "Kind"), cell: (device) => kindOf(device.kind) || UNKNOWN },
                  { title: t("型号", "Model"), cell: (device) => device.model || NONE },
                  { title: t("状态", "State"), cell: stateOf },
                  { title: t("最近上报", "Last seen"), cell: (device) => dateTime(device.seen_us) },
                  {
                    title: t("电量", "Battery"),
                    numeric: true,
                    cell: ({ battery }) => (battery === undefined ? UNKNOWN : percent(battery / 100)),
                  },
                  { title: t("安装地址", "Address"), cell: (device) => <div className="data-text">{addressOf(device)}</div> },
                  { title: t("房间", "Room"), cell: (device) => device.room || NONE },
                  { title: t("佩戴人", "Wearer"), cell: (device) => (device.has_wearer ? t("已登记", "Named") : NONE) },
                ]}
                empty={empty}
              />
            )}
          </Loaded>
        </div>
        <More query={pages} />
      </Panel>
    </>
  );
}
