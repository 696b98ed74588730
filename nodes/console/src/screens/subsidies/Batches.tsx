/** The list of batches, and drafting one. */

import type { ReactNode } from "react";
import { Link } from "wouter";
import type { Api } from "../../api/client";
import { useRpc } from "../../api/queries";
import { staffName } from "../../api/session";
import { t } from "../../i18n";
import { navigate } from "../../shell/location";
import { number, yuan } from "../../ui/format";
import { FormButton } from "../../ui/FormButton";
import { Field } from "../../ui/forms";
import { Empty, Panel, Tag } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { Table } from "../../ui/Table";
import { stepPayout, thisMonth } from "./api";
import { batchLabel, NONE, stateTone } from "./words";

type Batch = Api["PayoutBatch"];

const pathOf = (id: string): string => `/subsidies/batches/${encodeURIComponent(id)}`;

export const wasSent = (batch: Batch): boolean => ["sent", "answered", "reconciled", "closed"].includes(batch.state);

/** The id follows from the month, so two cashiers who draft at once get the same batch. */
async function draft(month: string, batches: Batch[]): Promise<void> {
  const idOf = (count: number): string => `${month.replace("-", "")}-${count}`;
  let count = 1;
  while (batches.some((batch) => batch.batch_id === idOf(count))) count++;
  await stepPayout({ action: "draft", batch_id: idOf(count), month });
  navigate(pathOf(idOf(count)));
}

function BatchList({ batches }: { batches: Batch[] }): ReactNode {
  const newest = [...batches].sort((a, b) =>
    `${b.month} ${b.batch_id}`.localeCompare(`${a.month} ${a.batch_id}`, "en", { numeric: true }),
  );
  const answered = (title: string, field: "paid" | "returned" | "unknown") => ({
    title,
    numeric: true,
    cell: (batch: Batch) => (wasSent(batch) ? number(batch[field]) : NONE),
  });
  const drafting = (
    <FormButton
      variant="primary"
      title={t("新建批次", "Draft a batch")}
      name="batch"
      initial={{ month: thisMonth() }}
      onSubmit={({ month }) => draft(month, batches)}
    >
      <p className="m-0">
        {t(
          "列入截至该月所有应发未发的金额，含补发和退票重发。已在其他批次中的不会重复。",
          "It takes all that is owed up to this month and is in no other batch, arrears and returns included.",
        )}
      </p>
      <Field name="month" type="month" label={t("发放月份", "Month")} required />
    </FormButton>
  );
  return (
    <Panel title={t("发放批次", "Batches")} actions={drafting} className="subsidies-table">
      <Table
        label={t("发放批次", "Batches")}
        rows={newest}
        rowKey={(batch) => batch.batch_id}
        columns={[
          { title: t("批次", "Batch"), cell: (batch) => <Link to={pathOf(batch.batch_id)}>{batch.batch_id}</Link> },
          { title: t("月份", "Month"), cell: (batch) => batch.month },
          { title: t("状态", "State"), cell: (batch) => <Tag tone={stateTone(batch.state)}>{batchLabel(batch.state)}</Tag> },
          { title: t("制单", "Drafted by"), cell: (batch) => staffName(batch.drafted_by) },
          { title: t("审核", "Approved by"), cell: (batch) => staffName(batch.approved_by) || NONE },
          { title: t("笔数", "Lines"), numeric: true, cell: (batch) => number(batch.lines) },
          { title: t("金额", "Amount"), numeric: true, cell: (batch) => yuan(batch.fen) },
          answered(t("成功", "Paid"), "paid"),
          answered(t("退票", "Returned"), "returned"),
          answered(t("未回", "Unanswered"), "unknown"),
        ]}
        empty={
          <Empty title={t("还没有发放批次", "There is no batch yet")}>
            <Link to="/subsidies/funds">{t("先设置年度预算", "Set the budgets first")}</Link>
            {t("，再新建本月的批次。", ", then draft this month's batch.")}
          </Empty>
        }
      />
    </Panel>
  );
}

export function Batches(): ReactNode {
  return <Loaded query={useRpc("Subsidies/ListBatches", {})}>{({ batches }) => <BatchList batches={batches} />}</Loaded>;
}
