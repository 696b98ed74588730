/** What an applicant declares: one field for each fact that the policy reads. */

import type { ReactNode } from "react";
import type { Api } from "../../api/client";
import { t } from "../../i18n";
import { Field } from "../../ui/forms";

type Fact = Api["PolicyFact"];

/** A field's name is this, and the fact as the API names it. */
const PREFIX = "fact:";

/** The values that were filled in, as `FACT=VALUE`. */
export function declared(values: Record<string, string>, facts: Fact[] = []): string[] {
  return Object.entries(values).flatMap(([field, typed]) => {
    const [name, value] = [field.slice(PREFIX.length), typed.trim()];
    const fact = facts.find((each) => each.name === name.replace(/@.*/s, ""));
    if (!field.startsWith(PREFIX) || !fact || !value) return [];
    const digits = value.normalize("NFKC");
    return `${name}=${fact.type === "number" && /^-?[\d.]+$/.test(digits) ? digits + fact.unit : value}`;
  });
}

function FactField({ fact, member }: { fact: Fact; member?: { resident_key: string; name: string } }): ReactNode {
  const words: [string, string][] =
    fact.type === "yes_no"
      ? [
          ["是", t("是", "yes")],
          ["否", t("否", "no")],
        ]
      : fact.words.map((word) => [word, word]);
  const details = [member?.name, fact.unit, fact.each_month && t("本月", "this month")].filter(Boolean).join(", ");
  return (
    <Field
      name={PREFIX + fact.name + (member ? `@${member.resident_key}` : "")}
      label={details ? t(`${fact.name}（${details}）`, `${fact.name} (${details})`) : fact.name}
      options={words.length > 0 ? [["", t("未申报", "not declared")], ...words] : undefined}
      type={fact.type === "date" ? "date" : undefined}
      inputMode={fact.type === "number" ? "decimal" : undefined}
    />
  );
}

interface Props {
  facts: Fact[];
  /** What the registers lack, as the API lists it. These come first. */
  missing: string[];
  person?: Api["Person"] | null;
}

export function FactFields({ facts, missing, person }: Props): ReactNode {
  const members = person ? [person, ...(person.home?.housemates ?? [])] : [undefined];
  const names = missing.map((text) => /^[^：@（( ]*/.exec(text)?.[0]);
  const fields = (some: Fact[]): ReactNode => (
    <div className="subsidies-fields">
      {some.flatMap((fact) =>
        (fact.each_member ? members : [undefined]).map((member) => (
          <FactField key={`${fact.name}@${member?.resident_key}`} fact={fact} member={member} />
        )),
      )}
    </div>
  );
  const needed = facts.filter((fact) => names.includes(fact.name));
  const others = facts.filter((fact) => !needed.includes(fact));
  return (
    <>
      {needed.length > 0 && fields(needed)}
      {others.length > 0 && (
        <details className="subsidies-more">
          <summary>{t("申报其他情况", "Declare other facts")}</summary>
          <p className="form-text">
            {t("部门数据中已有的，以部门数据为准。", "Where a register has a value, that value counts.")}
          </p>
          {fields(others)}
        </details>
      )}
    </>
  );
}
