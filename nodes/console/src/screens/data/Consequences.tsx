/** What an import would mean for people. */

import type { ReactNode } from "react";
import type { Api } from "../../api/client";
import { labels, t } from "../../i18n";
import { HIDDEN, number, UNKNOWN, yuan } from "../../ui/format";
import { Facts } from "../../ui/layout";
import { Table } from "../../ui/Table";
import { NONE } from "./words";

type Consequence = Api["Consequence"];

const kindLabel = labels({
  dies: t("登记为死亡", "Recorded as dead"),
  leaves: t("登记为迁出", "Leaves"),
  returns: t("恢复在册", "Returns"),
  loses_monitoring: t("失去监测", "Loses monitoring"),
  money_starts: t("开始符合待遇", "Money starts"),
  money_stops: t("待遇停止", "Money stops"),
  money_changes: t("金额变化", "Money changes"),
  money_unknown: t("金额无法确定", "Amount becomes unknown"),
});

const amount = ({ policy_id }: Consequence, fen: number | null | undefined): string =>
  policy_id ? (fen === null || fen === undefined ? UNKNOWN : yuan(fen)) : NONE;

export function Consequences({ receipt }: { receipt: Api["ImportReceipt"] }): ReactNode {
  const { consequences, consequence_totals: totals } = receipt;
  const title = t("导入后的影响", "What would follow");
  if (totals.length === 0) return null;
  const change = (fen: number): string => (fen === 0 ? "" : t(`，每月 ${yuan(fen)}`, `, ${yuan(fen)} a month`));
  return (
    <section className="stack gap-2 data-table" aria-label={title}>
      <h3 className="m-0">{title}</h3>
      <div className="data-figures">
        <Facts facts={totals.map(({ kind, people, fen }) => [kindLabel(kind), number(people) + change(fen)])} />
      </div>
      <details open={consequences.length <= 20}>
        <summary>{t("涉及的居民", "Who is affected")}</summary>
        <Table
          label={title}
          rows={consequences}
          columns={[
            { title: t("影响", "Consequence"), cell: ({ kind }) => kindLabel(kind) },
            { title: t("居民", "Resident"), cell: (it) => (it.hidden.includes("key") ? HIDDEN : it.name_mask || it.key) },
            { title: t("政策", "Policy"), cell: ({ policy_id }) => policy_id || NONE },
            { title: t("下月原金额", "Next month, before"), numeric: true, cell: (it) => amount(it, it.before_fen) },
            { title: t("导入后", "After"), numeric: true, cell: (it) => amount(it, it.after_fen) },
          ]}
        />
      </details>
    </section>
  );
}
