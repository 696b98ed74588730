import type { ReactNode } from "react";
import { rpc } from "../../api/client";
import { can } from "../../api/session";
import { t } from "../../i18n";
import { FormButton } from "../../ui/FormButton";
import { Field } from "../../ui/forms";

const BLANK = { bank_account: "", again: "", bank: "" };
const digits = (text: string): string => text.normalize("NFKC").replace(/[\s-]/g, "");

/** Takes a resident's new bank card at the counter. */
export function BankAccount({ resident }: { resident: string }): ReactNode {
  async function submit({ bank_account, again, bank }: typeof BLANK): Promise<void> {
    if (!digits(again) || digits(bank_account) !== digits(again)) throw new Error(t("两次输入的账号不一致。", "The two numbers differ."));
    await rpc("People/SetIdentity", { key: resident, bank_account: digits(bank_account), bank });
  }
  return (
    can("decide_subsidies") && (
      <FormButton size="sm" title={t("登记银行账号", "Enter a bank account")} name={`account.${resident}`} initial={BLANK} onSubmit={submit} done={t("账号已登记", "The account is stored")}>
        <Field name="bank_account" label={t("银行账号", "Account number")} inputMode="numeric" required isSecret />
        <Field name="again" label={t("再输入一次", "The number again")} inputMode="numeric" required isSecret />
        <Field name="bank" label={t("开户行", "Bank")} help={t("须为本人账户。变更会记入审计，并在下一批发放中标出。", "It must be their own. The change is audited, and marked in the next batch.")} />
      </FormButton>
    )
  );
}
