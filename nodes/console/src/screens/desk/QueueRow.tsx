/** The two lines that the queue shows of a case or a flood. */

import type { ReactNode } from "react";
import { t } from "../../i18n";
import { duration, number, time } from "../../ui/format";
import { Tag } from "../../ui/layout";
import { inLanguage } from "../../ui/places";
import { joined } from "../people/describe";
import { hasNewAlarm, isOpen, isOverdue, isSilent, isUntaken, occupantsText, shortPlaceText, type Case } from "./facts";
import { shortName } from "./names";
import { gradeLabel, gradeTone, kindLabel, stateLabel } from "./words";

export function GradeTag({ alert }: { alert: Case }): ReactNode {
  return <Tag tone={gradeTone(alert)}>{gradeLabel(alert)}</Tag>;
}

/** The time left for the next step. */
export function Deadline({ alert, now }: { alert: Case; now: number }): ReactNode {
  if (!isOpen(alert)) return <span>{time(alert.closed_us)}</span>;
  if (isSilent(alert, now))
    return (
      <span>
        {t("静默至", "silent until")} {time(alert.silent_until_us)}
      </span>
    );
  if (alert.suppressed_by) return <span>{t("不通知", "suppressed")}</span>;
  if (alert.check_in?.asking) {
    const left = duration(Math.max(alert.check_in.until_us - now, 0));
    return <span>{t(`最迟 ${left} 后报警`, `rings within ${left}`)}</span>;
  }
  if (!alert.due_us) return null;
  const span = duration(alert.due_us - now);
  if (!isOverdue(alert, now)) return <span>{t(`剩 ${span}`, `${span} left`)}</span>;
  const waited = duration(now - alert.opened_us);
  // The next reminder is no time left for somebody in danger.
  if (alert.rings && isUntaken(alert, now))
    return <strong className="text-danger-emphasis">{t(`已超时，已等 ${waited}`, `overdue; waited ${waited}`)}</strong>;
  const text = alert.due_us < now ? t(`超时 ${span}`, `${span} overdue`) : t(`已超时，再限 ${span}`, `overdue; ${span} more`);
  return <strong className="text-danger-emphasis">{text}</strong>;
}

export function CaseLines({ alert, now }: { alert: Case; now: number }): ReactNode {
  return (
    <>
      <span className="desk-line">
        <GradeTag alert={alert} />
        <strong>{kindLabel(alert.kind)}</strong>
        <span className="desk-rest">{occupantsText(alert)}</span>
        <Deadline alert={alert} now={now} />
      </span>
      <span className="desk-line desk-second">
        <span className="desk-rest desk-door"><bdi>{shortPlaceText(alert)}</bdi></span>
        <span className={isUntaken(alert, now) ? "desk-untaken" : ""}>
          {joined(hasNewAlarm(alert) && t("再次报警", "New alarm"), stateLabel(alert), shortName(alert, alert.assignee))}
        </span>
      </span>
    </>
  );
}

export function floodPlace(alert: Case): string {
  return inLanguage(alert.home?.community ?? "") || alert.region || t("位置不详", "Place unknown");
}

/** `first` is the most urgent of the cases. */
export function FloodLines({
  first,
  all,
  now,
  isUnfolded,
}: {
  first: Case;
  all: Case[];
  now: number;
  isUnfolded: boolean;
}): ReactNode {
  const untaken = all.filter((alert) => isUntaken(alert, now)).length;
  return (
    <>
      <span className="desk-line">
        <GradeTag alert={first} />
        <strong>
          {kindLabel(first.kind)} × {number(all.length)}
        </strong>
        <span className="desk-rest">
          <span aria-hidden>{isUnfolded ? "▾" : "▸"}</span> {t("集中报警", "Flood")}
        </span>
        <Deadline alert={first} now={now} />
      </span>
      <span className="desk-line desk-second">
        <span className="desk-rest">{floodPlace(first)}</span>
        <span className={untaken ? "desk-untaken" : ""}>{t(`${number(untaken)} 条待确认`, `${number(untaken)} untaken`)}</span>
      </span>
    </>
  );
}
