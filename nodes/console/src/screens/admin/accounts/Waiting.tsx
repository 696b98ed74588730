/** What waits for a second person: proposals for an administrator, and emergency accesses for an auditor. */

import type { ReactNode } from "react";
import { Link } from "wouter";
import type { Api } from "../../../api/client";
import { useRpc } from "../../../api/queries";
import { session } from "../../../api/session";
import { t } from "../../../i18n";
import { ActionButton } from "../../../ui/actions";
import { dateTime, HIDDEN } from "../../../ui/format";
import { Field, Form, useDraft } from "../../../ui/forms";
import { Empty, Facts, Panel } from "../../../ui/layout";
import { Loaded } from "../../../ui/Loaded";
import { Table } from "../../../ui/Table";
import { Grants } from "./Grants";
import { actionLabel, step, type Directory } from "./words";

type Waiting = Api["Waiting"];

const SHOWN_MAX = 50;

/** Naming an account leaves out the others, which may be thousands. */
export const useRoles = () => useRpc("Access/ListAccounts", { name: session.me.name, roles: true });

function Proposal({ proposal, directory }: { proposal: Waiting; directory: Directory }): ReactNode {
  return (
    <div className="text-break">
      <strong>
        {actionLabel(proposal.what)} {proposal.account}
      </strong>
      {proposal.what === "set_account" && <Grants grants={proposal.roles} directory={directory} />}
      <div>{proposal.detail}</div>
    </div>
  );
}

export function Proposals({ directory }: { directory: Directory }): ReactNode {
  const decide = (proposal: Waiting): ReactNode => {
    const run = (action: string, done: string) => () => step({ action, id: String(proposal.number) }, done);
    const isOwn = proposal.by === session.me.name;
    return (
      <div className="actions">
        {isOwn ? (
          t("须由另一位管理员批准", "Somebody else has to agree")
        ) : (
          <ActionButton
            size="sm"
            run={run("agree", t("已生效", "It is in force"))}
            confirm={<Proposal proposal={proposal} directory={directory} />}
          >
            {t("同意", "Agree")}
          </ActionButton>
        )}
        <ActionButton
          size="sm"
          variant="secondary"
          run={run("decline", t("提案已关闭", "The proposal is closed"))}
          confirm={t("此变更不会生效。", "The change will not be made.")}
        >
          {isOwn ? t("撤回", "Withdraw") : t("驳回", "Decline")}
        </ActionButton>
      </div>
    );
  };
  const proposals = directory.waiting.filter(({ kind }) => kind === "proposal");
  return (
    proposals.length > 0 && (
      <Panel title={t("待第二人批准", "Waiting for a second person")}>
        <Table
          label={t("提案", "Proposals")}
          rows={proposals}
          rowKey={(proposal) => proposal.number}
          columns={[
            { title: t("编号", "Number"), cell: (proposal) => proposal.number },
            { title: t("变更", "Change"), cell: (proposal) => <Proposal proposal={proposal} directory={directory} /> },
            { title: t("提出人", "Proposed by"), cell: (proposal) => proposal.by },
            { title: t("时间", "Time"), cell: (proposal) => dateTime(proposal.at_us) },
            { title: t("决定", "Decision"), cell: decide },
          ]}
        />
      </Panel>
    )
  );
}

function Emergency({ of: { number, by, at_us, account, resident_key, reason } }: { of: Waiting }): ReactNode {
  const draft = useDraft(`emergency.${number}`, { note: "" });
  const title = account
    ? t(`在服务器上重置了 ${account} 的密码`, `The password of ${account} was reset at a node`)
    : t(`${by} 紧急查看了居民`, `${by} opened a portrait`);
  const log = (filter: Record<string, string>, text: string): ReactNode => (
    <Link to={`/admin/audit?${new URLSearchParams(filter)}`}>{text}</Link>
  );
  return (
    <Panel title={title}>
      <Facts
        facts={[
          [t("时间", "Time"), dateTime(at_us)],
          [t("操作人", "By"), log({ name: by }, by)],
          !account && [t("居民", "Resident"), resident_key ? log({ resident: resident_key }, resident_key) : HIDDEN],
          !account && [t("所述理由", "Reason given"), reason || HIDDEN],
        ]}
      />
      <div className="mt-3">
        {by === session.me.name ? (
          t("须由另一位审计管理员复核。", "Another auditor has to review this.")
        ) : (
          <Form
            inline
            draft={draft}
            submit={t("完成复核", "Finish the review")}
            onSubmit={({ note }) => step({ action: "review", id: String(number), note }, t("已复核", "Reviewed"))}
          >
            <Field name="note" label={t("复核结论", "What you found")} required />
          </Form>
        )}
      </div>
    </Panel>
  );
}

export function Emergencies(): ReactNode {
  function list({ waiting }: Directory): ReactNode {
    const all = waiting.filter(({ kind }) => kind === "emergency");
    const left = all.length - SHOWN_MAX;
    return all.length === 0 ? (
      <Empty title={t("没有待复核的紧急查看", "No emergency access waits for a review")}>
        {t(
          "有人紧急查看辖区以外的居民后，会列在这里。",
          "It is listed here when somebody opens the portrait of a resident outside their regions.",
        )}
      </Empty>
    ) : (
      <>
        {all.slice(0, SHOWN_MAX).map((each) => (
          <Emergency key={each.number} of={each} />
        ))}
        {left > 0 && <p>{t(`复核完这些后，还有较新的 ${left} 条。`, `${left} newer ones follow once these are reviewed.`)}</p>}
      </>
    );
  }
  return <Loaded query={useRoles()}>{list}</Loaded>;
}
