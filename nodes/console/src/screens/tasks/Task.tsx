/** One task: why, whom to call, and its outcome. */

import type { ReactNode } from "react";
import { Link, Redirect } from "wouter";
import { ApiError, rpc, type Api } from "../../api/client";
import { useRpc } from "../../api/queries";
import { actor, can, staffName } from "../../api/session";
import { t } from "../../i18n";
import { navigate } from "../../shell/location";
import { ActionButton } from "../../ui/actions";
import { date, dateTime, number } from "../../ui/format";
import { Field, Form, useDraft } from "../../ui/forms";
import { Facts, Panel, Tag } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { inLanguage } from "../../ui/places";
import { casePath } from "../desk/facts";
import { kindLabel } from "../desk/words";
import { Choice } from "../field/Choice";
import { keptStop } from "../field/day";
import { checkNote, visitPath } from "../field/words";
import { bandLabel, modelLabel } from "../models/words";
import { titleOf } from "../people/codes";
import { addressText, floorText, joined, nameText } from "../people/describe";
import { OrganisationContact, WhomToCall } from "./Contact";
import { Questions } from "./Questions";
import { attemptText, devicePath, gatewayOf, isOverdue, organisationPath, outcomeLabel, ownerLabel, reasonsOf, whoText } from "./words";

interface Of {
  task: Api["Task"];
}

const step = ({ task_id }: Api["Task"], name: string, note = "") => rpc("Tasks/Step", { task_id, step: name, note, actor: actor() });

/** A model's task counts days or services. A home's counts what its sensors have found. */
function signsTitle({ org_id, model }: Api["Task"]): string {
  if (org_id) return t("可能不满意的服务", "Services that disappointed");
  return model ? t("有迹象的天数", "Days with signs") : t("发现次数", "Times found");
}

function Why({ task }: Of): ReactNode {
  const { person, service, signs } = task;
  const [quote, reasons] = [task.note || service?.comment, reasonsOf(task)];
  const holder = task.assignee !== actor() && staffName(task.assignee);
  const confirm = holder && t(`这项任务由 ${holder} 认领。退回后对方不再承办，也不会收到通知。`, `${holder} has taken this task. It will no longer be theirs, and they are not notified.`);
  const owner = task.state === "open" && (
    <ActionButton size="sm" variant="secondary" confirm={confirm} run={() => step(task, task.assignee ? "release" : "take")}>
      {task.assignee ? t("退回", "Release") : t("认领", "Take it")}
    </ActionButton>
  );
  return (
    <Panel title={joined(titleOf(task), whoText(task))} actions={owner}>
      {person && <p className="text-body-secondary mb-2">{joined(addressText(person.home), floorText(person.home))}</p>}
      <p className="mb-2">{t(task.why_zh, task.why)}</p>
      {quote && <blockquote className="alert alert-info py-2 text-break">{quote}</blockquote>}
      {attemptText(task) && <p className="alert alert-warning py-2 text-break">{attemptText(task)}</p>}
      {reasons.length > 0 && <ul className="mb-2">{reasons.map((reason) => <li key={reason}>{reason}</li>)}</ul>}
      {task.reasons_hidden && <p className="form-text">{t("涉及健康等敏感信息的原因，按您的权限不予显示。", "Reasons about health and other sensitive data are hidden from your role.")}</p>}
      <Facts
        facts={[
          [t("期限", "Due"), <>{task.due} {isOverdue(task) && <Tag tone="danger">{t("已逾期", "Overdue")}</Tag>}</>],
          [t("承办", "Owner"), staffName(task.assignee) || ownerLabel(task.role)],
          task.opened_by !== "" && [t("提出", "Asked by"), joined(staffName(task.opened_by), date(task.opened_us))],
          task.score !== undefined && [modelLabel(task.model), joined(bandLabel(task.band), number(task.score))],
          signs > 0 && [signsTitle(task), signs],
          task.org_id !== "" && [t("机构", "Organisation"), <Link to={organisationPath(task.org_id)}>{inLanguage(task.organisation)}</Link>],
          service !== undefined && [t("服务时间", "Time of the service"), dateTime(service.at_us)],
          task.entity_kind === "device" && !gatewayOf(task) && [t("设备", "Device"), <Link to={devicePath(task.entity)}>{task.entity}</Link>],
          task.case_kind !== "" && [t("预警", "Case"), <Link to={casePath(task.alert_id)}>{kindLabel(task.case_kind)}</Link>],
          task.attempts > 0 && [t("未联系上的次数", "Times not reached"), joined(number(task.attempts), task.retry_on && t(`${task.retry_on} 再试`, `again on ${task.retry_on}`))],
        ]}
      />
    </Panel>
  );
}

function Outcome({ task }: Of): ReactNode {
  const draft = useDraft(`task.${task.task_id}`, { outcome: "", note: "" });
  const isJudged = task.action !== "ask" && (task.has_score || task.signs > 0);
  const outcomes = isJudged ? ["confirmed", "not_confirmed", "declined"] : ["done", ...(task.alert_id ? ["not_confirmed"] : []), "declined"];
  const finish = (name: string, note?: string): Promise<void> => step(task, name, note).then(() => navigate("/tasks"));
  const postpone = (
    <ActionButton variant="secondary" run={() => finish("postpone", checkNote(draft.values.note)).then(draft.reset)} done={t("明天再列入", "It returns tomorrow")}>
      {t("未联系上，明天再试", "Not reached: try tomorrow")}
    </ActionButton>
  );
  const visit = task.action === "visit" && task.person && <Link to={visitPath(task.resident_key)}>{t("记录上门走访", "Record a visit")}</Link>;
  if (task.is_due_visit) return <Panel title={t("办理结果", "Outcome")} actions={visit}>{postpone}</Panel>;
  const isReal = draft.values.outcome === "confirmed";
  return (
    <Panel title={t("办理结果", "Outcome")} actions={visit}>
      <Form draft={draft} submit={t("办结任务", "Close the task")} done={t("已办结", "It is closed")} onSubmit={({ outcome, note }) => finish(outcome, checkNote(note))} actions={postpone}>
        <Choice
          label={t("了解到的情况", "What you found")}
          required
          wide
          options={outcomes.map((code) => [code, outcomeLabel(code)])}
          value={draft.values.outcome}
          onChange={(outcome) => draft.set("outcome", outcome)}
        />
        <Field name="note" label={t("做了什么", "What was done")} rows={2} required={task.opened_by !== "" || isReal} />
      </Form>
    </Panel>
  );
}

function Details({ task }: Of): ReactNode {
  const { person, state } = task;
  return (
    <div className="field-work stack">
      <Why task={task} />
      {state === "lapsed" && <p className="alert alert-info m-0">{t("起因已消除，这项任务不必再办。", "Its cause has gone, so this task is no longer needed.")}</p>}
      {state === "closed" && (
        <p className="alert alert-success m-0 text-break">{joined(outcomeLabel(task.outcome), task.answer, staffName(task.closed_by), dateTime(task.closed_us))}</p>
      )}
      {can("see_people") && person && <WhomToCall callee={{ key: person.resident_key, relation: t("本人", "resident"), name: nameText(person), isResident: true }} />}
      {can("see_people") && task.entity_kind === "organisation" && <OrganisationContact id={task.org_id} name={task.organisation} />}
      {task.entity_kind === "resident" && task.has_score && <Questions resident={task.resident_key} isOpen={task.action === "ask"} />}
      {state !== "closed" && <Outcome task={task} />}
    </div>
  );
}

export function Task({ id }: { id: string }): ReactNode {
  const query = useRpc("Tasks/Get", { task_id: id });
  // The signal may drop between the list and this page. The visit's form needs none.
  const stop = !query.data && query.failureReason instanceof ApiError && query.failureReason.isTransient ? keptStop(id) : undefined;
  if (stop?.action === "visit" && stop.resident) return <Redirect to={visitPath(stop.resident.key)} replace />;
  return <Loaded query={query}>{(task) => <Details task={task} />}</Loaded>;
}
