/** Shows that a resident is away from home, and lets staff record or end that. */

import type { ReactNode } from "react";
import { rpc, type Api } from "../../api/client";
import { useRpc } from "../../api/queries";
import { can } from "../../api/session";
import { t } from "../../i18n";
import { ActionButton } from "../../ui/actions";
import { dateTime } from "../../ui/format";
import { FormButton } from "../../ui/FormButton";
import { Field } from "../../ui/forms";
import { Tag } from "../../ui/layout";
import { useWord } from "./codes";
import { joined, nameText } from "./describe";

const DAY_US = 86_400e6;
const REASONS = ["hospital", "family", "respite", "travel", "other"];

export function RecordAbsence({ residentKey }: { residentKey: string }): ReactNode {
  const word = useWord();
  return (
    <FormButton
      size="sm"
      title={t("登记离家", "Record an absence")}
      name={`absence.${residentKey}`}
      initial={{ reason: "hospital", days: "14" }}
      done={t("已登记离家", "The absence is recorded")}
      onSubmit={({ reason, days }) =>
        rpc("FieldWork/RecordAbsence", { resident_key: residentKey, reason, until_us: Date.now() * 1000 + Number(days) * DAY_US })
      }
    >
      <p className="m-0">
        {t(
          "全家都不在时，不再发出无活动预警。燃气、烟雾、跌倒和紧急呼叫照常报警。",
          "While everybody is away, the home raises no inactivity case. Gas, smoke, falls and SOS still alarm.",
        )}
      </p>
      <Field name="reason" label={t("离家原因", "Reason")} options={REASONS.map((code) => [code, word("absence.reason", code)] as const)} />
      <Field
        name="days"
        label={t("从现在起的天数", "Days from now")}
        help={t("到期自动恢复监测。再次登记可延长。", "Monitoring then resumes by itself. Record it again to extend it.")}
        type="number"
        min={1}
        max={89}
        required
      />
    </FormButton>
  );
}

export function Absences({ absences, who = "" }: { absences: Api["PersonAbsence"][]; who?: string }): ReactNode {
  const word = useWord();
  return absences.map(({ absence_id, resident_key, reason, from_us, until_us }) => {
    // The browser's clock may be a little behind the node's.
    const isPlanned = from_us > Date.now() * 1000 + 300e6;
    return (
      <div key={absence_id} className="alert alert-warning py-2 m-0 d-flex flex-wrap align-items-center gap-2">
        <Tag tone="warning">{isPlanned ? t("计划离家", "Will be away") : t("离家中", "Away")}</Tag>
        <span className="me-auto">{joined(who, word("absence.reason", reason), `${dateTime(from_us)} – ${dateTime(until_us)}`)}</span>
        {can("work_on_cases") && (
          <ActionButton size="sm" variant="secondary" run={() => rpc("FieldWork/EndAbsence", { resident_key, absence_id })}>
            {isPlanned ? t("取消离家", "Cancel the absence") : t("已返家", "Back at home")}
          </ActionButton>
        )}
      </div>
    );
  });
}

/** For the page of a case. */
export function OccupantAbsences({ occupant }: { occupant: Api["Occupant"] }): ReactNode {
  const { resident_key } = occupant;
  const { data } = useRpc("FieldWork/ListAbsences", { resident_key }, { enabled: can("see_people") && resident_key !== "" });
  return <Absences absences={data?.absences ?? []} who={nameText(occupant)} />;
}
