/** The number to call for a task. */

import type { ReactNode } from "react";
import { rpc } from "../../api/client";
import { t } from "../../i18n";
import { FormButton } from "../../ui/FormButton";
import { Field } from "../../ui/forms";
import { Panel } from "../../ui/layout";
import { inLanguage } from "../../ui/places";
import { CallList, RevealButton, useReveal, type Callee } from "../people/CallList";

export function WhomToCall({ callee }: { callee: Callee }): ReactNode {
  const identities = useReveal();
  const { key } = callee;
  const lacksNumber = identities.shown.has(key) && !identities.shown.get(key)?.phones.length;
  return (
    <Panel title={t("联系电话", "Whom to call")} actions={<RevealButton identities={identities} keys={[key]} />}>
      <CallList people={[callee]} identities={identities} />
      {(lacksNumber || !callee.isResident) && (
        <FormButton
          size="sm"
          title={t("登记号码", "Enter a number")}
          name={`phone.${key}`}
          initial={{ phone: "" }}
          onSubmit={({ phone }) => rpc("People/SetIdentity", { key, phones: [phone] }).then(() => identities.reveal(key))}
        >
          <Field name="phone" type="tel" label={t("电话", "Telephone")} required />
        </FormButton>
      )}
    </Panel>
  );
}

export function OrganisationContact({ id, name }: { id: string; name: string }): ReactNode {
  return <WhomToCall callee={{ key: id, relation: t("机构", "organisation"), name: inLanguage(name) }} />;
}
