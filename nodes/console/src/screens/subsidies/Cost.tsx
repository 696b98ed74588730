/** What a grant will cost, as the node works it out before the decision. */

import type { ReactNode } from "react";
import type { Api } from "../../api/client";
import { useRpc } from "../../api/queries";
import { t } from "../../i18n";
import { yuan } from "../../ui/format";
import { thisMonth } from "./api";
import { formulaOf } from "./words";

/** The clauses on the amount that hold this month, after the words in `children`. */
export function AmountClauses({ policyId, children }: { policyId: string; children: string }): ReactNode {
  const { data } = useRpc("Subsidies/ListPolicies", { policy_id: policyId, all: true });
  const policy = data?.policies.find(({ state }) => state === "in_force");
  const begun = policy?.terms?.clauses.filter(({ from_month }) => from_month <= thisMonth()) ?? [];
  const newest = begun.map(({ from_month }) => from_month).sort().at(-1);
  return (
    <div>
      {children}
      {begun
        .filter(({ kind, from_month }) => kind === "amount" && from_month === newest)
        .map((clause, at) => (
          <div key={at} className="subsidies-text fw-semibold">
            {clause.say} {formulaOf(clause)}
          </div>
        ))}
    </div>
  );
}

export function ClaimCost({ policyId, months }: { policyId: string; months: Api["ClaimMonth"][] }): ReactNode {
  const [first, last] = [months[0], months.at(-1)];
  if (!first || !last)
    return (
      <AmountClauses policyId={policyId}>
        {t("按现有情况，算不出应发的金额。政策规定：", "On the present facts, no amount can be worked out. The policy says:")}
      </AmountClauses>
    );
  const now = months.find(({ month }) => month === thisMonth());
  const total = yuan(months.reduce((sum, { owed_fen }) => sum + owed_fen, 0));
  return (
    <>
      {now && <strong>{t(`按政策本月 ${yuan(now.owed_fen)}`, `${yuan(now.owed_fen)} this month, by the policy`)}</strong>}
      {months.some((month) => month !== now) && (
        <p className="alert alert-warning m-0 py-2">
          {t(
            `按政策批准后共应发 ${total}：${first.month} 至 ${last.month}，共 ${months.length} 个月，都会列入下一批。`,
            `By the policy, the grant owes ${total} in all, for ${months.length} months from ${first.month} to ${last.month}. The next batch pays them.`,
          )}
        </p>
      )}
    </>
  );
}
