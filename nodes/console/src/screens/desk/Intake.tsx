/** Whether events are coming in, so that a quiet queue can be told from a broken one. */

import type { ReactNode } from "react";
import { useRpc } from "../../api/queries";
import { labels, t } from "../../i18n";
import { dateTime, HIDDEN, number, timeWithSeconds } from "../../ui/format";
import { Empty, Facts, Panel, Tag } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { Table } from "../../ui/Table";
import { useSummary, type Summary } from "./summary";
import { eventKindLabel } from "./words";

const EVERY_MS = 5000;
const EVENTS_MAX = 20;

const stateLabel = labels({ up: t("正常", "Up"), down: t("无应答", "Down"), catching_up: t("追赶中", "Catching up") });

function Nodes(): ReactNode {
  const status = useRpc("Cluster/Status", {}, { refetchInterval: EVERY_MS });
  return (
    <Loaded query={status}>
      {({ members, leader_id, diverged }) => (
        <Table
          label={t("节点", "Nodes")}
          rows={members}
          columns={[
            { title: t("节点", "Node"), cell: ({ id }) => `${id} ${id === leader_id ? t("（主节点）", "(leader)") : ""}` },
            {
              title: t("状态", "State"),
              cell: ({ id, state }) =>
                diverged.some((each) => each.id === id) ? (
                  <Tag tone="danger">{t("已停止服务", "Out of service")}</Tag>
                ) : (
                  <Tag tone={state === "up" ? "success" : "danger"}>{stateLabel(state)}</Tag>
                ),
            },
            { title: t("最近应答", "Last heard"), cell: (member) => dateTime(member.last_heard_us) },
            { title: t("地址", "Address"), cell: (member) => member.http },
          ]}
        />
      )}
    </Loaded>
  );
}

function counts(summary: Summary): ReactNode {
  return (
    <Facts
      facts={[
        [t("每秒事件", "Events a second"), number(summary.events_per_s)],
        [t("事件总数", "Events in all"), number(summary.events_total)],
        [t("已办结预警", "Closed cases"), number(summary.alerts_closed)],
        [t("居民", "Residents"), number(summary.residents)],
        [t("住房", "Homes"), number(summary.dwellings)],
        [t("设备", "Devices"), number(summary.devices)],
      ]}
    />
  );
}

function events(summary: Summary): ReactNode {
  const why = summary.events_total
    ? t("逐条事件只向可查看全区的账号显示。", "Single events are shown only to those who see the whole district.")
    : t("请数据接入管理员连接设备。", "Ask the feed manager to connect the devices.");
  return (
    <Table
      label={t("最近事件", "Latest events")}
      rows={summary.events_recent.slice(0, EVENTS_MAX)}
      empty={<Empty title={t("没有可显示的事件", "No events to show")}>{why}</Empty>}
      columns={[
        { title: t("时间", "Time"), cell: (event) => timeWithSeconds(event.ts) },
        { title: t("设备", "Device"), cell: (event) => event.device_id },
        { title: t("类型", "Kind"), cell: (event) => eventKindLabel(event.kind) },
        { title: t("数值", "Value"), cell: (event) => (event.value === null ? HIDDEN : number(event.value)), numeric: true },
      ]}
    />
  );
}

export function Intake(): ReactNode {
  const summary = useSummary(EVERY_MS);
  return (
    <div className="columns">
      <div className="stack">
        <Panel title={t("全区接入", "The whole district")}>
          <Loaded query={summary}>{counts}</Loaded>
        </Panel>
        <Panel title={t("节点", "Nodes")}>
          <Nodes />
        </Panel>
      </div>
      <Panel title={t(`最近 ${EVENTS_MAX} 条事件`, `The latest ${EVENTS_MAX} events`)}>
        <Loaded query={summary}>{events}</Loaded>
      </Panel>
    </div>
  );
}
