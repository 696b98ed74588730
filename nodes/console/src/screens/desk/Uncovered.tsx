/** Dangers that have lost their protection: the question before a change, and the warning above every screen. */

import "./desk.css";

import { useState, type ReactNode } from "react";
import { Button } from "react-bootstrap";
import { rpc, type Api } from "../../api/client";
import { connection } from "../../api/live";
import { question } from "../../api/protection";
import { actor, can } from "../../api/session";
import { labels, t } from "../../i18n";
import { useStore } from "../../store";
import { ActionButton } from "../../ui/actions";
import { Dialog } from "../../ui/layout";
import { modelLabel } from "../models/words";
import { roleLabel } from "./phrases";
import { eventKindLabel, kindLabel } from "./words";

type Loss = Api["Uncovered"];

const COMMA = t("、", ", ");
const otherLabel = labels({
  any_alarm: t("各类报警", "Any alarm"), notices: t("通知", "Notices"), presence: t("有人活动", "Any movement"),
  day: t("白天", "by day"), night: t("夜间", "at night"), in_bed: t("在床", "in bed"), not_out_of_bed: t("未离床", "not out of bed"),
});
const dangerLabel = (danger: string): string => otherLabel(kindLabel(danger));
const dangersOf = (all: Loss[]): string[] => [...new Set(all.map((it) => it.danger))];

function lossText({ means, lost }: Loss): string {
  const list = (label: (code: string) => string): string => lost.map((it) => it.split("+").map(label).join(" + ")).join(COMMA);
  if (means === "rule") {
    const kinds = list((it) => otherLabel(eventKindLabel(it)));
    return t(`没有规则对这些数据报警：${kinds}`, `No rule opens a case from: ${kinds}`);
  }
  if (means === "model") return t(`模型不再报警：${list(modelLabel)}`, `No model opens a case in place of: ${list(modelLabel)}`);
  if (means === "source") return t(`不再从数据源接收：${list(String)}`, `Nothing of it arrives from: ${list(String)}`);
  if (means === "device") return t(`${list(String)} 台设备将被移除、失去住址或改为其他类型`, `Devices that are removed, or lose their place or kind: ${list(String)}`);
  if (lost.length === 0) return t("没有能通知所有人的渠道", "No channel reaches everybody");
  return t(`没有渠道通知：${list(roleLabel)}`, `No channel reaches: ${list(roleLabel)}`);
}

function Losses({ all, action }: { all: Loss[]; action?: (danger: string) => ReactNode }): ReactNode {
  return (
    <ul className="list-unstyled stack gap-2">
      {dangersOf(all).map((danger) => (
        <li key={danger} className="d-flex gap-3 justify-content-between align-items-center text-break">
          <div>
            <strong>{dangerLabel(danger)}</strong>
            {all.filter((it) => it.danger === danger).map((it) => <div key={it.means} className="small">{lossText(it)}</div>)}
          </div>
          {action?.(danger)}
        </li>
      ))}
    </ul>
  );
}

function Question(): ReactNode {
  const asked = useStore(question);
  if (!asked) return null;
  return (
    <Dialog title={t("此修改会使险情失去防护", "This change leaves dangers uncovered")} onClose={() => asked.answer(false)}>
      <Losses all={asked.uncovered} />
      <div className="actions">
        <Button onClick={() => asked.answer(false)}>{t("取消，保留防护", "Cancel and keep the protection")}</Button>
        <Button variant="danger" onClick={(event) => event.detail < 2 && asked.answer(true)}>{t("仍然修改", "Change it anyway")}</Button>
      </div>
    </Dialog>
  );
}

function Acknowledge({ danger }: { danger: string }): ReactNode {
  const name = dangerLabel(danger);
  return (
    <ActionButton
      size="sm"
      variant="secondary"
      className="flex-shrink-0"
      run={() => rpc("Cluster/AcknowledgeUncovered", { dangers: [danger], actor: actor() })}
      confirm={t(`“${name}”仍然没有防护，但不再提示。将记下您的姓名。`, `“${name}” stays uncovered, and the warning ends. Your name is recorded.`)}
    >
      {t("接受此风险", "Acknowledge")}
    </ActionButton>
  );
}

function Warning({ all }: { all: Loss[] }): ReactNode {
  const [isOpen, setOpen] = useState(false);
  const title = t("失去防护的险情", "Uncovered dangers");
  return (
    <div className="alarm-warning bg-danger-subtle text-danger-emphasis">
      <span role="alert"><strong>{title}{t("：", ": ")}</strong>{dangersOf(all).map(dangerLabel).join(COMMA)}</span>
      <Button size="sm" variant="secondary" onClick={() => setOpen(true)}>{t("查看缺失的防护", "See what is lost")}</Button>
      {isOpen && (
        <Dialog title={title} onClose={() => setOpen(false)}>
          <p>{t("防护恢复或值班主管逐项接受之前，会一直提示。", "Each is shown until it is covered again, or a duty manager acknowledges it.")}</p>
          <Losses all={all} action={can("set_duty") ? (danger) => <Acknowledge danger={danger} /> : undefined} />
        </Dialog>
      )}
    </div>
  );
}

export default function Uncovered(): ReactNode {
  const all = useStore(connection).status?.uncovered ?? [];
  return (
    <>
      {all.length > 0 && <Warning all={all} />}
      <Question />
    </>
  );
}
