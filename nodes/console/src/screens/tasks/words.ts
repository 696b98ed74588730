import type { Api } from "../../api/client";
import { nowUs } from "../../api/live";
import { can } from "../../api/session";
import { labels, language, t } from "../../i18n";
import { date } from "../../ui/format";
import { inLanguage } from "../../ui/places";
import { kindLabel } from "../desk/words";
import { ageText, joined, nameText } from "../people/describe";

type Task = Api["Task"];

export const taskPath = (id: string): string => `/tasks/${id}`;
export const organisationPath = (id: string): string => `/tasks/organisations/${encodeURIComponent(id)}`;
/** Devices are on the screen Data for those who import them, and beside the tasks for those who repair them. */
export const devicesPath = (): string => (can("run_feeds") ? "/data/devices" : "/tasks/devices");
export const devicePath = (id: string): string => `${devicesPath()}/${encodeURIComponent(id)}`;

export const OWNERS = {
  caseworker: t("社区工作者", "Caseworker"),
  technician: t("设备维护员", "Technician"),
  supervisor: t("机构监管员", "Supervisor"),
  duty_officer: t("值班员", "Duty officer"),
};
export const ownerLabel = labels(OWNERS);

export const outcomeLabel = labels({
  confirmed: t("情况属实", "The problem is real"),
  not_confirmed: t("未发现问题", "No problem found"),
  done: t("已办理", "Done"),
  declined: t("对方谢绝", "They declined"),
});

export const isOverdue = (task: Task): boolean => task.state === "open" && task.due < date(nowUs());

/** The gateway that a task is about as a whole, if any. */
export const gatewayOf = ({ entity }: Task): string => /^gateway:(.*)/.exec(entity)?.[1] ?? "";

export function whoText(task: Task): string {
  const { person, organisation, entity } = task;
  if (person) return joined(nameText(person), ageText(person.age));
  return gatewayOf(task) ? `${t("网关", "Gateway")} ${gatewayOf(task)}` : inLanguage(organisation) || entity;
}

export const reasonsOf = (task: Task): string[] => (language === "zh" ? task.reasons_zh : task.reasons);

/** What whoever last reached nobody has noted. */
export const attemptText = ({ state, answer }: Task): string =>
  state === "closed" || !answer ? "" : t(`上次未联系上：${answer}`, `Not reached last time: ${answer}`);

/** The most telling line of why. */
export const whyText = (task: Task): string =>
  joined(task.note, attemptText(task)) ||
  task.service?.comment ||
  (task.action === "repair" && kindLabel(task.case_kind)) ||
  // The reasons that are left for such a role, mostly the age, would mislead.
  (!task.reasons_hidden && joined(...reasonsOf(task))) ||
  t(task.why_zh, task.why);
