/** The outbox: what waits, what was refused, and what the node has taken. */

import type { ReactNode } from "react";
import { Button } from "react-bootstrap";
import { Link } from "wouter";
import { t } from "../../i18n";
import { useStore } from "../../store";
import { ActionButton } from "../../ui/actions";
import { dateTime } from "../../ui/format";
import { Empty, Tag } from "../../ui/layout";
import { joined } from "../people/describe";
import { titleOf, useScales } from "./Assessment";
import { discard, outbox, receipts, retry, type Entry, type Receipt } from "./outbox";
import { Paged } from "./Paged";
import { assessPath, findingLabel, markOf, visitPath } from "./words";

const LOST = t("被退回的记录没有上报，删除后无法找回。", "The node does not have what it refused, so this is lost for good.");
const KINDS = { visit: t("走访", "Visit"), assessment: t("评估", "Assessment"), mark: t("转移", "Evacuation") };

function Waiting({ entry }: { entry: Entry }): ReactNode {
  const scales = useScales().data;
  const {
    id,
    refusal,
    input: { resident_key: key = "", happened_us },
  } = entry;
  const scale = entry.kind === "assessment" ? scales?.find((each) => each.id === entry.input.scale) : undefined;
  const answers = (entry.kind === "assessment" && entry.input.answers) || {};
  const open = scale?.groups.flatMap((group) => group.questions).filter((question) => !(question.id in answers)) ?? [];
  const [what, form] =
    entry.kind === "visit"
      ? [findingLabel(entry.input.finding ?? ""), `${visitPath(key)}?correct=${id}`]
      : entry.kind === "assessment"
        ? [scale && titleOf(scale), `${assessPath(key)}?scale=${entry.input.scale}&correct=${id}`]
        : [markOf(entry.input.state).title];
  return (
    <div className="field-work-row">
      <span className="heading">
        <strong>{joined(entry.who, KINDS[entry.kind])}</strong>
        {refusal === undefined ? (
          <Tag tone="info">{t("待发送", "Unsent")}</Tag>
        ) : (
          <Tag tone="danger">{t("被退回", "Refused")}</Tag>
        )}
      </span>
      <span>{joined(dateTime(happened_us), what)}</span>
      {refusal !== undefined && (
        <>
          <p className="alert alert-danger my-1 py-2">
            {t("退回原因：", "Why: ")}
            {refusal}
          </p>
          {open.length > 0 && (
            <p className="mb-1">
              {t("没有答案的题目：", "Unanswered: ")}
              {open.map(titleOf).join(t("；", "; "))}
            </p>
          )}
          <div className="actions">
            {form && (
              <Link to={form} className="btn btn-primary">
                {t("修改", "Correct")}
              </Link>
            )}
            <Button variant="secondary" onClick={() => retry(entry)}>
              {t("重发", "Send again")}
            </Button>
            <ActionButton variant="secondary" run={() => discard(id)} confirm={LOST}>
              {t("删除", "Delete")}
            </ActionButton>
          </div>
        </>
      )}
    </div>
  );
}

function Sent({ receipt: { who, kind, atUs, result } }: { receipt: Receipt }): ReactNode {
  const { band, total } = result ?? {};
  return (
    <div className="field-work-row">
      <span className="heading">
        <strong>{joined(who, KINDS[kind])}</strong>
        <Tag tone="success">{t("已上报", "Sent")}</Tag>
      </span>
      <span className="form-text m-0">{dateTime(atUs)}</span>
      {band && (
        <span>
          <strong>{joined(titleOf(band), total !== undefined && t(`${total} 分`, `score ${total}`))}</strong>{" "}
          {t(band.advice_zh, band.advice)}
        </span>
      )}
    </div>
  );
}

export function Unsent(): ReactNode {
  const entries = useStore(outbox).toSorted((a, b) => Number(a.refusal === undefined) - Number(b.refusal === undefined));
  const sent = useStore(receipts);
  // The end of an evacuation refuses all of its unsent marks at once.
  const marks = entries.filter(({ kind, refusal }) => kind === "mark" && refusal !== undefined);
  return (
    <>
      {entries.length === 0 ? (
        <Empty title={t("没有待发送的记录", "Nothing is waiting to be sent")}>
          {t("没有网络时，记录先存在这里，联网后自动发送。", "Without a network, records wait here and go out by themselves.")}
        </Empty>
      ) : (
        <p className="m-0">
          {t(
            "这些记录只存在本机。联网并打开本页面后会自动发送；退出登录不会丢失，但请勿清除浏览器数据。",
            "These are only on this device, and go out when the console is open and has a network. Signing out keeps them; clearing the browser's data does not.",
          )}
        </p>
      )}
      <Paged items={entries} keyOf={({ id }) => id}>
        {(entry) => <Waiting entry={entry} />}
      </Paged>
      {marks.length > 1 && (
        <ActionButton variant="secondary" run={() => marks.forEach(({ id }) => discard(id))} confirm={LOST}>
          {t(`删除 ${marks.length} 个被退回的转移标记`, `Delete the ${marks.length} refused marks`)}
        </ActionButton>
      )}
      {sent.length > 0 && <h2 className="m-0">{t("最近上报的", "Sent lately")}</h2>}
      <Paged items={sent} keyOf={({ id }) => id}>
        {(receipt) => <Sent receipt={receipt} />}
      </Paged>
    </>
  );
}
