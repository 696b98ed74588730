/** The line above every screen. It keeps its height when an alarm arrives, so nothing moves under the pointer. */

import "./desk.css";

import { useEffect, type ReactNode } from "react";
import { Button } from "react-bootstrap";
import { Link } from "wouter";
import { goToSignIn } from "../../api/client";
import { cases, connection } from "../../api/live";
import { t } from "../../i18n";
import { useStore } from "../../store";
import { duration, number } from "../../ui/format";
import { modelLabel } from "../models/words";
import { joined } from "../people/describe";
import { casePath, isAlarm, peopleText, placeText, urgent, useNow } from "./facts";
import { enableSound, isAudible, mutedUntilMs, notificationPermission, setMuted, startSiren } from "./siren";
import { expiresInUs } from "./watch";
import { gradeLabel, kindLabel } from "./words";

const NOTICES: Record<string, string> = {
  nowhere: t(
    "通知发不出去：未设置通知渠道，任何人都收不到通知，请自行打电话。",
    "Notices go nowhere: no channel is set up. Use the telephone.",
  ),
  held: t(
    "数据已恢复：恢复前的通知（演练时为全部通知）暂停发送，待运维人员放行。请自行打电话。",
    "Restored notices, and in a drill all, are held until the operator releases them. Use the telephone.",
  ),
};
const DISK_FULL = t(
  "磁盘已满：只接收紧急报警，其他数据被拒收。请联系运维人员。",
  "The disk is full: only emergency alarms come in, and other readings are refused. Call the operator.",
);

function SoundButton(): ReactNode {
  const leftMs = useStore(mutedUntilMs) - Date.now();
  if (!useStore(isAudible)) {
    return (
      <button key="enable" className="alarm-off" onClick={enableSound}>
        {t("开启声音", "Turn sound on")}
      </button>
    );
  }
  if (leftMs <= 0) return <button onClick={() => setMuted(true)}>{t("静音 5 分钟", "Mute for 5 min")}</button>;
  const left = duration(leftMs * 1000);
  return (
    <button className="alarm-off" onClick={() => setMuted(false)}>
      {t(`已静音 ${left}，恢复`, `Muted for ${left}: unmute`)}
    </button>
  );
}

function ExpiryWarning(): ReactNode {
  const leftUs = expiresInUs();
  if (leftUs === undefined) return null;
  return (
    <div className="alarm-warning bg-warning-subtle text-warning-emphasis">
      <strong role="alert">{t("登录即将到期，之后收不到预警。", "Your session ends soon, and alarms with it.")}</strong>{" "}
      {t(`还剩 ${duration(leftUs)}`, `${duration(leftUs)} left`)}
      <Button size="sm" onClick={() => goToSignIn()}>
        {t("重新登录", "Sign in again")}
      </Button>
    </div>
  );
}

export default function AlarmBar(): ReactNode {
  const all = useStore(cases);
  const { state, status } = useStore(connection);
  const now = useNow();
  useEffect(startSiren, []);
  const waiting = urgent(all?.values() ?? [], now);
  const [newest] = waiting;
  const alarms = [...(all?.values() ?? [])].filter(isAlarm);
  const open = number(alarms.length);
  const outages = alarms.filter((alert) => alert.kind === "outage" && alert.condition !== "cleared" && !alert.suppressed_by).length;
  const blind = t(`${outages} 处停电断网：那里的住户无法报警。`, `Outages: ${outages}. The homes there cannot raise alarms.`);
  const late = status?.late_models?.map((name) => modelLabel(name)).join(", ");
  const lag = late && t(`模型评分滞后（${late}）：其预警会迟到，规则报警不受影响。`, `Scoring is behind (${late}): its cases come late. Alarms from rules do not.`);
  const warnings = [outages > 0 && blind, lag, NOTICES[status?.notices_go ?? ""], status?.writes === "hazards" && DISK_FULL].filter(Boolean);
  let calm = t(`没有待确认的险情 · 未办结 ${open} 条`, `No danger is waiting · ${open} open`);
  if (state !== "live")
    calm = t("预警不是实时的，可能有未显示的险情", "Cases are not live: there may be danger that is not shown");
  if (!all) calm = t("预警尚未加载", "Cases are not loaded yet");
  return (
    <>
      <div className={newest ? "alarm-bar alarm-critical" : "alarm-bar"}>
        {newest ? (
          <Link className="alarm-text" to={casePath(newest.alert_id)} data-alert={newest.alert_id}>
            <strong>
              {gradeLabel(newest)} · {kindLabel(newest.kind)}
            </strong>
            <span className="alarm-place alarm-about alarm-private">
              <span className="alarm-people">{peopleText(newest)}</span> <span className="desk-door"><bdi>{placeText(newest)}</bdi></span>
            </span>
            <span className="alarm-wide">
              {t("已等待", "waiting for")} {duration(now - newest.unanswered_since_us)}
            </span>
            {waiting.length > 1 && (
              <strong>{t(`共 ${number(waiting.length)} 条待确认`, `${number(waiting.length)} waiting`)}</strong>
            )}
          </Link>
        ) : (
          <span className="alarm-text">
            <span className="alarm-place">{calm}</span>
          </span>
        )}
        {notificationPermission() === "default" && (
          <button className="alarm-wide" onClick={() => void Notification.requestPermission()}>
            {t("允许桌面提醒", "Allow notifications")}
          </button>
        )}
        <SoundButton />
        <span role="alert" className="visually-hidden alarm-private">
          {newest && joined(gradeLabel(newest), kindLabel(newest.kind), peopleText(newest), placeText(newest))}
        </span>
      </div>
      <ExpiryWarning />
      {warnings.length > 0 && (
        <div role="status" className="alarm-warning bg-warning-subtle text-warning-emphasis">
          {warnings.join(" ")}
        </div>
      )}
    </>
  );
}
