/** The policies, and the district's settings that they need. */

import type { ReactNode } from "react";
import { Link } from "wouter";
import type { Api } from "../../api/client";
import { useRpc } from "../../api/queries";
import { staffName } from "../../api/session";
import { t } from "../../i18n";
import { date, HIDDEN, number } from "../../ui/format";
import { Empty, Panel, Tag } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { Table } from "../../ui/Table";
import { Settings } from "./Settings";
import { NONE, POLICY, stateTone, textLabel } from "./words";

type PolicyText = Api["PolicyText"];

const WHILE_MATCHING_MS = 2000;

export const policyPath = ({ policy_id, digest }: PolicyText): string =>
  `/subsidies/policies/${policy_id}?text=${digest.slice(0, 12)}`;

/** How many people match a text. */
export function countOf(policy: PolicyText, field: "entitled" | "open"): string {
  if (policy.state !== "in_force") return NONE;
  if (policy.matching) return t("比对中", "matching");
  return policy.hidden.includes(field) ? HIDDEN : number(policy[field]);
}

/** Reads again until everybody is matched. */
export function useTexts(input: { policy_id?: string; all?: boolean }) {
  const isBusy = useRpc("Subsidies/ListPolicies", input).data?.policies.some((policy) => policy.matching);
  return useRpc("Subsidies/ListPolicies", input, { refetchInterval: isBusy ? WHILE_MATCHING_MS : undefined });
}

export function Policies(): ReactNode {
  const write = (
    <Link to="/subsidies/draft" className="btn btn-primary">
      {t("起草政策", "Draft a policy")}
    </Link>
  );
  const waitingFirst = (a: PolicyText, b: PolicyText): number => Number(b.state === "waiting") - Number(a.state === "waiting");
  return (
    <>
      <Panel title={t("补贴政策", "Policies")} actions={write} className="subsidies-table">
        <Loaded query={useTexts({})}>
          {({ policies }) => (
            <Table
              label={t("补贴政策", "Policies")}
              rows={[...policies].sort(waitingFirst)}
              rowKey={(policy) => policy.digest}
              columns={[
                { title: POLICY, cell: (policy) => <Link to={policyPath(policy)}>{policy.name}</Link> },
                {
                  title: t("状态", "State"),
                  cell: (policy) => <Tag tone={stateTone(policy.state)}>{textLabel(policy.state)}</Tag>,
                },
                { title: t("起草", "Author"), cell: (policy) => staffName(policy.author) },
                { title: t("批准", "Approved by"), cell: (policy) => staffName(policy.approver) || NONE },
                { title: t("日期", "Since"), cell: (policy) => date(policy.changed_us) },
                { title: t("符合条件人数", "Entitled"), numeric: true, cell: (policy) => countOf(policy, "entitled") },
                { title: t("尚缺信息人数", "Facts missing"), numeric: true, cell: (policy) => countOf(policy, "open") },
              ]}
              empty={
                <Empty title={t("还没有政策", "There is no policy yet")}>
                  {t(
                    "从范本起草一项政策并提交，再请另一位政策管理员批准。",
                    "Draft one from a ready-made text, and have another policy officer approve it.",
                  )}
                </Empty>
              }
            />
          )}
        </Loaded>
      </Panel>
      <Settings />
    </>
  );
}
