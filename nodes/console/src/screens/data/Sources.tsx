/** The platforms, brokers, databases and folders that the cluster reads, and what has come from each. */

import type { ReactNode } from "react";
import { Link, useLocation } from "wouter";
import type { Api } from "../../api/client";
import { askFirst } from "../../api/protection";
import { useRpc } from "../../api/queries";
import { labels, t } from "../../i18n";
import { ActionButton } from "../../ui/actions";
import { dateTime, number, UNKNOWN } from "../../ui/format";
import { Empty, Panel, Tag } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { Table } from "../../ui/Table";
import { LetterTable } from "./DeadLetters";
import { Preview, SourceForm, TRANSPORTS } from "./SourceForm";
import { NONE } from "./words";

type Status = Api["SourceStatus"];

const POLLING = { refetchInterval: 3000 };
const transportLabel = labels({ ...TRANSPORTS, database: t("数据库", "Database"), folder: t("文件夹", "Folder") });

function stateOf({ state, error }: Status): ReactNode {
  if (error) return <div className="data-text"><Tag tone="danger">{t("故障", "Failing")}</Tag> {error}</div>;
  return state === "ok" ? <Tag tone="success">{t("正常", "Working")}</Tag> : <Tag>{t("等待中", "Waiting")}</Tag>;
}

function SourceTable({ sources }: { sources: Status[] }): ReactNode {
  const counts = [
    [t("收到消息", "Received"), "received"],
    [t("入库事件", "Stored"), "stored"],
    [t("重复", "Duplicates"), "duplicates"],
    [t("无法读取", "Not understood"), "not_understood"],
    [t("签名错误", "Wrong signatures"), "wrong_signatures"],
    [t("超限", "Over a limit"), "over_limit"],
  ] as const;
  return (
    <Table
      label={t("数据源", "Sources")}
      rows={sources}
      empty={<Empty title={t("还没有接入任何平台", "No sender is connected yet")} />}
      columns={[
        { title: t("数据源", "Source"), cell: (it) => <><Link to={`/data/sources/${encodeURIComponent(it.name)}`}>{it.name}</Link> {transportLabel(it.transport)}</> },
        { title: t("状态", "State"), cell: stateOf },
        ...counts.map(([title, field]) => ({ title, cell: (it: Status) => number(it[field]), numeric: true })),
        { title: t("延迟（秒）", "Lag in s"), cell: (it) => (it.lag_ms === undefined ? UNKNOWN : number(it.lag_ms / 1000)), numeric: true },
        { title: t("最近收到", "Last received"), cell: (it) => (it.last_received_us ? dateTime(it.last_received_us) : NONE) },
      ]}
    />
  );
}

export function Sources(): ReactNode {
  const query = useRpc("Sources/List", {}, POLLING);
  return (
    <Panel title={t("平台接入", "Sources")} className="data-table" actions={query.data && <SourceForm profiles={query.data.profiles} />}>
      <Loaded query={query}>{(list) => <SourceTable sources={list.sources} />}</Loaded>
    </Panel>
  );
}

export function Source({ name }: { name: string }): ReactNode {
  const query = useRpc("Sources/Get", { name }, POLLING);
  const profiles = useRpc("Sources/List", {}).data?.profiles ?? [];
  const [, go] = useLocation();
  async function remove(): Promise<void> {
    await askFirst("Sources/Remove", { name });
    go("/data/sources");
  }
  const unread = t("最近无法读取的消息", "The last messages that were not understood");
  const content = ({ status, settings, letters }: Api["SourceDetail"]): ReactNode => status && (
    <>
      <Panel title={name} className="data-table" actions={settings && (
        <>
          <SourceForm profiles={profiles} name={name} before={settings} />
          <ActionButton variant="secondary" run={remove} confirm={t("此后收不到这些设备的报警。", "The alarms of its devices will no longer arrive.")}>{t("删除", "Remove")}</ActionButton>
        </>
      )}>
        <SourceTable sources={[status]} />
        <Table label={t("分区", "Partitions")} rows={status.partitions} empty={<></>} columns={[
          { title: t("分区", "Partition"), cell: (it) => `${it.topic}/${it.partition}` },
          { title: t("下一位点", "Next offset"), cell: (it) => number(it.next_offset), numeric: true },
          { title: t("积压条数", "Records that wait"), cell: (it) => number(it.lag), numeric: true },
        ]} />
      </Panel>
      {status.transport in TRANSPORTS && (
        <>
          <Panel title={unread} className="data-table"><LetterTable label={t("消息", "Messages")} letters={letters} /></Panel>
          <Panel title={t("试读一条消息", "Try a message")}>
            <Preview of={{ name }} profile={profiles.find((it) => it.name === settings?.profile)} hasTopic={status.transport !== "http"} />
          </Panel>
        </>
      )}
    </>
  );
  return <Loaded query={query}>{content}</Loaded>;
}
