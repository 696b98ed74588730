/** Replaces the whole console, so that no data stay in sight while the desk rings. */

import type { ReactNode } from "react";
import { Button } from "react-bootstrap";
import { goToSignIn } from "../api/client";
import { t } from "../i18n";

export function SessionEnded(): ReactNode {
  return (
    <main className="outage session-ended">
      <h1>{t("登录已结束", "Your session has ended")}</h1>
      <p role="alert">{t("重新登录之前收不到预警。", "No alarms show until you sign in again.")}</p>
      <Button size="lg" variant="light" onClick={() => goToSignIn("/sign-in?ended")}>
        {t("重新登录", "Sign in again")}
      </Button>
    </main>
  );
}
