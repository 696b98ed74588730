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
  removed: t("从台账中删除", "Removed from the registers"),
  account_changes: t("银行账号改变", "Bank account changes"),
  phone_changes: t("电话改变", "Telephone changes"),
  loses_monitoring: t("失去监测", "Loses monitoring"),
  money_starts: t("开始符合待遇", "Money starts"),
  money_stops: t("待遇停止", "Money stops"),
  money_changes: t("金额变化", "Money changes"),
  money_unknown: t("金额无法确定", "Amount becomes unknown"),
});

const amount = ({ policy_id }: Consequence, fen: number | null | undefined): string =>
  policy_id ? (fen === null || fen === undefined ? UNKNOWN : yuan(fen)) : NONE;

export function Consequences({ receipt, remarks = [] }: { receipt: Api["ImportReceipt"]; remarks?: Api["ImportRemark"][] }): ReactNode {
  const { consequences, consequence_totals: totals } = receipt;
  // The check of an import has no number yet.
  const isUndo = receipt.id > 0;
  const title = t(isUndo ? "撤销后的影响" : "导入后的影响", "What would follow");
  const hidesMoney = remarks.some(({ code }) => code === "money_not_shown");
  if (totals.length === 0 && !hidesMoney) return null;
  const change = (fen: number): string => (fen === 0 ? "" : t(`，每月 ${yuan(fen)}`, `, ${yuan(fen)} a month`));
  return (
    <section className="stack gap-2 data-table" aria-label={title}>
      <h3 className="m-0">{title}</h3>
      <div className="data-figures">
        <Facts facts={totals.map(({ kind, people, fen, is_rounded }) => [kindLabel(kind), is_rounded ? t(`至少 ${number(people)}`, `at least ${number(people)}`) : number(people) + change(fen)])} />
      </div>
      {hidesMoney && (
        <p className="alert alert-warning m-0 py-2">
          {t(
            "您无权查看待遇：涉及的居民和金额不显示，人数只按整十显示，不足十人不显示。导入前可请补贴经办人检查同一文件。",
            "You may not see benefits: people and amounts are hidden, and counts are rounded down to tens. A subsidy clerk can check the same file first.",
          )}
        </p>
      )}
      <details open={consequences.length <= 20} hidden={consequences.length === 0}>
        <summary>{t("涉及的居民", "Who is affected")}</summary>
        <Table
          label={title}
          rows={consequences}
          columns={[
            { title: t("影响", "Consequence"), cell: ({ kind }) => kindLabel(kind) },
            { title: t("居民", "Resident"), cell: (it) => (it.hidden.includes("key") ? HIDDEN : it.name_mask || it.key) },
            { title: t("出生年月", "Born"), cell: (it) => (it.hidden.includes("birth_ym") ? HIDDEN : it.birth_ym || NONE) },
            { title: t("村社", "Community"), cell: (it) => (it.hidden.includes("community") ? HIDDEN : it.community || NONE) },
            { title: t("所在行", "Row"), cell: ({ source, line }) => (line ? t(`${source} 第 ${line} 行`, `${source}, line ${line}`) : NONE) },
            { title: t("政策", "Policy"), cell: ({ policy_id }) => policy_id || NONE },
            { title: t("下月原金额", "Next month, before"), numeric: true, cell: (it) => amount(it, it.before_fen) },
            { title: t(isUndo ? "撤销后" : "导入后", "After"), numeric: true, cell: (it) => amount(it, it.after_fen) },
          ]}
        />
      </details>
    </section>
  );
}
