/** The lists of applications. */

import type { ReactNode } from "react";
import { Link, useSearchParams } from "wouter";
import type { Api } from "../../api/client";
import { usePages } from "../../api/queries";
import { can } from "../../api/session";
import { t } from "../../i18n";
import { navigate } from "../../shell/location";
import { HIDDEN, number, percent, UNKNOWN, yuan } from "../../ui/format";
import { Empty, Panel, Tag } from "../../ui/layout";
import { Loaded, More } from "../../ui/Loaded";
import { PlacePicker } from "../../ui/PlacePicker";
import { placeName } from "../../ui/places";
import { Table } from "../../ui/Table";
import { bandLabel, coverageText } from "../models/words";
import { PersonPicker } from "../people/PersonPicker";
import { claimPath, policyOptions, today, usePolicies } from "./api";
import { Deliveries } from "./Deliveries";
import { NONE, POLICY, stateLabel, stateTone } from "./words";

type SubsidyClaim = Api["SubsidyClaim"];

const PAGE = 50;
const LISTS: [string, string][] = [
  ["waiting", t("待办", "To do")],
  ["proposed", t("待复审", "For a second person")],
  ["look", t("金额待核", "Amount to check")],
  ["challenged", t("有群众异议", "Challenged")],
  ["review", t("应复核", "Review due")],
  ["proof_of_life", t("应认证", "Proof of life due")],
  ...["granted", "held", "refused", "stopped", "ended"].map((state): [string, string] => [state, stateLabel(state)]),
  ["all", t("全部", "All")],
];

export function Deadline({ claim }: { claim: SubsidyClaim }): ReactNode {
  const { due, due_day, due_kind } = claim;
  if (!due) return NONE;
  return (
    <>
      {due} {due_day < today() && due_kind !== "objection" && <Tag tone="danger">{t("已逾期", "Overdue")}</Tag>}
    </>
  );
}

/** This month's amount. An application that is not granted has none. */
export function amountOf(claim: SubsidyClaim): string {
  if (["waiting", "refused"].includes(claim.state)) return NONE;
  return claim.hidden.includes("amount_fen") ? HIDDEN : yuan(claim.amount_fen);
}

export function communityOf({ community: name }: SubsidyClaim): string {
  return name ? placeName({ kind: "community", name, code: "", region: "", outline: "" }) : UNKNOWN;
}

function nextOf(claim: SubsidyClaim): string {
  if (claim.proposal_number) return t("待另一人复审", "A second person has to confirm");
  const missing = claim.missing.map((fact) => fact.replace(/：.*/s, "")).join("、");
  const notes = [
    claim.waits_for && t(`等待${claim.waits_for}`, `Waits for ${claim.waits_for}`),
    missing && t(`缺少：${missing}`, `Missing: ${missing}`),
    claim.look,
  ];
  return notes.filter(Boolean).join("\n") || (claim.state === "waiting" ? t("可以审批", "Ready for a decision") : NONE);
}

function Claims({ claims }: { claims: SubsidyClaim[] }): ReactNode {
  const applicant = (claim: SubsidyClaim): string => (claim.hidden.includes("name_mask") ? HIDDEN : claim.name_mask);
  return (
    <div className="subsidies-table">
      <Table
        label={t("申请", "Applications")}
        rows={claims}
        rowKey={(claim) => claim.claim_id}
        columns={[
          { title: t("申请人", "Applicant"), cell: (claim) => <Link to={claimPath(claim.claim_id)}>{applicant(claim)}</Link> },
          { title: t("村社", "Community"), cell: (claim) => communityOf(claim) },
          { title: POLICY, cell: (claim) => claim.name || claim.policy_id },
          { title: t("状态", "State"), cell: (claim) => <Tag tone={stateTone(claim.state)}>{stateLabel(claim.state)}</Tag> },
          { title: t("下一步", "Next"), cell: (claim) => <div className="subsidies-text">{nextOf(claim)}</div> },
          { title: t("申请日期", "Applied"), cell: (claim) => claim.applied },
          { title: t("期限", "Deadline"), cell: (claim) => <Deadline claim={claim} />, text: (claim) => claim.due },
          claims.some((claim) => amountOf(claim) !== NONE) && {
            title: t("本月金额", "This month"),
            numeric: true,
            cell: amountOf,
          },
          claims.some((claim) => claim.approval !== undefined) && {
            title: t("获批可能", "Likely granted"),
            numeric: true,
            cell: approvalOf,
          },
        ]}
      />
    </div>
  );
}

/** A probability from too little would read as a recommendation, so the band takes its place. */
function approvalOf({ approval, approval_band, approval_coverage }: SubsidyClaim): ReactNode {
  if (approval === undefined) return NONE;
  return (
    <>
      {approval_band === "unknown" ? <Tag>{bandLabel(approval_band)}</Tag> : percent(approval)}
      <div className="small text-body-secondary">{coverageText(approval_coverage)}</div>
    </>
  );
}

export function Queue(): ReactNode {
  const [search] = useSearchParams();
  const [list, policy] = [search.get("list") ?? "waiting", search.get("policy") ?? ""];
  const [region, resident] = [search.get("region") ?? "", search.get("resident") ?? ""];
  const to = (changed: Record<string, string>): string =>
    `/subsidies/claims?${new URLSearchParams({ list, policy, region, ...changed })}`;
  const policies = usePolicies().data;
  const pages = usePages("Subsidies/ListClaims", { state: list === "all" ? "" : list, policy_id: policy, region, resident, limit: PAGE });
  const count = pages.data?.[0] && number(pages.data[0].claims.length + pages.data[0].left_out);
  const title = LISTS.find(([code]) => code === list)?.[1] ?? list;
  const filter = (
    <select
      className="form-select"
      aria-label={POLICY}
      value={policy}
      onChange={(event) => navigate(to({ policy: event.currentTarget.value }))}
    >
      <option value="">{t("全部补贴项目", "All policies")}</option>
      {policyOptions(policies).map(([id, name]) => (
        <option key={id} value={id}>
          {name}
        </option>
      ))}
    </select>
  );
  const empty = (
    <Empty title={t("这里没有申请", "No application is in this list")}>
      {policies?.length === 0 ? (
        t(
          "还没有施行中的政策。请政策管理员先提交并批准一项政策。",
          "No policy is in force yet. Ask a policy officer to submit one.",
        )
      ) : (
        <Link to="/subsidies/apply">{t("登记一份申请", "Enter an application")}</Link>
      )}
    </Empty>
  );
  return (
    <>
      <nav className="actions" aria-label={t("申请分类", "Lists")}>
        {LISTS.map(([code, name]) => (
          <Link
            key={code}
            to={to({ list: code })}
            className={`btn btn-sm btn-${code === list ? "primary" : "secondary"}`}
            aria-current={code === list}
          >
            {name}
          </Link>
        ))}
      </nav>
      <Panel title={count ? t(`${title}：${count} 件`, `${title}: ${count}`) : title} actions={filter}>
        <div className="form form-inline align-items-start mb-3">
          <PlacePicker label={t("范围", "Place")} value={region} onChange={(code) => navigate(to({ region: code }))} />
          {can("see_people") && (
            <PersonPicker label={t("查找申请人", "Find an applicant")} onPick={(it) => navigate(to({ list: "all", policy: "", region: "", resident: it.resident_key }))} />
          )}
        </div>
        {resident && <p><Link to={to({})}>{t("只显示一人的申请，改为显示所有人", "These are of one person: show everybody's")}</Link></p>}
        <Loaded query={pages}>
          {(read) => {
            const claims = read.flatMap((page) => page.claims);
            if (claims.length === 0) return empty;
            const usesModels = claims.some((claim) => claim.approval !== undefined || Number(claim.score) > 0);
            return (
              <>
                <Claims claims={claims} />
                <div className="actions align-items-end">
                  <More query={pages} />
                  {can("decide_subsidies") && <Deliveries claims={claims} />}
                </div>
                {list === "waiting" && usesModels && <p className="form-text mt-3">{read[0]?.models.join(" ")}</p>}
              </>
            );
          }}
        </Loaded>
      </Panel>
    </>
  );
}
