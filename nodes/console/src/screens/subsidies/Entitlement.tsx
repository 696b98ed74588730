import type { ReactNode } from "react";
import type { Api } from "../../api/client";
import { t } from "../../i18n";
import { yuan } from "../../ui/format";
import { Tag } from "../../ui/layout";
import { matchLabel } from "./words";

/** The API gives a fact, a colon and who has it. */
export function missingText(missing: string): string {
  // The ready-made old-age allowance names an office that the node's dictionary lacks.
  const [fact, who] = missing.replace("other_district", t("外区民政局", "another district")).split("：");
  return t(`缺少“${fact}”`, `${fact} is missing`) + (who ? t(`，可由${who}提供`, `: ask ${who}`) : "");
}

/** What a policy makes of a resident's register data, and why. */
export function Entitlement({ match }: { match: Api["PolicyMatch"] }): ReactNode {
  const hasAmount = match.state === "full" && !match.hidden.includes("amount_fen");
  return (
    <div className="d-grid gap-2">
      <div>
        <Tag tone={match.state === "full" ? "success" : match.state === "partial" ? "warning" : "secondary"}>
          {matchLabel(match.state)}
        </Tag>{" "}
        {hasAmount && (
          <strong>{t(`按政策本月 ${yuan(match.amount_fen)}`, `${yuan(match.amount_fen)} this month by the policy`)}</strong>
        )}
      </div>
      {match.reasons.length + match.missing.length > 0 && (
        <ul className="subsidies-list">
          {match.reasons.map((reason) => (
            <li key={reason}>{reason}</li>
          ))}
          {match.missing.map((fact) => (
            <li key={fact}>{missingText(fact)}</li>
          ))}
        </ul>
      )}
      {match.hidden.includes("reasons") && (
        <p className="form-text m-0">
          {t("金额和逐条依据不对您的角色显示。", "The amount and the reasons are hidden from your role.")}
        </p>
      )}
    </div>
  );
}
