import type { ReactNode } from "react";
import type { Api } from "../../api/client";
import { refresh } from "../../api/queries";
import { t } from "../../i18n";
import { FormButton } from "../../ui/FormButton";
import { Field } from "../../ui/forms";
import { inLanguage } from "../../ui/places";
import { joined } from "../people/describe";
import { stepClaim, today } from "./api";

/** Records the delivery of many letters on one day. After a failure, those that are left stay in the form. */
export function Deliveries({ claims }: { claims: Api["SubsidyClaim"][] }): ReactNode {
  const waiting = claims.filter((claim) => claim.decision_id && claim.state !== "waiting" && !claim.delivered);
  const initial: Record<string, string> = { day: today(), ...Object.fromEntries(waiting.map((it) => [it.decision_id, "yes"])) };
  async function deliver(values: typeof initial): Promise<void> {
    for (const { claim_id } of waiting.filter((it) => values[it.decision_id])) {
      await stepClaim({ claim_id, action: "deliver", day: values.day });
    }
  }
  return (
    waiting.length > 1 && (
      <div className="mt-3">
        <FormButton title={t("批量登记送达", "Record many deliveries")} name="deliveries" initial={initial} onSubmit={(values) => deliver(values).finally(refresh)} done={t("已登记送达", "They are recorded")}>
          <Field name="day" type="date" max={today()} label={t("送达日期", "Delivered on")} help={t("请去掉未送达的人：申诉期限从这一天起算。", "Untick who did not get theirs: the time to object begins on this day.")} required />
          {waiting.map((it) => <Field key={it.claim_id} name={it.decision_id} type="checkbox" label={joined(it.name_mask, inLanguage(it.community), it.name, it.claim_id)} />)}
        </FormButton>
      </div>
    )
  );
}
