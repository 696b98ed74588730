/** One case: where, who, what to do, whom to call, what the sensors said and what was done. */

import { lazy, Suspense, useEffect, useRef, useState, type ReactNode } from "react";
import { Link } from "wouter";
import { ApiError } from "../../api/client";
import { useRpc } from "../../api/queries";
import { can, doesCasework } from "../../api/session";
import { t } from "../../i18n";
import { dateTime, duration, HIDDEN, number } from "../../ui/format";
import { Facts, Panel, Tag } from "../../ui/layout";
import { Loaded, Problem, Waiting } from "../../ui/Loaded";
import { OccupantAbsences } from "../people/Absence";
import { floorText, joined, nameText } from "../people/describe";
import { ChangeAfterCase } from "../people/LifeChange";
import { RESCUE, RescueFacts } from "../people/Rescue";
import { Span } from "../people/Span";
import { Actions } from "./Actions";
import { Calls } from "./Calls";
import { casePath, hasNewAlarm, isOpen, isUntaken, occupantsText, placeText, positionAge, positionText, useNow, type Case } from "./facts";
import { History, recipients } from "./History";
import { nameWithRole } from "./names";
import { actionLabel, checkInLabel, conditionLabel, outcomeLabel, withLocalTimes } from "./phrases";
import { Deadline, GradeTag } from "./QueueRow";
import { gradeTone, kindLabel, stateLabel } from "./words";

const Readings = lazy(() => import("../people/Readings"));
/** Deliveries of notices are not in the stream. */
const DETAILS_EVERY_MS = 15_000;
const NAMED_MAX = 3;

function HomeCurves({ alert }: { alert: Case }): ReactNode {
  const [hours, setHours] = useState(6);
  const curves = useRpc("Alerts/GetCurves", { alert_id: alert.alert_id, hours }, { refetchInterval: 30_000 });
  const place = alert.dwelling_id
    ? { scope: "dwelling", key: alert.dwelling_id }
    : { scope: "device", key: alert.devices[0] ?? "" };
  return (
    <Panel
      title={t("家中近况", "The home's last hours")}
      actions={<Span hours={hours} choices={[1, 6, 24, 72]} onChange={setHours} />}
    >
      <Loaded query={curves}>
        {(data) => (
          <Suspense fallback={<Waiting />}>
            <Readings curves={data} />
          </Suspense>
        )}
      </Loaded>
      {can("work_on_cases") && isOpen(alert) && (
        <Link className="d-inline-block small pt-2" to={`/desk/silences?${new URLSearchParams(place)}`}>
          {t("此处正在检修或测试？设置静默", "Maintenance or a test here? Silence the place")}
        </Link>
      )}
    </Panel>
  );
}

function ForRescuers({ alert }: { alert: Case }): ReactNode {
  const notes = alert.rescue.filter((note, at) => at === 0 || note.key_holder || note.advice || note.medical || note.health);
  const nameOf = (key: string): string => alert.occupants.filter((each) => each.resident_key === key).map(nameText).join("");
  return (
    <Panel title={RESCUE}>
      <div className="stack">
        {notes.map((note) => (
          <div key={note.resident_key}>
            {alert.occupants.length > 1 && <strong>{nameOf(note.resident_key)}</strong>}
            <RescueFacts note={note} />
          </div>
        ))}
      </div>
    </Panel>
  );
}

/** What came after the case was raised, and must not be missed in its history. */
function News({ alert }: { alert: Case }): ReactNode {
  const { asking, late_answer } = alert.check_in ?? {};
  const text = [
    asking === "resident" && t("正在询问本人，无答复将自动报警。", "The resident is being asked. Without an answer the case rings."),
    asking === "family" && t("本人未答复，正在询问家属，无答复将自动报警。", "The family is being asked. Without an answer the case rings."),
    late_answer && t(`迟到的答复：${checkInLabel(late_answer)}。`, `A late answer: ${checkInLabel(late_answer)}.`),
    hasNewAlarm(alert) && t("受理后再次报警，请再次确认受理。", "A new alarm has come since it was taken. Take it again."),
    alert.is_assignee_unknown &&
      t(`系统中没有“${alert.assignee}”，通知可能到不了，请自行打电话。`, `Nobody here has the name “${alert.assignee}”, so a notice may not reach them. Call them yourself.`),
  ].filter(Boolean).join(" ");
  return text && <p className={`alert py-2 m-0 alert-${asking ? "info" : "warning"}`}>{text}</p>;
}

function CaseFacts({ alert, now }: { alert: Case; now: number }): ReactNode {
  const open = isOpen(alert);
  const changed = { hospital: "taken_to_hospital", death: "found_dead" }[alert.life_change];
  const shown = (field: "outcome" | "reference"): string =>
    alert.hidden.includes(field) ? (field === "outcome" && changed) || HIDDEN : alert[field];
  const told = recipients(alert);
  const reached = told.filter((each) => each.reached_us > 0 && each.receipt !== "failed").length;
  const toAct = alert.to_act.map((person) => nameWithRole(alert, person, told.find((each) => each.person === person)?.role ?? ""));
  const reach = told.length
    ? t(`${reached}/${told.length} 人已送达`, `${reached} of ${told.length} reached`)
    : t("未通知任何人", "Nobody is notified");
  const late = (text: string): ReactNode => <span className="text-danger-emphasis fw-semibold">{text}</span>;
  return (
    <Facts
      facts={[
        [t("触发时间", "Raised"), dateTime(alert.raised_us).slice(5)],
        Boolean(alert.check_in?.result) && [t("平安确认", "Check-in"), checkInLabel(alert.check_in?.result ?? "")],
        open && [t("传感器", "Sensors"), conditionLabel(alert.condition)],
        isUntaken(alert, now) && [t("无人受理已", "Unanswered for"), late(duration(now - alert.unanswered_since_us))],
        open &&
          alert.awaited !== "" && [
            t(`下一步：${actionLabel(alert.awaited)}`, `Next: ${actionLabel(alert.awaited)}`),
            joined(...toAct.slice(0, NAMED_MAX), toAct.length > NAMED_MAX && `+${toAct.length - NAMED_MAX}`) || "—",
          ],
        [t("通知", "Notices"), open && reached === 0 ? late(reach) : reach],
        !open && [t("办结", "Closed"), joined(dateTime(alert.closed_us), outcomeLabel(alert.closed_as))],
        shown("outcome") !== "" && [t("结果", "Outcome"), outcomeLabel(shown("outcome"))],
        shown("reference") !== "" && [t("附件编号", "Reference"), shown("reference")],
        alert.missed.length > 0 && [t("超时环节", "Missed"), late(joined(...alert.missed.map(actionLabel)))],
        alert.doubt !== "" && [t("存疑", "Doubtful"), withLocalTimes(alert.doubt)],
        alert.suppressed_by !== "" && [t("不通知，缘由", "Suppressed by"), alert.suppressed_by],
        alert.merged_into !== "" && [t("已并入", "Merged into"), <Link to={casePath(alert.merged_into)}>{alert.merged_into}</Link>],
        alert.reopened > 0 && [t("重开次数", "Reopened"), number(alert.reopened)],
      ]}
    />
  );
}

function Head({ alert, isComplete }: { alert: Case; isComplete: boolean }): ReactNode {
  const now = useNow();
  const hasOutcome = ["feedback", "verified", "closed"].includes(alert.work) && alert.category !== "upkeep";
  const others = alert.occupants_left_out > 0 && t(`另有 ${alert.occupants_left_out} 人`, `${alert.occupants_left_out} more`);
  return (
    <section className="panel stack desk-head" data-tone={isOpen(alert) ? gradeTone(alert) : "closed"}>
      <div>
        <div className="desk-line">
          <GradeTag alert={alert} />
          <h2>{kindLabel(alert.kind)}</h2>
          <Tag tone={isUntaken(alert, now) ? "danger" : "info"}>{stateLabel(alert)}</Tag>
          <span className="desk-rest" />
          <Deadline alert={alert} now={now} />
        </div>
        {alert.is_personal && <p className="desk-address">{occupantsText(alert)}</p>}
        <p className="desk-address">{placeText(alert)}</p>
        {alert.position && positionAge(alert) && (
          <p className="m-0">
            {t(`报警前 ${positionAge(alert)}的位置，不是当前位置：`, `Not current, but from ${positionAge(alert)} before the alarm: `)}
            {positionText(alert.position)}
          </p>
        )}
        {alert.position && !positionAge(alert) && (
          <p className="m-0">
            {t("报警时的纬度、经度（WGS 84），可能不在家。住址：", "Latitude and longitude of the alarm (WGS 84). The home is: ")}
            {placeText({ ...alert, position: undefined })}
          </p>
        )}
        <p className="m-0">{joined(!alert.is_personal && occupantsText(alert), others, floorText(alert.home))}</p>
      </div>
      <News alert={alert} />
      {can("work_on_cases") && <Actions alert={alert} now={now} />}
      {doesCasework() && can("see_people") && hasOutcome && <ChangeAfterCase alert={alert} />}
      {(isOpen(alert) || alert.life_change !== "" || alert.outcome === "taken_to_hospital") && alert.occupants.map((each) => <OccupantAbsences key={each.resident_key} occupant={each} />)}
      {isComplete && <CaseFacts alert={alert} now={now} />}
    </section>
  );
}

/** `live` is the stream's copy, which is shown at once. History and recipients are read again whenever it changes. */
export function CasePage({ id, live }: { id: string; live?: Case }): ReactNode {
  const details = useRpc("Alerts/List", { alert_id: id }, { refetchInterval: DETAILS_EVERY_MS });
  const read = details.data?.alerts[0];
  const seenIndex = useRef(live?.log_index);
  useEffect(() => {
    if (seenIndex.current !== live?.log_index) void details.refetch();
    seenIndex.current = live?.log_index;
  }, [live?.log_index]);
  const isReadOld = live && (!read || live.log_index > read.log_index);
  const alert = isReadOld ? { ...live, told: read?.told ?? [], calls: read?.calls ?? live.calls } : read;
  if (!alert) {
    const gone = t(
      "没有这条预警，或它不在您的辖区。很早办结的预警见居民画像的经历。",
      "There is no such case in your regions. Old ones are in the portrait's timeline.",
    );
    return <Loaded query={details}>{() => <Problem error={new ApiError(404, gone)} />}</Loaded>;
  }
  return (
    <>
      <Head alert={alert} isComplete={read !== undefined} />
      <Calls alert={alert} />
      {isOpen(alert) && read?.rescue?.[0] && read.category !== "upkeep" && <ForRescuers alert={read} />}
      <HomeCurves alert={alert} />
      <Loaded query={details}>{() => read && <History alert={read} />}</Loaded>
    </>
  );
}
