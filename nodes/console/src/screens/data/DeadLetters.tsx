/** Messages of devices and rows of feeds that were refused. */

import type { ReactNode } from "react";
import type { Api } from "../../api/client";
import { usePages } from "../../api/queries";
import { labels, t } from "../../i18n";
import { dateTime, HIDDEN, number } from "../../ui/format";
import { Empty, Panel } from "../../ui/layout";
import { Loaded, More } from "../../ui/Loaded";
import { Table } from "../../ui/Table";
import { NONE } from "./words";

type Letter = Api["DeadLetter"];

const PAGE = 50;
const REFRESH_MS = 30_000;

const doorLabel = labels({
  mqtt: t("设备（MQTT）", "Device (MQTT)"),
  http: t("接口（HTTP）", "HTTP"),
  grpc: t("接口（gRPC）", "gRPC"),
  kafka: "Kafka",
  feed: t("部门报送", "Feed"),
});

const textOf = (letter: Letter, field: "source" | "reason" | "payload"): string =>
  letter.hidden.includes(field) ? HIDDEN : letter[field] || NONE;

function payloadOf(letter: Letter): ReactNode {
  if (letter.hidden.includes("payload") || !letter.payload) return textOf(letter, "payload");
  return (
    <details className="data-more">
      <summary>{t(`开头（共 ${number(letter.bytes)} 字节）`, `Beginning (of ${number(letter.bytes)} bytes)`)}</summary>
      <pre className="m-0">{letter.payload}</pre>
    </details>
  );
}

export function LetterTable({ label, letters }: { label: string; letters: Letter[] }): ReactNode {
  return (
    <Table
      label={label}
      rows={letters}
      columns={[
        { title: t("最近一次", "Last"), cell: (letter) => dateTime(letter.last_us) },
        { title: t("渠道", "Came by"), cell: (letter) => doorLabel(letter.door) },
        { title: t("发送方", "Sender"), cell: (letter) => textOf(letter, "source") },
        { title: t("原因", "Why"), cell: (letter) => <div className="data-text">{textOf(letter, "reason")}</div> },
        { title: t("次数", "Times"), numeric: true, cell: (letter) => number(letter.times) },
        { title: t("内容", "Content"), cell: payloadOf },
      ]}
      empty={<Empty title={t("没有被拒收的消息", "Nothing was refused")} />}
    />
  );
}

export function DeadLetters(): ReactNode {
  const pages = usePages("Feeds/DeadLetters", { limit: PAGE }, { refetchInterval: REFRESH_MS });
  const [title, discarded] = [t("拒收的消息", "Dead letters"), pages.data?.[0]?.discarded ?? 0];
  return (
    <Panel title={title} className="data-table">
      <p>
        {t(
          "设备和部门接口发来、但无法读取的消息。请把原因转告对方的技术人员，改正后重发。",
          "What devices and feeds sent and could not be read. Pass the reason on to the sender.",
        )}
        {discarded > 0 && t(`更早的 ${number(discarded)} 条已不再保留。`, ` ${number(discarded)} older ones are no longer kept.`)}
      </p>
      <Loaded query={pages}>
        {(read) => <LetterTable label={title} letters={read.flatMap((page) => page.letters)} />}
      </Loaded>
      <More query={pages} />
    </Panel>
  );
}
