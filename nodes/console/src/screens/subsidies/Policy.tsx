/** One text of a policy in words, with its approval. */

import type { ReactNode } from "react";
import { Link, useSearchParams } from "wouter";
import { rpc, type Api } from "../../api/client";
import { actor, staffName } from "../../api/session";
import { t } from "../../i18n";
import { ActionButton } from "../../ui/actions";
import { dateTime } from "../../ui/format";
import { FormButton } from "../../ui/FormButton";
import { Field } from "../../ui/forms";
import { Empty, Facts, Panel, Tag } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { Table } from "../../ui/Table";
import { countOf, policyPath, useTexts } from "./Policies";
import { Settings } from "./Settings";
import { Trial } from "./Trial";
import { formulaOf, NONE, paysLabel, REASON, stageLabel, stateTone, textLabel } from "./words";

type PolicyText = Api["PolicyText"];
type Clause = Api["PolicyClause"];

function Clauses({ clauses, inForce }: { clauses: Clause[]; inForce?: Clause[] }): ReactNode {
  const kinds: Record<string, string> = {
    need: t("条件", "Condition"),
    amount: t("金额", "Amount"),
    let: t("定义", "Definition"),
  };
  const versionOf = (clause: Clause): string =>
    t(`${clause.from_month} 起 · ${clause.document}`, `From ${clause.from_month} · ${clause.document}`);
  const isNew = (clause: Clause): boolean => inForce?.every((other) => JSON.stringify(other) !== JSON.stringify(clause)) ?? false;
  return [...new Set(clauses.map(versionOf))].reverse().map((version) => (
    <Panel key={version} title={version}>
      <Table
        label={version}
        rows={clauses.filter((clause) => versionOf(clause) === version)}
        columns={[
          { title: t("条款", "Clause"), cell: (clause) => <span className="text-nowrap">{clause.clause || NONE}</span> },
          {
            title: t("类别", "Kind"),
            cell: (clause) => <Tag tone={clause.kind === "amount" ? "info" : "secondary"}>{kinds[clause.kind]}</Tag>,
          },
          {
            title: t("内容", "In words"),
            cell: (clause) => (
              <>
                {clause.say || NONE} {isNew(clause) && <Tag tone="warning">{t("有改动", "Changed")}</Tag>}
              </>
            ),
          },
          {
            title: t("计算方式", "As it is computed"),
            cell: (clause) => <div className="subsidies-text">{formulaOf(clause)}</div>,
          },
        ]}
      />
    </Panel>
  ));
}

function Steps({ policy }: { policy: PolicyText }): ReactNode {
  const { policy_id, digest, state } = policy;
  const change = (action: string, reason = ""): Promise<unknown> =>
    rpc("Subsidies/ChangePolicy", { policy_id, digest, action, reason, actor: actor() });
  const isOwn = policy.author === actor();
  return (
    <div className="actions" role="group" aria-label={t("现在可以办理", "Possible now")}>
      {state === "waiting" && isOwn && (
        <strong>
          {t("您是起草人，请另一位政策管理员批准。", "You wrote this text: ask another policy officer to approve it.")}
        </strong>
      )}
      {state === "waiting" && !isOwn && (
        <ActionButton
          run={() => change("approve")}
          confirm={t(
            "此文本将立即施行并替代现行文本，全区居民将重新比对。",
            "This text replaces the one in force at once, and everybody is matched again.",
          )}
          done={t("政策已施行", "The policy is in force")}
        >
          {t("批准施行", "Approve")}
        </ActionButton>
      )}
      {policy.text && (
        <Link to={`/subsidies/draft?policy=${policy_id}&text=${digest.slice(0, 12)}`} className="btn btn-secondary">
          {t("修改并测算", "Change and try")}
        </Link>
      )}
      {["waiting", "in_force"].includes(state) && (
        <FormButton
          title={t("撤销", "Withdraw")}
          name={`withdraw.${digest}`}
          initial={{ reason: "" }}
          onSubmit={({ reason }) => change("withdraw", reason)}
        >
          {state === "in_force" && (
            <p className="m-0">
              {t("撤销后此政策不再施行，旧文本也不会恢复。", "The policy ends. No older text takes its place.")}
            </p>
          )}
          <Field name="reason" label={REASON} required />
        </FormButton>
      )}
    </div>
  );
}

function Text({ policy, others }: { policy: PolicyText; others: PolicyText[] }): ReactNode {
  const { terms, state } = policy;
  const inForce = state === "waiting" ? others.find((other) => other.state === "in_force") : undefined;
  const steps = terms?.steps.map(
    (step) => stageLabel(step) + (step === "post" ? t(` ${terms.posting_days} 天`, ` (${terms.posting_days} days)`) : ""),
  );
  return (
    <>
      <Panel title={policy.name} actions={<Tag tone={stateTone(state)}>{textLabel(state)}</Tag>}>
        <div className="stack">
          <Facts
            facts={[
              [t("起草", "Author"), staffName(policy.author)],
              [t("批准", "Approved by"), staffName(policy.approver) || NONE],
              terms !== undefined && [
                t("发放方式", "Paid"),
                `${terms.for_household ? t("按户", "To a household") : t("按人", "To a person")} · ${paysLabel(terms.pays)}`,
              ],
              steps !== undefined && [t("办理程序", "Procedure"), [...steps, t("审批", "Decision")].join(" → ")],
              state === "in_force" && [t("符合条件人数", "Entitled"), countOf(policy, "entitled")],
              state === "in_force" && [t("尚缺信息人数", "Facts missing"), countOf(policy, "open")],
            ]}
          />
          {policy.warnings.length > 0 && !policy.matching && (
            <ul className="alert alert-warning m-0 py-2 ps-4">
              {policy.warnings.map((warning) => (
                <li key={warning}>{warning}</li>
              ))}
            </ul>
          )}
          <Steps policy={policy} />
        </div>
      </Panel>
      {policy.missing_setting && <Settings />}
      <Clauses clauses={terms?.clauses ?? []} inForce={inForce?.terms?.clauses} />
      {state === "waiting" && <Trial text={policy.text} />}
      <Panel title={t("原文与历次文本", "The text, and the policy's other texts")}>
        {policy.text && (
          <details className="subsidies-more">
            <summary>
              {t("原文（起止月份、互斥、限额和样例以此为准）", "The whole text, with its months, exclusions, ceiling and cases")}
            </summary>
            <pre>{policy.text}</pre>
            <p className="form-text text-break">SHA-256 {policy.digest}</p>
          </details>
        )}
        <ul className="list-unstyled">
          {others.map((other) => (
            <li key={other.digest} className="mt-2">
              <Link to={policyPath(other)}>
                {dateTime(other.changed_us)} {staffName(other.author)}
              </Link>{" "}
              <Tag tone={stateTone(other.state)}>{textLabel(other.state)}</Tag>
            </li>
          ))}
        </ul>
      </Panel>
    </>
  );
}

/** The text whose digest begins so, or else the one in force. */
export function findText(texts: PolicyText[], digest: string | null): PolicyText | undefined {
  return texts.find((text) => (digest ? text.digest.startsWith(digest) : text.state === "in_force"));
}

export function Policy({ id }: { id: string }): ReactNode {
  const digest = useSearchParams()[0].get("text");
  return (
    <Loaded query={useTexts({ policy_id: id, all: true })}>
      {({ policies }) => {
        const policy = findText(policies, digest);
        if (!policy)
          return (
            <Empty title={t("没有这个文本", "There is no such text")}>
              <Link to="/subsidies/policies">{t("全部政策", "All policies")}</Link>
            </Empty>
          );
        const others = policies.filter((other) => other !== policy).sort((a, b) => b.changed_us - a.changed_us);
        return <Text key={policy.digest} policy={policy} others={others} />;
      }}
    </Loaded>
  );
}
