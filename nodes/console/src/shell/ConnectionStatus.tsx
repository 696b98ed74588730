/** Says whether what is on the screen is current. */

import type { ReactNode } from "react";
import { useLocation } from "wouter";
import { endpoint } from "../api/client";
import { connection } from "../api/live";
import { t } from "../i18n";
import { useStore } from "../store";
import { timeWithSeconds } from "../ui/format";
import { Tag } from "../ui/layout";
import { isOnWatch } from "./screens";

export function ConnectionTag(): ReactNode {
  const { state, status } = useStore(connection);
  const live = endpoint.origin ? t(`实时 · 备用节点 ${status?.node_id}`, `Live · standby node ${status?.node_id}`) : t("实时", "Live");
  return (
    <span data-connection={state} className="connection">
      {state === "live" && <Tag tone="success">{live} {timeWithSeconds(status?.time_us)}</Tag>}
      {state === "connecting" && <Tag>{t("正在连接…", "Connecting…")}</Tag>}
      {state === "refused" && <Tag tone="warning">{t("无权接收实时更新", "No right to live updates")}</Tag>}
      {(state === "lost" || state === "blocked") && <Tag tone="danger">{t("非实时", "Not live")}</Tag>}
    </span>
  );
}

export function ConnectionBanner(): ReactNode {
  const { state, currentAtMs, reason } = useStore(connection);
  // The wording depends on the screen.
  useLocation();
  if (state !== "lost" && state !== "blocked") return null;
  if (state === "lost" && !isOnWatch()) {
    return (
      <div role="status" className="alert alert-warning m-0 py-2 rounded-0">
        {t("没有网络，收不到预警。走访和转移照常记录，联网后自动发送。", "No network, so no alarms. Visits and marks are kept, and sent when it is back.")}
      </div>
    );
  }
  const since = timeWithSeconds(currentAtMs * 1000);
  return (
    <div role="alert" className="outage">
      <strong>
        {state === "lost"
          ? t("与服务器的连接已中断，新的预警不会显示。", "The connection is lost, so new alarms will not show.")
          : t("集群现在无法接收预警。", "The cluster cannot take alarms now.")}
      </strong>{" "}
      {currentAtMs > 0 && t(`页面上是 ${since} 的数据。`, `This page shows how things were at ${since}. `)}
      {t("正在重试。如持续如此，请通知运维人员。", "Retrying. If this lasts, call the operator.")} {reason}
    </div>
  );
}
