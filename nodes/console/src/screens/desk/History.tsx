/** Who was notified of a case, and who did what. */

import type { ReactNode } from "react";
import type { Api } from "../../api/client";
import { t } from "../../i18n";
import { HIDDEN, number, timeWithSeconds } from "../../ui/format";
import { Panel, Tag } from "../../ui/layout";
import { explain } from "../../ui/sentences";
import { Table } from "../../ui/Table";
import { joined, nameText } from "../people/describe";
import type { Case } from "./facts";
import { deedText, levelLabel, momentText, reasonText, receiptLabel, roleLabel } from "./phrases";
import { workLabel } from "./words";

export const recipients = (alert: Case): Api["Told"][] => alert.told.filter((each) => !each.is_barred);

/** A key that an import has made says nothing to a reader. */
const MADE_KEY = /^(?:c-[0-9a-z]{8,}|[0-9a-f]{16,})$/;

/** An occupant by their name, and a contact by their role, which is numbered if several have it. */
export function shortName(alert: Case, person: string): string {
  const occupant = alert.occupants.find((each) => each.resident_key === person);
  if (occupant) return nameText(occupant);
  if (!MADE_KEY.test(person)) return roleLabel(person);
  const role = alert.told.find((each) => each.person === person)?.role;
  if (!role) return `${t("联系人", "contact")} …${person.slice(-4)}`;
  const alike = [...new Set(alert.told.filter((each) => each.role === role).map((each) => each.person))];
  return alike.length > 1 ? `${roleLabel(role)} ${alike.indexOf(person) + 1}` : roleLabel(role);
}

export function nameWithRole(alert: Case, person: string, role: string): string {
  const name = shortName(alert, person);
  return role && !name.startsWith(roleLabel(role)) ? `${name} (${roleLabel(role)})` : name;
}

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
      <Tag tone="warning">{t("未送达", "Not delivered")}</Tag> {joined(attempts, explain(told.error))}
    </>
  );
}

export function History({ alert }: { alert: Case }): ReactNode {
  function what(step: Api["Transition"]): string {
    if (!step.reason && alert.hidden.includes("history.reason")) return HIDDEN;
    const named = step.reason.replace(/([\w.@-]+)(?: \((\w+)\))?/g, (all, person: string, role = "") =>
      alert.told.some((each) => each.person === person) && (role || MADE_KEY.test(person)) ? nameWithRole(alert, person, role) : all,
    );
    return step.actor_role === "machine" ? reasonText(named) : deedText(named);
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
