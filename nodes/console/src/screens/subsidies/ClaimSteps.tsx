/** The steps that an application offers in its present state. The node checks each of them again. */

import type { ReactNode } from "react";
import type { Api, Input } from "../../api/client";
import { actor, can } from "../../api/session";
import { t } from "../../i18n";
import { announce } from "../../ui/actions";
import { FormButton } from "../../ui/FormButton";
import { Field } from "../../ui/forms";
import { fenOf, stepClaim, thisMonth, today, usePerson } from "./api";
import { ClaimCost } from "./Cost";
import { declared, FactFields } from "./FactFields";
import { REASON, stageLabel } from "./words";

type SubsidyClaim = Api["SubsidyClaim"];
type Terms = Api["PolicyTerms"] | null | undefined;
type Values = Record<string, string>;

interface Step {
  title: string;
  /** The action, and what else is fixed. */
  sends: Input<"Subsidies/StepClaim">;
  isMain?: boolean;
  /** What it does. */
  help?: string;
  /** Fields other than the reason. They are named `amount`, `month`, `day` and `resident`, or are facts. */
  fields?: ReactNode;
  initial?: Values;
  /** The label of the reason, or null if the step takes none. */
  reason?: string | null;
}

const isRunning = (claim: SubsidyClaim): boolean => ["granted", "held"].includes(claim.state);

const day = (label: string) => ({
  fields: <Field name="day" type="date" label={label} max={today()} required />,
  initial: { day: today() },
});
const month = (label: string) => <Field name="month" type="month" placeholder={thisMonth()} label={label} required />;
const amount = (label: string) => <Field name="amount" inputMode="decimal" label={label} required />;

/** For whoever takes applications. */
function casework({ has_open_challenge }: Api["ClaimDetails"], claim: SubsidyClaim, facts: ReactNode): (Step | false)[] {
  const stage = claim.next_step;
  const isLive = claim.state === "waiting" || isRunning(claim);
  const isDecided = claim.decision_id !== "";
  const happened = day(t("办理日期", "Done on"));
  return [
    stage !== "" && {
      title: stageLabel(stage),
      sends: { action: stage },
      isMain: true,
      ...happened,
      reason: ["check", "visit"].includes(stage) ? t("核实的情况", "What was found") : null,
      help:
        stage === "post"
          ? t(
              "公示期从这一天起算。公示名单在“公示与文书”中打印。",
              "The posting begins on this day. Print it under “Posting and letters”.",
            )
          : "",
    },
    isLive &&
      Boolean(facts) && {
        title: t("补充申报", "Declare facts"),
        sends: { action: "add" },
        isMain: claim.missing.length > 0,
        fields: facts,
        reason: null,
      },
    isDecided &&
      !claim.delivered && {
        title: t("登记送达", "Record the delivery"),
        sends: { action: "deliver" },
        ...day(t("送达日期", "Delivered on")),
        reason: null,
        help: t("申诉期限从决定书送达之日起算。", "The time to object begins on this day."),
      },
    isDecided &&
      !claim.has_open_objection && {
        title: t("登记申诉", "Record an objection"),
        sends: { action: "object" },
        reason: t("申请人的意见", "What the applicant says"),
      },
    isLive &&
      !has_open_challenge && {
        title: t("登记群众异议", "Record a challenge"),
        sends: { action: "challenge" },
        reason: t("异议内容", "What a third party says"),
        help: t(
          "请勿写入反映人的姓名。答复之前不能批准。",
          "Do not name who said it. No grant is possible until it is answered.",
        ),
      },
    isRunning(claim) &&
      claim.proof_of_life_due !== "" && {
        title: stageLabel("proof_of_life"),
        sends: { action: "proof_of_life" },
        isMain: claim.proof_of_life_due <= thisMonth(),
        ...happened,
        reason: t("认证方式", "How it was proved"),
      },
  ];
}

/** For whoever decides: what waits for an answer. */
function answers({ has_open_challenge: hasChallenge }: Api["ClaimDetails"], claim: SubsidyClaim): (Step | false)[] {
  const isOwn = claim.proposed_by === actor();
  const [hasProposal, help] = [claim.proposal_number > 0, claim.proposal];
  const hasObjection = claim.has_open_objection;
  return [
    hasProposal &&
      !isOwn && {
        title: t("复审同意", "Confirm the proposal"),
        sends: { action: "confirm", proposal_number: claim.proposal_number },
        isMain: true,
        help,
        reason: null,
      },
    hasProposal && {
      title: isOwn ? t("撤回意见", "Withdraw the proposal") : t("退回", "Reject the proposal"),
      sends: { action: "reject" },
      help,
    },
    hasChallenge && { title: t("异议不成立", "Dismiss the challenge"), sends: { action: "dismiss" }, isMain: true },
    hasChallenge && {
      title: t("异议成立", "Sustain the challenge"),
      sends: { action: "sustain" },
      isMain: true,
      help: t(
        "未批准的申请须重新调查和公示；已批准的须复核。",
        "An application is checked and posted again; a grant becomes due for review.",
      ),
    },
    hasObjection && { title: t("维持原决定", "Uphold the decision"), sends: { action: "answer" }, isMain: true },
    hasObjection && { title: t("申诉成立", "Overturn the decision"), sends: { action: "answer", right: true }, isMain: true },
  ];
}

/** For whoever decides. Stops and holds never wait for a proposal. */
function decisions(claim: SubsidyClaim, members: [string, string][]): (Step | false)[] {
  const isFree = claim.proposal_number === 0;
  const [isWaiting, runs] = [claim.state === "waiting" && isFree, isRunning(claim)];
  const from = { month: thisMonth() };
  const second = t(
    "与政策不符或超过限额的，须由另一人复审后才生效。",
    "What departs from the policy or exceeds its ceiling waits for a second person.",
  );
  const grant = (
    <div className="subsidies-fields">
      <Field
        name="amount"
        inputMode="decimal"
        label={t("金额（元）", "Amount (yuan)")}
        help={t("不填则按政策", "Empty: by the policy")}
      />
      <Field name="month" type="month" label={t("发放至", "Last month")} help={t("不填则长期发放", "Empty: no end")} />
    </div>
  );
  return [
    isWaiting &&
      !claim.waits_for && { title: t("批准", "Grant"), sends: { action: "grant" }, isMain: true, fields: grant, help: second },
    isWaiting && claim.missing.length === 0 && { title: t("不予批准", "Refuse"), sends: { action: "refuse" }, help: second },
    runs &&
      isFree &&
      claim.ground !== "facts_missing" &&
      (claim.policy_differs || claim.ground === "manual") && {
        title: t("按政策重算", "Recalculate"),
        sends: { action: "recalculate" },
        isMain: claim.look !== "",
        help: t("各月都改按政策金额，调减也一样。", "Every month gets the policy's amount, cuts included."),
      },
    runs &&
      isFree && {
        title: t("调整金额", "Change the amount"),
        sends: { action: "change" },
        initial: from,
        help: second,
        fields: (
          <>
            {amount(t("新金额（元）", "New amount (yuan)"))}
            {month(t("起始月份", "First month"))}
          </>
        ),
      },
    claim.state === "granted" && {
      title: t("暂停发放", "Hold"),
      sends: { action: "hold" },
      initial: from,
      fields: month(t("暂停至", "Last month")),
      help: t("恢复后补发暂停期间的金额。", "What is held back is paid afterwards."),
    },
    claim.state === "held" && { title: t("恢复发放", "Resume"), sends: { action: "resume" }, isMain: true },
    runs && {
      title: t("停发", "Stop"),
      sends: { action: "stop" },
      initial: from,
      fields: month(t("从哪个月起不再发放", "First month without payment")),
    },
    claim.state === "stopped" &&
      isFree && {
        title: t("撤销停发", "Annul the stop"),
        sends: { action: "annul" },
        help: t("停发期间的金额将补发。", "The months since are paid."),
      },
    claim.overpaid_fen > 0 &&
      !claim.has_open_objection && {
        title: t("追回多发", "Recover"),
        sends: { action: "recover" },
        isMain: true,
        initial: { amount: (claim.overpaid_fen / 100).toFixed(2) },
        fields: amount(t("追回金额（元）", "Amount (yuan)")),
      },
    runs &&
      claim.review_due !== "" &&
      !claim.policy_differs && {
        title: stageLabel("review"),
        sends: { action: "review" },
        isMain: claim.review_due <= thisMonth(),
        reason: t("核实的情况", "What was found"),
      },
    runs &&
      members.length > 0 && {
        title: t("变更申请人", "Change the applicant"),
        sends: { action: "applicant" },
        initial: { resident: members[0]?.[0] ?? "" },
        fields: <Field name="resident" label={t("新申请人", "New applicant")} options={members} required />,
      },
  ];
}

async function take(claim: SubsidyClaim, step: Step, values: Values, terms: Terms): Promise<void> {
  const { reason, month, day, resident, amount = "" } = values;
  const amount_fen = amount.trim() ? fenOf(amount) : undefined;
  // The node reads 0 as "by the policy".
  if (amount_fen === 0 && step.sends.action === "grant") throw new Error(t("批准的金额须大于 0。", "A grant is more than 0."));
  const facts = declared(values, terms?.facts);
  if (facts.length === 0 && step.sends.action === "add") throw new Error(t("请至少填写一项。", "Fill in at least one fact."));
  const after = await stepClaim({ claim_id: claim.claim_id, reason, month, day, resident, amount_fen, facts, ...step.sends });
  const isProposed = after.proposal_number > claim.proposal_number;
  announce(
    isProposed
      ? t("已提交，待另一人复审", "Proposed: a second person has to confirm it")
      : t(`已办理：${step.title}`, `Done: ${step.title}`),
  );
}

export function ClaimSteps({
  details,
  claim,
  terms,
}: {
  details: Api["ClaimDetails"];
  claim: SubsidyClaim;
  terms: Terms;
}): ReactNode {
  const person = usePerson(claim.resident).data;
  const facts = terms?.facts.length ? <FactFields facts={terms.facts} missing={claim.missing} person={person} /> : null;
  const housemates = terms?.for_household ? (person?.home?.housemates ?? []) : [];
  const members = housemates.map((member): [string, string] => [member.resident_key, member.name]);
  const deciding = can("decide_subsidies") ? [...answers(details, claim), ...decisions(claim, members)] : [];
  const steps = [...deciding, ...casework(details, claim, facts)].filter((step) => step !== false);
  steps.sort((a, b) => Number(b.isMain ?? false) - Number(a.isMain ?? false));
  return steps.map((step) => (
    <FormButton<Values>
      key={step.title}
      title={step.title}
      name={`claim.${claim.claim_id}.${step.sends.action}`}
      initial={step.initial ?? {}}
      variant={step.isMain ? "primary" : "secondary"}
      onSubmit={(values) => take(claim, step, values, terms)}
    >
      <p className="fw-semibold m-0">
        {claim.name_mask} · {claim.name}
      </p>
      {step.sends.action === "grant" && <ClaimCost policyId={claim.policy_id} months={details.if_granted} />}
      {step.help && <p className="subsidies-text m-0">{step.help}</p>}
      {step.fields}
      {step.reason !== null && <Field name="reason" label={step.reason ?? REASON} rows={2} required />}
    </FormButton>
  ));
}
