/** Shows that a resident is away from home, and lets staff end that. */

import type { ReactNode } from "react";
import { rpc, type Api } from "../../api/client";
import { useRpc } from "../../api/queries";
import { can, doesCasework } from "../../api/session";
import { t } from "../../i18n";
import { ActionButton } from "../../ui/actions";
import { dateTime } from "../../ui/format";
import { Tag } from "../../ui/layout";
import { useWord } from "./codes";
import { joined, nameText } from "./describe";

export function Absences({ absences, who = "" }: { absences: Api["PersonAbsence"][]; who?: string }): ReactNode {
  const word = useWord();
  return absences.map(({ absence_id, resident_key, reason, from_us, until_us }) => {
    // The browser's clock may be a little behind the node's.
    const isPlanned = from_us > Date.now() * 1000 + 300e6;
    return (
      <div key={absence_id} className="alert alert-warning py-2 m-0 d-flex flex-wrap align-items-center gap-2">
        <Tag tone="warning">{isPlanned ? t("计划离家", "Will be away") : t("离家中", "Away")}</Tag>
        <span className="me-auto">{joined(who, word("absence.reason", reason), `${dateTime(from_us)} – ${dateTime(until_us)}`)}</span>
        {doesCasework() && (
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
