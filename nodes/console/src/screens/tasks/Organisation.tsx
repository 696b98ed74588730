/** The page of a provider or a social organisation. */

import type { ReactNode } from "react";
import { Link } from "wouter";
import type { Api } from "../../api/client";
import { useRpc } from "../../api/queries";
import { can } from "../../api/session";
import { t } from "../../i18n";
import { dateTime, number, UNKNOWN } from "../../ui/format";
import { Facts, Panel, Tag } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { inLanguage } from "../../ui/places";
import { Table } from "../../ui/Table";
import { useCodes } from "../data/words";
import { bandLabel, bandTone } from "../models/words";
import { joined, nameText, personPath } from "../people/describe";
import { OrganisationContact } from "./Contact";
import { TasksAbout } from "./TaskLists";

const [MONTHS, SERVICES] = [t("月报", "Monthly reports"), t("最近的服务与评价", "The newest services and comments")];

function Details({ of }: { of: Api["OrganisationPage"] }): ReactNode {
  const [kindOf, statusOf] = [useCodes("organisation.kind"), useCodes("organisation.status")];
  return (
    <>
      <div className="columns">
        <Panel title={inLanguage(of.name) || of.org_id}>
          <Facts
            facts={[
              [t("类型", "Kind"), joined(kindOf(of.kind), statusOf(of.status)) || UNKNOWN],
              [t("地址", "Address"), joined(inLanguage(of.street), of.address) || UNKNOWN],
              of.activity !== undefined && [t("活跃度", "Activity"), <><Tag tone={bandTone(of.activity_band)}>{bandLabel(of.activity_band)}</Tag> {number(of.activity)}</>],
            ]}
          />
        </Panel>
        {can("see_people") && <OrganisationContact id={of.org_id} name={of.name} />}
      </div>
      <TasksAbout about={of.org_id} />
      {of.services.length > 0 && (
        <Panel title={SERVICES}>
          <Table
            label={SERVICES}
            rows={of.services}
            columns={[
              { title: t("时间", "Time"), cell: (it) => dateTime(it.at_us) },
              { title: t("居民", "Resident"), cell: (it) => <Link to={personPath(it.resident_key)}>{nameText(it)}</Link> },
              { title: t("评分", "Stars"), numeric: true, cell: (it) => it.stars ?? t("未评", "none") },
              { title: t("等候（分钟）", "Wait in minutes"), numeric: true, cell: (it) => number(it.wait_minutes) },
              { title: t("评价", "Comment"), cell: (it) => <div className="data-text">{it.comment}</div> },
            ]}
          />
        </Panel>
      )}
      {of.months.length > 0 && (
        <Panel title={MONTHS}>
          <Table
            label={MONTHS}
            rows={of.months}
            columns={[
              { title: t("月份", "Month"), cell: (it) => it.month },
              { title: t("活动次数", "Events"), numeric: true, cell: (it) => number(it.events) },
              { title: t("参加人次", "Attendance"), numeric: true, cell: (it) => number(it.people) },
            ]}
          />
        </Panel>
      )}
    </>
  );
}

export function Organisation({ id }: { id: string }): ReactNode {
  return <Loaded query={useRpc("Tasks/GetOrganisation", { org_id: id })}>{(page) => <Details of={page} />}</Loaded>;
}
