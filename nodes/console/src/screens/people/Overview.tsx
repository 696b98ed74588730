/** The 360-degree view. */

import { useState, type ReactNode } from "react";
import { useRpc } from "../../api/queries";
import { t } from "../../i18n";
import { dateTime, HIDDEN, number, UNKNOWN } from "../../ui/format";
import { Facts, Panel, Tag } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { callees, CallList, RevealButton, useReveal } from "./CallList";
import { useWord } from "./codes";
import { joined } from "./describe";
import { Health, Risks } from "./Health";
import { Rescue } from "./Rescue";
import { Benefits, Devices, NextActions, SiteRecords } from "./Lists";
import type { Portrait } from "./Part";
import Readings from "./Readings";
import { Span } from "./Span";
import { Timeline } from "./Timeline";

function Basics({ portrait }: { portrait: Portrait }): ReactNode {
  const word = useWord();
  const { born, marital, household_size: size, disability, disability_level: level, aid, tags } = portrait;
  const shown = (field: string, text: string): string => (portrait.hidden.includes(field) ? HIDDEN : text || UNKNOWN);
  const certificate = joined(word("resident.disab_type", disability), word("resident.disab_level", level || ""));
  const moreTags = portrait.left_out.tags ?? 0;
  return (
    <div className="panel people-basics">
      <Facts
        facts={[
          [t("出生年月", "Born"), shown("born", born)],
          [t("居住情况", "Lives"), word("resident.living", portrait.person?.living ?? "") || UNKNOWN],
          [t("家庭人数", "Household size"), shown("household_size", number(size))],
          [t("婚姻", "Marital status"), shown("marital", word("resident.marital", marital))],
          [t("残疾", "Disability"), shown("disability", certificate || t("无登记", "none recorded"))],
          [t("救助类别", "Assistance"), shown("aid", word("household.assist_class", aid))],
          [t("居民编号", "Key"), <span className="small">{portrait.person?.resident_key}</span>],
        ]}
      />
      {tags.length > 0 && (
        <div className="actions mt-2">
          {tags.map(({ code, value }) => (
            <Tag key={code} tone="info">
              {joined(word("terms", code), !["", "yes"].includes(value) && value)}
            </Tag>
          ))}
          {moreTags > 0 && `+${moreTags}`}
        </div>
      )}
    </div>
  );
}

function Family({ portrait, residentKey }: { portrait: Portrait; residentKey: string }): ReactNode {
  const identities = useReveal();
  const leftOut = (portrait.left_out.contacts ?? 0) + (portrait.person?.home?.housemates_left_out ?? 0);
  return (
    <Panel
      title={t("家人与联系人", "Family and contacts")}
      actions={<RevealButton identities={identities} keys={[residentKey]} />}
    >
      <CallList people={callees(portrait)} identities={identities} />
      {leftOut > 0 && <p className="form-text">{t(`另有 ${leftOut} 人未显示。`, `${leftOut} more are not shown.`)}</p>}
    </Panel>
  );
}

function Activity({ residentKey }: { residentKey: string }): ReactNode {
  const [hours, setHours] = useState(24);
  const curves = useRpc("People/GetCurves", { resident_key: residentKey, hours });
  return (
    <Panel title={t("家中活动", "Activity at home")} actions={<Span hours={hours} choices={[24, 168, 720]} onChange={setHours} />}>
      <Loaded query={curves}>{(data) => <Readings curves={data} />}</Loaded>
    </Panel>
  );
}

export function Overview({ portrait, residentKey }: { portrait: Portrait; residentKey: string }): ReactNode {
  const [read, newest] = [dateTime(portrait.known_at_us), portrait.source_newest || UNKNOWN];
  return (
    <>
      <Basics portrait={portrait} />
      <div className="people-columns">
        <div className="stack">
          <NextActions portrait={portrait} />
          <Risks portrait={portrait} />
          <Activity residentKey={residentKey} />
          <Timeline portrait={portrait} />
        </div>
        <div className="stack">
          <Family portrait={portrait} residentKey={residentKey} />
          {!portrait.restricted && <Rescue residentKey={residentKey} />}
          <Health portrait={portrait} />
          <Benefits portrait={portrait} />
          <Devices portrait={portrait} />
          <SiteRecords portrait={portrait} />
        </div>
      </div>
      <p className="form-text m-0">
        {t(`查询于 ${read}，登记数据截至 ${newest}。`, `Read at ${read}. The registers are as of ${newest}.`)}
      </p>
    </>
  );
}
