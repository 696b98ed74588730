/** What is to be done for a resident, what they receive, and their devices. */

import type { ReactNode } from "react";
import { Link } from "wouter";
import type { Api } from "../../api/client";
import { useRpc } from "../../api/queries";
import { can, doesCasework } from "../../api/session";
import { labels, t } from "../../i18n";
import { date, dateTime, HIDDEN, number, yuan } from "../../ui/format";
import { Tag } from "../../ui/layout";
import { inLanguage } from "../../ui/places";
import { stateOf } from "../data/deviceState";
import { casePath } from "../desk/facts";
import { kindLabel, severityLabel, severityTone, workLabel } from "../desk/words";
import { visitPath } from "../field/words";
import { BankAccount } from "../subsidies/BankAccount";
import { devicePath, taskPath } from "../tasks/words";
import { titleOf, useWord, type Word } from "./codes";
import { joined } from "./describe";
import { Part, type Portrait } from "./Part";
import { isGone } from "./StatusTag";

/** The screen that does a job, if the account has its right. */
function JobLink({ right, to, children }: { right: string; to: string; children: string }): ReactNode {
  return (
    can(right) && (
      <Link className="btn btn-secondary btn-sm" to={to}>
        {children}
      </Link>
    )
  );
}

const applyPath = (key: string): string => `/subsidies/apply?resident=${encodeURIComponent(key)}`;

function nextAction(each: Api["PersonAction"], { person, known_at_us }: Portrait, word: Word, tasks: Api["Task"][]): ReactNode {
  const key = person?.resident_key ?? "";
  const row = (tag: ReactNode, text: string, link?: ReactNode): ReactNode => (
    <li key={`${each.action} ${each.id}`}>
      <span>
        {tag} {text}
      </span>
      {link}
    </li>
  );
  const policy = inLanguage(each.name) || each.what || HIDDEN;
  if (each.action === "task") {
    const task = tasks.find(({ task_id }) => task_id === each.id);
    return row(
      <Tag tone="warning">{t("任务", "Task")}</Tag>,
      joined(task ? titleOf(task) : policy, task?.note, date(each.due_us)),
      (doesCasework() || task) && (
        <JobLink right="work_on_cases" to={taskPath(each.id)}>
          {t("办理任务", "Open the task")}
        </JobLink>
      ),
    );
  }
  if (each.action === "visit") {
    const isLate = each.due_us !== undefined && date(each.due_us) < date(known_at_us);
    return row(
      <Tag tone={isLate ? "danger" : "info"}>{isLate ? t("探访逾期", "Visit overdue") : t("探访", "Visit")}</Tag>,
      joined(word("visit.tier", each.what), date(each.due_us)),
      doesCasework() && (
        <JobLink right="work_on_cases" to={visitPath(key)}>
          {t("记录探访", "Record the visit")}
        </JobLink>
      ),
    );
  }
  if (each.action === "apply") {
    const link = (
      <JobLink right="take_claims" to={applyPath(key)}>
        {t("办理申请", "Apply")}
      </JobLink>
    );
    return row(<Tag tone="success">{t("可申请", "May apply")}</Tag>, policy, link);
  }
  if (each.action === "subsidy") {
    return row(
      <Tag tone="info">{t("待办补贴", "Open grant")}</Tag>,
      policy,
      <JobLink right="take_claims" to="/subsidies">
        {t("查看补贴", "Subsidies")}
      </JobLink>,
    );
  }
  const [kind = "", health = ""] = each.what.split(": ");
  return row(
    <Tag tone="warning">{t("检查设备", "Check device")}</Tag>,
    joined(word("device.kind", kind), word("device.health", health), each.id),
  );
}

export function NextActions({ portrait }: { portrait: Portrait }): ReactNode {
  const word = useWord();
  const key = portrait.person?.resident_key ?? "";
  const enabled = can("work_on_cases") && portrait.actions.some(({ action }) => action === "task");
  const tasks = useRpc("Tasks/List", { list: "open", role: "all", about: key }, { enabled }).data?.tasks ?? [];
  const jobs = !isGone(portrait.person?.status ?? "") && (
    <>
      {doesCasework() && (
        <JobLink right="work_on_cases" to={visitPath(key)}>
          {t("探访或评估", "Visit or assess")}
        </JobLink>
      )}
      <JobLink right="take_claims" to={applyPath(key)}>
        {t("申请补贴", "Apply for a subsidy")}
      </JobLink>
    </>
  );
  const cases = portrait.cases.map((each) => (
    <li key={each.alert_id}>
      <span>
        <Tag tone={severityTone(each.severity)}>{severityLabel(each.severity)}</Tag> <strong>{kindLabel(each.kind)}</strong>{" "}
        {joined(workLabel(each.state), dateTime(each.raised_us))}
      </span>
      <JobLink right="see_cases" to={casePath(each.alert_id)}>
        {t("查看预警", "Open the case")}
      </JobLink>
    </li>
  ));
  const left_out = { actions: (portrait.left_out.actions ?? 0) + (portrait.left_out.cases ?? 0) };
  return (
    <Part
      portrait={{ ...portrait, left_out }}
      field="actions"
      title={t("下一步", "What to do next")}
      empty={t("没有待办事项。", "Nothing is due.")}
      actions={jobs}
    >
      {[...cases, ...portrait.actions.map((each) => nextAction(each, portrait, word, tasks))]}
    </Part>
  );
}

export function Benefits({ portrait }: { portrait: Portrait }): ReactNode {
  const word = useWord();
  const shown = (field: string, text: string): string => (portrait.hidden.includes(`benefits.${field}`) ? HIDDEN : text);
  const count = portrait.benefits.length;
  if (count > 0 && portrait.hidden.includes("benefits.name")) {
    const note = t(
      `有 ${count} 条记录，明细按您的权限${HIDDEN}。`,
      `There are ${count} records, whose details are hidden from your role.`,
    );
    return (
      <Part portrait={portrait} field="benefits" title={t("补贴", "Benefits")} empty={note}>
        {[]}
      </Part>
    );
  }
  return (
    <Part
      portrait={portrait}
      field="benefits"
      title={t("补贴", "Benefits")}
      empty={t("没有补贴记录。", "No benefits are recorded.")}
      actions={<BankAccount resident={portrait.person?.resident_key ?? ""} />}
    >
      {portrait.benefits.map((each, at) => (
        <li key={at}>
          <span>{joined(inLanguage(each.name) || each.policy_id, each.period)}</span>
          <span className="numeric">
            {joined(...new Set([shown("amount_fen", each.amount_fen ? yuan(each.amount_fen) : ""), shown("state", word("subsidy.state", each.state))]))}
          </span>
        </li>
      ))}
    </Part>
  );
}

export function Devices({ portrait }: { portrait: Portrait }): ReactNode {
  const word = useWord();
  return (
    <Part
      portrait={portrait}
      field="devices"
      title={t("设备", "Devices")}
      empty={t("家中没有登记设备。", "No device is registered in the home.")}
    >
      {portrait.devices.map(({ device_id, kind, state, battery, seen_us, room }) => (
        <li key={device_id}>
          <span>
            {word("device.kind", kind)}{" "}
            <span className="small text-body-secondary">{can("work_on_cases") ? <Link to={devicePath(device_id)}>{device_id}</Link> : device_id}</span>
          </span>
          <span className="small text-body-secondary">
            {joined(
              room,
              battery !== undefined && `${t("电量", "battery")} ${number(battery)}%`,
              seen_us !== undefined && dateTime(seen_us),
            )}
          </span>
          {stateOf({ state })}
        </li>
      ))}
    </Part>
  );
}

const truthLabel = labels({ true: t("是", "yes"), false: t("否", "no") });

export function SiteRecords({ portrait }: { portrait: Portrait }): ReactNode {
  return (
    portrait.site.length > 0 && (
      <Part portrait={portrait} field="site" title={t("其他登记", "Other records")} empty="">
        {portrait.site.map((each) => (
          <li key={each.field}>
            <span>{each.title}</span>
            <span>{each.above_class ? HIDDEN : joined(...each.values.map(truthLabel))}</span>
          </li>
        ))}
      </Part>
    )
  );
}
