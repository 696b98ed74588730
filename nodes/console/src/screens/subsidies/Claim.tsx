/** One application. */

import type { ReactNode } from "react";
import { Link } from "wouter";
import type { Api } from "../../api/client";
import { useRpc } from "../../api/queries";
import { can, purposeFor, staffName } from "../../api/session";
import { language, t } from "../../i18n";
import { HIDDEN, percent, UNKNOWN, yuan } from "../../ui/format";
import { Facts, Panel, Tag } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { Progression, type Stage } from "../../ui/Progression";
import { Table } from "../../ui/Table";
import { bandLabel, bandTone, coverageText } from "../models/words";
import { personPath } from "../people/describe";
import { claimPath, useTerms } from "./api";
import { BankAccount } from "./BankAccount";
import { ClaimSteps } from "./ClaimSteps";
import { Documents } from "./Documents";
import { Entitlement, missingText } from "./Entitlement";
import { amountOf, communityOf, Deadline } from "./Queue";
import { channelLabel, groundLabel, NONE, paysLabel, stageLabel, stateLabel, stateTone } from "./words";

type SubsidyClaim = Api["SubsidyClaim"];
type Details = Api["ClaimDetails"];

function stagesOf({ stages }: Details, claim: SubsidyClaim, steps: string[]): Stage[] {
  const isDecided = claim.state !== "waiting";
  const procedure = steps.map((step): Stage => {
    const done = stages.find((stage) => stage.step === step);
    return { title: stageLabel(step), isDone: Boolean(done), note: done && `${done.day} ${staffName(done.actor)}` };
  });
  return [
    { title: t("申请", "Applied"), isDone: true, note: `${claim.applied} ${channelLabel(claim.channel)}` },
    ...procedure.filter((stage) => stage.isDone || !isDecided),
    { title: t("审批", "Decision"), isDone: isDecided, note: isDecided && `${claim.decided} ${staffName(claim.decided_by)}` },
    { title: t("送达", "Letter delivered"), isDone: isDecided && claim.delivered !== "", note: isDecided && claim.delivered },
  ];
}

function Notices({ claim }: { claim: SubsidyClaim }): ReactNode {
  const notices: [string, string][] = [
    [t("待另一人复审", "A second person has to confirm"), claim.proposal_number ? claim.proposal || HIDDEN : ""],
    [t("请核对", "Please check"), claim.look],
    [t("批准前须等待", "A grant waits for"), claim.next_step ? "" : claim.waits_for],
    [t("缺少信息", "Facts are missing"), claim.missing.map(missingText).join("\n")],
    [t("多发待追回", "Overpaid"), claim.overpaid_fen > 0 ? yuan(claim.overpaid_fen) : ""],
  ];
  return notices
    .filter(([, text]) => text)
    .map(([title, text]) => (
      <div key={title} className="alert alert-warning m-0 py-2">
        <strong>{title}</strong>
        <div className="subsidies-text">{text}</div>
      </div>
    ));
}

function Months({ months }: { months: Api["ClaimMonth"][] }): ReactNode {
  type Amount = "due_fen" | "paid_fen" | "in_batch_fen" | "owed_fen" | "overpaid_fen" | "recovered_fen" | "credit_fen";
  const money = (title: string, field: Amount, isAlways = false) =>
    (isAlways || months.some((month) => month[field] !== 0)) && {
      title,
      numeric: true,
      cell: (month: Api["ClaimMonth"]) => yuan(month[field]),
    };
  return (
    <div className="subsidies-table">
      <Table
        label={t("各月金额", "Months")}
        rows={[...months].reverse()}
        columns={[
          { title: t("月份", "Month"), cell: (month) => month.month },
          { title: t("依据", "Ground"), cell: (month) => groundLabel(month.ground) },
          { title: t("政策金额", "By the policy"), numeric: true, cell: (month) => yuan(month.policy_fen) },
          money(t("应发", "Due"), "due_fen", true),
          money(t("已发", "Paid"), "paid_fen", true),
          money(t("在批次中", "In a batch"), "in_batch_fen"),
          money(t("他项已发", "Paid under another"), "credit_fen"),
          money(t("待发", "Owed"), "owed_fen", true),
          money(t("多发", "Overpaid"), "overpaid_fen"),
          money(t("已决定追回", "Recovered"), "recovered_fen"),
        ]}
      />
    </div>
  );
}

function ByThePolicy({ claim }: { claim: SubsidyClaim }): ReactNode {
  const matches = useRpc("Subsidies/Match", { resident: claim.resident, policy_id: claim.policy_id });
  const isKnown = claim.state === "waiting" ? claim.missing.length === 0 : claim.ground === "policy";
  const isDeclared = isKnown && matches.data?.matches[0]?.state === "partial";
  return (
    <Panel title={t("政策比对（按部门数据，不含申报）", "By the registers, without what was declared")}>
      <Loaded query={matches}>{({ matches: [match] }) => (match ? <Entitlement match={match} /> : UNKNOWN)}</Loaded>
      {isDeclared && <p className="mt-2">{t("所缺的信息已由申报补足。", "The declared facts make up for what is missing.")}</p>}
    </Panel>
  );
}

function Forecast({ claim }: { claim: SubsidyClaim }): ReactNode {
  const checks = language === "zh" ? claim.checks : claim.checks_en;
  const band = claim.approval_band;
  return (
    <Panel title={t("获批可能与核对提示", "How likely it is granted, and what to check")}>
      <p className="mb-2">
        {band !== "unknown" && <strong className="fs-5">{percent(claim.approval)}</strong>} <Tag tone={bandTone(band)}>{bandLabel(band)}</Tag>{" "}
        <span className="small text-body-secondary">{coverageText(claim.approval_coverage)}</span>
      </p>
      {checks.length > 0 && <ul className="subsidies-list">{checks.map((check) => <li key={check}>{check}</li>)}</ul>}
      <p className="form-text">{t("模型只作提示，不作决定。", "The model advises, and decides nothing.")}</p>
    </Panel>
  );
}

function Dossier({ details, claim }: { details: Details; claim: SubsidyClaim }): ReactNode {
  const terms = useTerms(claim.policy_id).data;
  const hidden = [...claim.hidden, ...details.hidden];
  const lists: [string, string, string[]][] = [
    ["facts", t("申报的情况", "Declared facts"), claim.facts.map((fact) => fact.replace("=", t("：", ": ")))],
    ["objections", t("申诉", "Objections"), claim.objections],
    ["challenges", t("群众异议", "Challenges"), details.challenges],
  ];
  const withheld = [...lists, ["months", t("各月金额", "Months")] as const].filter(([field]) => hidden.includes(field));
  const [from, until] = [claim.from_month, claim.until_month];
  return (
    <>
      <Panel
        title={`${claim.name_mask} · ${claim.name || claim.policy_id}`}
        actions={<><BankAccount resident={claim.resident} /> <Link to={personPath(claim.resident)}>{t("居民画像", "Portrait")}</Link></>}
      >
        <div className="stack">
          <Facts
            facts={[
              [t("状态", "State"), <Tag tone={stateTone(claim.state)}>{stateLabel(claim.state)}</Tag>],
              [t("村社", "Community"), communityOf(claim)],
              amountOf(claim) !== NONE && [
                t("本月金额", "This month"),
                <>
                  <strong>{amountOf(claim)}</strong> {terms && paysLabel(terms.pays)}
                </>,
              ],
              from !== "" && [
                t("发放期间", "Period"),
                until ? t(`${from} 至 ${until}`, `${from} to ${until}`) : t(`${from} 起`, `from ${from}`),
              ],
              claim.due !== "" && [t("期限", "Deadline"), <Deadline claim={claim} />],
              claim.review_due !== "" && [t("下次复核", "Next review"), claim.review_due],
              claim.proof_of_life_due !== "" && [t("下次生存认证", "Next proof of life"), claim.proof_of_life_due],
              claim.confirmed_by !== "" && [t("最近一次复审人", "Last confirmed by"), staffName(claim.confirmed_by)],
              [t("申请编号", "Number"), claim.claim_id],
            ]}
          />
          <Progression label={t("办理进度", "Progress")} stages={stagesOf(details, claim, terms?.steps ?? [])} />
          <Notices claim={claim} />
          {!can("decide_subsidies") && purposeFor("decide_subsidies") !== undefined && (
            <p className="alert alert-info m-0 py-2">
              {t("要查看金额并审批，请在页面上方切换“工作身份”。", "To see amounts and decide, change “Working as” at the top.")}
            </p>
          )}
          <div className="actions" role="group" aria-label={t("现在可以办理", "Possible now")}>
            {claim.decision_id && can("decide_subsidies") && (
              <Link to={`${claimPath(claim.claim_id)}/letter`} className={`btn btn-${claim.delivered ? "secondary" : "primary"}`}>
                {t("决定书", "Letter")}
              </Link>
            )}
            <ClaimSteps details={details} claim={claim} terms={terms} />
          </div>
        </div>
      </Panel>
      <div className="subsidies-split">
        <div className="stack">
          {terms && <ByThePolicy claim={claim} />}
          {details.months.length > 0 && (
            <Panel title={t("各月金额", "Months")}>
              <Months months={details.months} />
            </Panel>
          )}
        </div>
        <div className="stack">
          {claim.approval !== undefined && <Forecast claim={claim} />}
          <Documents claim={claim} documents={details.documents} />
          {lists.map(
            ([field, title, texts]) =>
              texts.length > 0 && (
                <Panel key={field} title={title}>
                  <ul className="subsidies-list">
                    {texts.map((text, at) => (
                      <li key={at}>{text}</li>
                    ))}
                  </ul>
                </Panel>
              ),
          )}
          {withheld.length > 0 && (
            <p className="form-text m-0">
              {withheld.map(([, title]) => title).join(t("、", ", "))}
              {t("：", ": ")}
              {HIDDEN}
            </p>
          )}
        </div>
      </div>
    </>
  );
}

export function Claim({ id }: { id: string }): ReactNode {
  return (
    <Loaded query={useRpc("Subsidies/GetClaim", { claim_id: id })}>
      {(details) => details.claim && <Dossier details={details} claim={details.claim} />}
    </Loaded>
  );
}
