/** What a grant will cost, as far as that is known before it is made. The node calculates it only with the decision. */

import type { ReactNode } from "react";
import type { Api } from "../../api/client";
import { useRpc } from "../../api/queries";
import { t } from "../../i18n";
import { yuan } from "../../ui/format";
import { Loaded } from "../../ui/Loaded";
import { thisMonth } from "./api";

function usePolicy(policy_id: string) {
  const query = useRpc("Subsidies/ListPolicies", { policy_id, all: true });
  return { query, policy: query.data?.policies.find(({ state }) => state === "in_force") };
}

/** The API has this term only in the policy's text. */
function arrearsMonths({ text }: Api["PolicyText"]): number {
  const plain = text.replace(/^\s*#.*$/gm, "");
  const startsLater = /\bstarts\s*=\s*["']month_(applied|after)/.test(plain);
  return startsLater ? 0 : Number(/\barrears_months\s*=\s*(\d+)/.exec(plain)?.[1] ?? 0);
}

/** `fen` is this month's amount, if it is known. */
function Arrears({ policyId, fen }: { policyId: string; fen?: number }): ReactNode {
  const { query, policy } = usePolicy(policyId);
  const months = policy ? arrearsMonths(policy) : 0;
  const isMonthly = !["year", "once"].includes(policy?.terms?.pays ?? "");
  const sum = fen !== undefined && isMonthly && yuan(fen * months);
  return (
    <Loaded query={query}>
      {() =>
        months > 0 && (
          <p className="alert alert-warning m-0 py-2">
            {t(
              `另须补发：申请前 ${months} 个月中，符合条件的月份都会列入下一批。`,
              `Arrears are paid too, for each of the ${months} months before the claim in which the conditions were met.`,
            )}{" "}
            {sum && t(`若各月都符合，按本月金额估算为 ${sum}。`, `For all of them, at this month's amount, that is ${sum}.`)}
          </p>
        )
      }
    </Loaded>
  );
}

/** The clauses on the amount that hold this month, after the words in `children`. */
export function AmountClauses({ policyId, children }: { policyId: string; children: string }): ReactNode {
  const begun = usePolicy(policyId).policy?.terms?.clauses.filter(({ from_month }) => from_month <= thisMonth()) ?? [];
  const newest = begun.map(({ from_month }) => from_month).sort().at(-1);
  return (
    <div>
      {children}
      {begun
        .filter(({ kind, from_month }) => kind === "amount" && from_month === newest)
        .map(({ say, formula }, at) => (
          <div key={at} className="subsidies-text fw-semibold">
            {say} {formula}
          </div>
        ))}
    </div>
  );
}

export function ClaimCost({ claim }: { claim: Api["SubsidyClaim"] }): ReactNode {
  const { resident, policy_id } = claim;
  return (
    <Loaded query={useRpc("Subsidies/Match", { resident, policy_id })}>
      {({ matches: [match] }) => {
        const fen = match?.state === "full" && !match.hidden.includes("amount_fen") ? match.amount_fen : undefined;
        return (
          <>
            {fen !== undefined ? (
              <strong>{t(`按政策本月 ${yuan(fen)}（按部门数据）`, `${yuan(fen)} this month, by the policy and the registers`)}</strong>
            ) : match?.state === "none" ? (
              <strong>{t("按部门数据，本月不符合条件。", "By the registers, nothing is due this month.")}</strong>
            ) : (
              <AmountClauses policyId={policy_id}>
                {t(
                  "金额要计入申报的情况，批准后才能算出。政策规定：",
                  "The amount is calculated with the declared facts when you grant. The policy says:",
                )}
              </AmountClauses>
            )}
            <Arrears policyId={policy_id} fen={fen} />
          </>
        );
      }}
    </Loaded>
  );
}
