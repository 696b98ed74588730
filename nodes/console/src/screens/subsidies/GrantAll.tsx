/** Granting without applications: to all who are entitled, or to the recipients in a former system's table. */

import { useState, type ReactNode } from "react";
import { Link } from "wouter";
import { rpc, type Api, type Input } from "../../api/client";
import { toBase64 } from "../../api/files";
import { actor } from "../../api/session";
import { labels, t } from "../../i18n";
import { ActionButton } from "../../ui/actions";
import { FileDrop } from "../../ui/FileDrop";
import { number, yuan } from "../../ui/format";
import { Field, Form, useDraft } from "../../ui/forms";
import { Empty, Facts, Panel } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { Table } from "../../ui/Table";
import { personPath } from "../people/describe";
import { claimPath, policyOptions, thisMonth, usePolicies } from "./api";
import { AmountClauses } from "./Cost";
import { answersOf, ListAnswers } from "./ListAnswers";
import { NONE, POLICY, REASON } from "./words";

type Request = Input<"Subsidies/GrantMany">;

const SHOWN = 200;
const OUTCOMES = {
  granted: t("批准", "Granted"),
  proposed: t("待另一人复审", "For a second person"),
  waiting: t("须先走办理程序", "Wait for the procedure"),
  skipped: t("跳过", "Skipped"),
};

interface Run {
  request: Request;
  counts: Record<string, number>;
  /** The first of those who were not simply granted. */
  others: Api["GrantOutcome"][];
  notes: string[];
  monthFen: number;
  owedFen: number;
  withoutAccount: number;
  isComplete: boolean;
}

/** Reports after each page. Nobody is granted twice, so a run that failed is simply repeated. */
async function grantMany(request: Request, report: (run: Run) => void): Promise<void> {
  const run: Run = { request, counts: {}, others: [], notes: [], monthFen: 0, owedFen: 0, withoutAccount: 0, isComplete: false };
  for (let resume = ""; !run.isComplete;) {
    const page = await rpc("Subsidies/GrantMany", { ...request, resume, actor: actor() });
    for (const { outcome, month_fen, owed_fen, lacks_account } of page.outcomes) {
      run.counts[outcome] = (run.counts[outcome] ?? 0) + 1;
      run.monthFen += month_fen;
      run.owedFen += owed_fen;
      run.withoutAccount += Number(lacks_account);
    }
    run.others = [...run.others, ...page.outcomes.filter(({ outcome }) => outcome !== "granted")].slice(0, SHOWN);
    run.notes = [...new Set([...run.notes, ...page.notes])];
    resume = page.resume;
    run.isComplete = resume === "";
    report({ ...run });
  }
}

function Result({ run, isTrial, onGrant }: { run: Run; isTrial: boolean; onGrant: () => Promise<void> }): ReactNode {
  const count = (...outcomes: string[]): number => outcomes.reduce((sum, outcome) => sum + (run.counts[outcome] ?? 0), 0);
  const [taken, leftOut] = [count("granted", "proposed", "waiting"), count("proposed", "waiting", "skipped") - run.others.length];
  const title = isTrial ? t("试算结果（尚未办理）", "Trial: nothing has changed") : t("办理结果", "Result");
  const [month, owed] = [yuan(run.monthFen), yuan(run.owedFen)];
  const total = t(`本月 ${month}，连同补发共 ${owed}。`, `${month} this month, and ${owed} with arrears.`);
  const who = ({ resident, claim_id, name_mask }: Api["GrantOutcome"]): ReactNode => {
    if (claim_id && !isTrial) return <Link to={claimPath(claim_id)}>{name_mask || t("打开申请", "Application")}</Link>;
    return resident ? <Link to={personPath(resident)}>{name_mask || t("查看居民", "Resident")}</Link> : NONE;
  };
  return (
    <Panel title={run.isComplete ? title : title + t("（未完）", " (incomplete)")}>
      <div className="stack">
        <div className="subsidies-figures" role="status">
          <Facts
            facts={Object.entries(OUTCOMES).map(([outcome, name]) => [
              name,
              t(`${number(count(outcome))} 人`, number(count(outcome))),
            ])}
          />
        </div>
        {count("granted") > 0 && <p className="m-0 fs-5 fw-semibold">{total}</p>}
        {isTrial && taken > count("granted") && (
          <AmountClauses policyId={run.request.policy_id ?? ""}>
            {t("须复审或走程序的人未计入总额。每人按政策：", "The total leaves out those who have to wait. For each of them, the policy says:")}
          </AmountClauses>
        )}
        {run.withoutAccount > 0 && (
          <p className="alert alert-warning m-0 py-2">
            {t(`其中 ${number(run.withoutAccount)} 人没有登记银行账号，发放前须补齐。`, `${number(run.withoutAccount)} of them have no bank account, which a payment needs.`)}
          </p>
        )}
        {run.notes.map((note) => (
          <p key={note} className="alert alert-warning m-0">
            {note}
          </p>
        ))}
        {run.isComplete && taken === 0 && <p className="m-0">{t("没有可以新批准的人。", "There is nobody new to grant to.")}</p>}
        <div className="actions">
          {(isTrial ? run.isComplete && taken > 0 : !run.isComplete) && (
            <ActionButton
              run={onGrant}
              confirm={t(
                `${total}每人都将作出一份正式决定，并列入下一个发放批次。`,
                `${total} Each person gets a formal decision, and is paid with the next batch.`,
              )}
            >
              {t("正式办理", "Grant now")}
            </ActionButton>
          )}
          {!isTrial && run.isComplete && (
            <Link to={`/subsidies/claims?list=all&policy=${run.request.policy_id}`}>
              {t("查看这些申请", "See the applications")}
            </Link>
          )}
        </div>
        {run.others.length > 0 && (
          <Table
            label={t("未直接批准的人", "Not granted at once")}
            rows={run.others}
            columns={[
              Boolean(run.request.table) && { title: t("行", "Row"), cell: (outcome) => outcome.row },
              { title: t("对象", "Who"), cell: who },
              { title: t("结果", "Outcome"), cell: ({ outcome }) => labels(OUTCOMES)(outcome) },
              { title: t("原因", "Why"), cell: ({ reason }) => reason },
            ]}
          />
        )}
        {leftOut > 0 && (
          <p className="form-text m-0">{t(`另有 ${number(leftOut)} 人未列出。`, `${number(leftOut)} more are not listed.`)}</p>
        )}
      </div>
    </Panel>
  );
}

function Granting({ policies }: { policies: Api["PolicyText"][] }): ReactNode {
  const draft = useDraft("grant-all", { policy_id: policies[0]?.policy_id ?? "", source: "", reason: "", month: thisMonth() });
  const [file, setFile] = useState<File>();
  const [result, setResult] = useState<{ run: Run; of: string; file?: File }>();
  const asked = JSON.stringify(draft.values);
  const start = (request: Request): Promise<void> => grantMany(request, (run) => setResult({ run, of: asked, file }));
  async function rehearse({ policy_id, source, reason, month }: typeof draft.values): Promise<void> {
    if (source && !file) throw new Error(t("请选择原系统的发放名单。", "Choose the former system's table."));
    await start({ policy_id, reason, dry_run: true, ...(source && file ? { month, answers: answersOf(draft.values), table: await toBase64(file) } : {}) });
  }
  const sources: [string, string][] = [
    ["", t("所有符合条件、尚未申请的人", "Everybody who is entitled and has not applied")],
    ["table", t("原系统发放名单上的人", "The recipients in a former system's table")],
  ];
  // A trial of other values must not be carried out.
  const run = result?.of === asked && result.file === file ? result.run : undefined;
  return (
    <>
      <Panel title={t("不经申请，批量批准", "Grant without applications")}>
        <Form draft={draft} keep submit={t("先试算", "Try it first")} onSubmit={rehearse} variant={run ? "secondary" : "primary"}>
          <div className="columns">
            <Field name="policy_id" label={POLICY} options={policyOptions(policies)} required />
            <Field name="source" label={t("对象", "To whom")} options={sources} />
          </div>
          {draft.values.source && (
            <>
              <FileDrop
                label={file?.name ?? t("原系统的发放名单", "The former system's table")}
                help={t(
                  "须有“身份证号”一列，可有姓名、金额、状态、截止月份。",
                  "It needs the column 身份证号, and may have 姓名, 金额, 状态 and 截止月份.",
                )}
                accept=".xlsx,.xls,.csv"
                onFiles={([chosen]) => setFile(chosen)}
              />
              <Field
                name="month"
                type="month"
                label={t("从哪个月起改由本系统发放", "First month that the former system does not pay")}
                required
              />
              <ListAnswers list="recipients" values={draft.values} />
            </>
          )}
          <Field name="reason" label={REASON} required />
        </Form>
      </Panel>
      {run && (
        <Result run={run} isTrial={Boolean(run.request.dry_run)} onGrant={() => start({ ...run.request, dry_run: false })} />
      )}
    </>
  );
}

export function GrantAll(): ReactNode {
  const empty = (
    <Empty title={t("还没有施行中的政策", "No policy is in force yet")}>
      {t("请政策管理员先提交并批准一项政策。", "Ask a policy officer to submit one.")}
    </Empty>
  );
  return <Loaded query={usePolicies()}>{(policies) => (policies.length > 0 ? <Granting policies={policies} /> : empty)}</Loaded>;
}
