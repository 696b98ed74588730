/** Who has a resident's key, what a rescuer must know, and the resident's consent to check-ins. */

import type { ReactNode } from "react";
import { rpc, type Api } from "../../api/client";
import { useRpc } from "../../api/queries";
import { can } from "../../api/session";
import { t } from "../../i18n";
import { HIDDEN } from "../../ui/format";
import { FormButton } from "../../ui/FormButton";
import { Field } from "../../ui/forms";
import { Facts, Panel } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { useWord } from "./codes";
import { joined } from "./describe";

type Note = Api["RescueNote"];

export const RESCUE = t("救援须知", "For rescuers");
const KEY = t("钥匙保管人", "Who has a key");
const ADVICE = t("入户须知", "Getting in, and what to mind");
const MEDICAL = t("急救须知", "For the ambulance");
const CONSENT = t("平安确认", "Check-ins");
const NONE = t("未登记", "Not recorded");
const CONSENTS = { yes: t("同意", "Agrees"), no: t("不同意", "Refuses") };
const TEXT_MAX = 300;
/** From this grade on, a loss of hearing or vision matters at the door. */
const MARKED_LOSS = 2;

const consentOf = ({ check_in }: Note): "yes" | "no" | "" => (typeof check_in !== "boolean" ? "" : check_in ? "yes" : "no");

export function RescueFacts({ note, withConsent = false }: { note: Note; withConsent?: boolean }): ReactNode {
  const word = useWord();
  const { health } = note;
  const medical = joined(
    note.medical,
    health?.illnesses.map((code) => word("terms", code)).join(t("、", ", ")),
    (health?.hearing ?? 0) >= MARKED_LOSS && t("听力差", "hard of hearing"),
    (health?.vision ?? 0) >= MARKED_LOSS && t("视力差", "poor sight"),
    health?.gait_aid === true && t("使用助行器具", "walks with an aid"),
  );
  const consent = consentOf(note);
  return (
    <Facts
      facts={[
        [KEY, note.key_holder || NONE],
        [ADVICE, note.advice || NONE],
        [MEDICAL, medical || (note.hidden.some((field) => /^(medical|health)/.test(field)) ? HIDDEN : NONE)],
        withConsent && [CONSENT, consent ? CONSENTS[consent] : NONE],
      ]}
    />
  );
}

function EditRescue({ note }: { note: Note }): ReactNode {
  const { resident_key, key_holder, advice, medical } = note;
  const initial = { key_holder, advice, medical, consent: consentOf(note) as string };
  // What is unchanged is not sent, so a text that this role cannot read stays.
  const changed = (name: keyof typeof initial, values: typeof initial): string | undefined =>
    values[name] === initial[name] ? undefined : values[name];
  return (
    <FormButton
      size="sm"
      title={t("修改救援须知", "Edit the note for rescuers")}
      name={`rescue.${resident_key}`}
      initial={initial}
      done={t("已保存", "Saved")}
      onSubmit={(values) =>
        rpc("FieldWork/SetRescueNote", {
          resident_key,
          key_holder: changed("key_holder", values),
          advice: changed("advice", values),
          medical: changed("medical", values),
          check_in: changed("consent", values) ? values.consent === "yes" : undefined,
        })
      }
    >
      <Field name="key_holder" label={KEY} maxLength={TEXT_MAX} help={t("电话号码请登记在联系人中。", "Telephone numbers belong with the contacts.")} />
      <Field name="advice" label={ADVICE} maxLength={TEXT_MAX} rows={2} help={t("值班员可见。", "The desk sees this.")} />
      <Field name="medical" label={MEDICAL} maxLength={TEXT_MAX} rows={2} help={t("预警未办结时值班员可见；平时仅可查看健康信息的人员可见。", "The desk sees this in an open case. Otherwise it is only for roles that see health data.")} />
      <Field
        name="consent"
        label={CONSENT}
        options={Object.entries(CONSENTS)}
        help={t("疑似跌倒或长时间无活动时，先通过设备或自动电话询问本人。", "After a suspected fall or a long stillness, a device or an automatic call asks first.")}
      />
    </FormButton>
  );
}

/** For the portrait. */
export function Rescue({ residentKey }: { residentKey: string }): ReactNode {
  const query = useRpc("FieldWork/GetRescueNote", { resident_key: residentKey });
  return (
    <Panel title={RESCUE} actions={can("work_on_cases") && query.data && <EditRescue note={query.data} />}>
      <Loaded query={query}>{(note) => <RescueFacts note={note} withConsent />}</Loaded>
    </Panel>
  );
}
