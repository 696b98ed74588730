/** One batch on its way to the bank and back. */

import { useState, type ReactNode } from "react";
import { Link } from "wouter";
import type { Api } from "../../api/client";
import { useRpc } from "../../api/queries";
import { staffName } from "../../api/session";
import { t } from "../../i18n";
import { number, yuan } from "../../ui/format";
import { Empty, Facts, Panel, Tag } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { Progression, type Stage } from "../../ui/Progression";
import { usePolicyName } from "./api";
import { wasSent } from "./Batches";
import { BatchLines, useReview } from "./BatchLines";
import { BatchSteps } from "./BatchSteps";
import { budgetsOf } from "./Funds";
import { batchLabel, stateTone } from "./words";

type PayoutBatch = Api["PayoutBatch"];

const ODD_SHOWN = 50;
const STAGES: [string, string][] = [
  ["drafted", t("制单", "Draft")],
  ["approved", t("审核", "Approve")],
  ["sealed", t("生成文件", "Seal the file")],
  ["sent", t("送银行", "Send")],
  ["answered", t("回盘", "Answer")],
  ["reconciled", t("对账", "Reconcile")],
  ["closed", t("结账", "Close")],
];

function stagesOf(batch: PayoutBatch): Stage[] {
  const reached = STAGES.findIndex(([state]) => state === batch.state);
  return STAGES.map(([, title], at) => ({ title, isDone: at <= reached, note: [staffName(batch.drafted_by), staffName(batch.approved_by)][at] }));
}

/** What the node said to the last step. */
function Outcome({ response }: { response: Api["StepPayoutResponse"] }): ReactNode {
  const { taken, known, odd, odd_left_out } = response;
  const oddCount = odd.length + odd_left_out;
  if (taken + known + oddCount === 0) return null;
  return (
    <div role="status" className={`alert alert-${oddCount > 0 ? "warning" : "success"} m-0`}>
      {t(
        `回盘已读入：新登记 ${number(taken)} 笔，此前已知 ${number(known)} 笔，不符 ${number(oddCount)} 笔。`,
        `The answer is read: ${number(taken)} new, ${number(known)} known before, ${number(oddCount)} that do not fit.`,
      )}
      <ul className="subsidies-list">
        {odd.slice(0, ODD_SHOWN).map((line, at) => (
          <li key={at}>{line}</li>
        ))}
        {oddCount > ODD_SHOWN && <li>{t(`另有 ${number(oddCount - ODD_SHOWN)} 笔`, `${number(oddCount - ODD_SHOWN)} more`)}</li>}
      </ul>
    </div>
  );
}

function Details({ batch, accounts }: { batch: PayoutBatch; accounts: Api["Account"][] }): ReactNode {
  const [review, nameOf] = [useReview(batch), usePolicyName()];
  const [response, setResponse] = useState<Api["StepPayoutResponse"]>();
  const totals = review.data?.totals ?? [];
  const budgets = budgetsOf(accounts).filter((budget) => batch.month.startsWith(budget.year));
  const left = (policy: string): number => budgets.find((budget) => budget.policy_id === policy)?.left ?? 0;
  const short = totals.filter((total) => batch.state === "drafted" && total.kind === "policy" && total.fen > left(total.name));
  const warnings = [...(review.data?.notes ?? []), ...(response?.notes ?? [])];
  const lines = (count: number): string => t(`${number(count)} 笔`, number(count));
  return (
    <>
      <Panel
        title={t(`${batch.month} 发放批次 ${batch.batch_id}`, `Batch ${batch.batch_id} for ${batch.month}`)}
        actions={<Tag tone={stateTone(batch.state)}>{batchLabel(batch.state)}</Tag>}
      >
        <div className="stack">
          <div className="subsidies-figures">
            <Facts
              facts={[
                [t("金额", "Amount"), yuan(batch.fen)],
                [t("笔数", "Lines"), lines(batch.lines)],
                batch.left_out > 0 && [t("未能列入", "Left out"), lines(batch.left_out)],
                wasSent(batch) && [t("成功", "Paid"), lines(batch.paid)],
                wasSent(batch) && [t("退票（下批重发）", "Returned"), lines(batch.returned)],
                wasSent(batch) && [t("未回", "Unanswered"), lines(batch.unknown)],
              ]}
            />
          </div>
          {batch.state !== "cancelled" && <Progression label={t("发放进度", "Progress")} stages={stagesOf(batch)} />}
          {[...new Set(warnings)].map((text) => (
            <p key={text} className="alert alert-warning m-0 py-2">
              {text}
            </p>
          ))}
          {short.map(({ name, fen }) => (
            <p key={name} className="alert alert-warning m-0 py-2">
              {t(
                `${nameOf(name)}本批 ${yuan(fen)}，预算余额只有 ${yuan(left(name))}。`,
                `${nameOf(name)} takes ${yuan(fen)}, and its budget has ${yuan(left(name))}. `,
              )}
              <Link to="/subsidies/funds" className="alert-link">
                {t("设置预算", "Set a budget")}
              </Link>
            </p>
          ))}
          {response && <Outcome response={response} />}
          <BatchSteps batch={batch} review={review.data} isShort={short.length > 0} onDone={setResponse} />
        </div>
      </Panel>
      {batch.state !== "cancelled" && <BatchLines batch={batch} review={review} />}
    </>
  );
}

export function Batch({ id }: { id: string }): ReactNode {
  const missing = (
    <Empty title={t("没有这个批次", "There is no such batch")}>
      <Link to="/subsidies/batches">{t("全部批次", "All batches")}</Link>
    </Empty>
  );
  return (
    <Loaded query={useRpc("Subsidies/ListBatches", { batch_id: id })}>
      {({ batches: [batch], accounts }) => (batch ? <Details batch={batch} accounts={accounts} /> : missing)}
    </Loaded>
  );
}
