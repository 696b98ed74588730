/** Who was notified of a case, and who did what. */

import type { ReactNode } from "react";
import type { Api } from "../../api/client";
import { t } from "../../i18n";
import { HIDDEN, number, timeWithSeconds } from "../../ui/format";
import { Panel, Tag } from "../../ui/layout";
import { Table } from "../../ui/Table";
import { joined } from "../people/describe";
import type { Case } from "./facts";
import { calleeName, nameWithRole, useCallees } from "./names";
import { levelLabel, momentText, receiptLabel, roleLabel, withLocalTimes } from "./phrases";
import { workLabel } from "./words";

export const recipients = (alert: Case): Api["Told"][] => alert.told.filter((each) => !each.is_barred);

/** The node puts a person's key between Unicode isolates, and so the role that may follow it. A note has none. */
const PERSON = /\u2068([^\u2069]*)\u2069(?:\u2068(?: \(|（)([^\u2069]*)[)）]\u2069)?/gu;

function delivery(told: Api["Told"]): ReactNode {
  if (told.receipt === "failed") return <Tag tone="danger">{receiptLabel(told.receipt)}</Tag>;
  if (told.reached_us)
    return (
      <>
        <Tag tone="success">
          {t("已送达", "Delivered")} {timeWithSeconds(told.reached_us)}
        </Tag>{" "}
        {told.receipt && receiptLabel(told.receipt)}
      </>
    );
  const attempts = told.attempts > 0 && t(`已尝试 ${told.attempts} 次`, `${told.attempts} attempts`);
  return (
    <>
      <Tag tone="warning">{t("未送达", "Not delivered")}</Tag> {joined(attempts, told.error)}
    </>
  );
}

export function History({ alert }: { alert: Case }): ReactNode {
  const { people } = useCallees(alert);
  function what(step: Api["Transition"]): string {
    if (!step.reason && alert.hidden.includes("history.reason")) return HIDDEN;
    const named = step.reason.replace(PERSON, (_, person: string, role = "") =>
      alert.calls.some((call) => call.at_us === step.at_us && call.whom === person)
        ? calleeName(alert, people, person)
        : nameWithRole(alert, person, role),
    );
    return step.actor_role === "machine" ? withLocalTimes(named) : named;
  }
  const older = number(alert.history_left_out);
  return (
    <>
      <Panel title={t("经过", "History")}>
        <ol className="desk-history">
          {alert.history.map((step, at) => (
            <li key={at}>
              <time>{momentText(step.at_us)}</time>
              <div>
                <strong>
                  {step.actor_role === "machine" ? roleLabel("machine") : nameWithRole(alert, step.actor, step.actor_role)}
                </strong>{" "}
                {step.from !== step.to && <Tag>{workLabel(step.to)}</Tag>} {what(step)}
              </div>
            </li>
          ))}
        </ol>
        {alert.history_left_out > 0 && <p>{t(`另有 ${older} 条经过未显示。`, `${older} more steps are not shown.`)}</p>}
        <details className="text-body-secondary small text-break">
          <summary className="py-1">
            {t("预警编号", "Case")} {alert.alert_id}
          </summary>
          {t("设备", "Devices")}: {alert.devices.join(", ") || "—"}
          <br />
          {t("依据事件", "Evidence")}: {alert.evidence.join(", ") || "—"}
        </details>
      </Panel>
      {recipients(alert).length > 0 && (
        <Panel title={t("通知对象", "Recipients")}>
          <Table
            plain
            label={t("通知对象", "Recipients")}
            rows={recipients(alert)}
            columns={[
              { title: t("对象", "Who"), cell: (told) => nameWithRole(alert, told.person, told.role) },
              { title: t("级别", "Level"), cell: (told) => levelLabel(String(told.level)) },
              { title: t("通知", "Notice"), cell: delivery },
            ]}
          />
        </Panel>
      )}
    </>
  );
}
