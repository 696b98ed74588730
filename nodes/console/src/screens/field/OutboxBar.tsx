import { useEffect, type ReactNode } from "react";
import { Link, useLocation } from "wouter";
import { t } from "../../i18n";
import { useStore } from "../../store";
import { outbox, startOutbox } from "./outbox";

/** Says on the other screens that records are unsent. Field work says so in its tabs, where nothing moves under a finger. */
export default function OutboxBar(): ReactNode {
  useEffect(startOutbox, []);
  const [path] = useLocation();
  const count = useStore(outbox).length;
  if (count === 0 || path.startsWith("/field")) return null;
  return (
    <div role="status" className="alert alert-warning m-0 py-2 rounded-0">
      <Link to="/field/outbox" className="alert-link">
        {t(`本机有 ${count} 条走访或转移记录尚未上报`, `Field records that this device has not delivered: ${count}`)}
      </Link>
    </div>
  );
}
