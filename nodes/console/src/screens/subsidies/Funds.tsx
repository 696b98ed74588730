/** Budgets, and where the money is. */

import type { ReactNode } from "react";
import type { Api } from "../../api/client";
import { useRpc } from "../../api/queries";
import { t } from "../../i18n";
import { percent, yuan } from "../../ui/format";
import { FormButton } from "../../ui/FormButton";
import { Field } from "../../ui/forms";
import { Empty, Facts, Panel, Tag } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { Table } from "../../ui/Table";
import { fenOf, policyOptions, stepPayout, today, usePolicies, usePolicyName } from "./api";
import { NONE, POLICY, REASON } from "./words";

export interface Budget {
  policy_id: string;
  year: string;
  granted: number;
  left: number;
}

/** The account `granted POLICY YEAR` is the negative side of `budget POLICY YEAR`. Accounts at 0 are not listed. */
export function budgetsOf(accounts: Api["Account"][]): Budget[] {
  const budgets = new Map<string, Budget>();
  for (const { account, fen } of accounts) {
    const [kind, policy_id = "", year = ""] = account.split(" ");
    if (kind !== "granted" && kind !== "budget") continue;
    const budget = budgets.get(`${year} ${policy_id}`) ?? { policy_id, year, granted: 0, left: 0 };
    budgets.set(`${year} ${policy_id}`, kind === "granted" ? { ...budget, granted: -fen } : { ...budget, left: fen });
  }
  return [...budgets.values()].sort((a, b) => b.year.localeCompare(a.year));
}

const PLACES: [string, string][] = [
  ["committed", t("已审核未送出", "Approved, not sent")],
  ["at_bank", t("银行在途", "At the bank")],
  ["paid", t("已发放", "Paid")],
  ["returned", t("退票待重发", "Returned")],
  ["held", t("暂扣", "Held")],
  ["recoverable", t("待追回", "To recover")],
];

function SetBudget({ budgets }: { budgets: Budget[] }): ReactNode {
  const policies = usePolicies().data ?? [];
  const initial = { policy_id: policies[0]?.policy_id ?? "", year: today().slice(0, 4), amount: "", reason: "" };
  const now = ({ policy_id, year }: typeof initial): number =>
    budgets.find((budget) => budget.policy_id === policy_id && budget.year === year)?.granted ?? 0;
  function fund(values: typeof initial): Promise<unknown> {
    const { policy_id, year, amount, reason } = values;
    return stepPayout({ action: "fund", policy_id, year: Number(year), from_fen: now(values), to_fen: fenOf(amount), reason });
  }
  return (
    policies.length > 0 && (
      <FormButton
        variant="primary"
        title={t("设置预算", "Set a budget")}
        name="fund"
        initial={initial}
        onSubmit={fund}
        done={t("预算已设置", "The budget is set")}
      >
        {(values) => (
          <>
            <Field name="policy_id" label={POLICY} options={policyOptions(policies)} required />
            <Field name="year" type="number" min={2000} max={2099} label={t("年度", "Year")} required />
            <Field
              name="amount"
              inputMode="decimal"
              label={t("全年预算总额（元）", "The year's whole budget (yuan)")}
              help={t(
                `现为 ${yuan(now(values))}。请填新的总额，而非增减额。`,
                `It is ${yuan(now(values))} now. Give the new total, not the difference.`,
              )}
              required
            />
            <Field name="reason" label={REASON} required />
          </>
        )}
      </FormButton>
    )
  );
}

function Accounts({ accounts }: { accounts: Api["Account"][] }): ReactNode {
  const [budgets, nameOf] = [budgetsOf(accounts), usePolicyName()];
  const sum = (kind: string): number =>
    accounts.reduce((all, { account, fen }) => all + (account.split(" ")[0] === kind ? fen : 0), 0);
  const left = (budget: Budget): ReactNode => (
    <>
      {budget.left < 0 && <Tag tone="danger">{t("超支", "Overspent")}</Tag>} {yuan(budget.left)}
    </>
  );
  return (
    <>
      <Panel title={t("资金去向（历年累计）", "Where the money is, over all years")} className="subsidies-figures">
        <Facts facts={PLACES.map(([kind, title]) => [title, yuan(sum(kind))])} />
      </Panel>
      <Panel title={t("年度预算", "Budgets")} actions={<SetBudget budgets={budgets} />}>
        <Table
          label={t("年度预算", "Budgets")}
          rows={budgets}
          columns={[
            { title: POLICY, cell: (budget) => nameOf(budget.policy_id) },
            { title: t("年度", "Year"), cell: (budget) => budget.year },
            { title: t("预算", "Budget"), numeric: true, cell: (budget) => yuan(budget.granted) },
            { title: t("已用", "Used"), numeric: true, cell: (budget) => yuan(budget.granted - budget.left) },
            {
              title: t("执行率", "Share"),
              numeric: true,
              cell: (budget) => (budget.granted ? percent(1 - budget.left / budget.granted) : NONE),
            },
            { title: t("余额", "Left"), numeric: true, cell: left },
          ]}
          empty={
            <Empty title={t("还没有预算", "There is no budget yet")}>
              {t(
                "政策施行后，请先为它设置年度预算，再建发放批次。",
                "Once a policy is in force, set its budget before you draft a batch.",
              )}
            </Empty>
          }
        />
      </Panel>
    </>
  );
}

export function Funds(): ReactNode {
  return <Loaded query={useRpc("Subsidies/ListBatches", {})}>{({ accounts }) => <Accounts accounts={accounts} />}</Loaded>;
}
