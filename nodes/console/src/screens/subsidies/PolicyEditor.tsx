/** Writing a policy's text, trying it, and submitting it. */

import { useState, type ReactNode, type SyntheticEvent } from "react";
import { Button } from "react-bootstrap";
import { Link, useSearchParams } from "wouter";
import { rpc } from "../../api/client";
import { useRpc } from "../../api/queries";
import { actor } from "../../api/session";
import { t } from "../../i18n";
import { navigate } from "../../shell/location";
import { Field, Form, useDraft } from "../../ui/forms";
import { Empty, Panel } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { usePolicies } from "./api";
import { policyPath } from "./Policies";
import { findText } from "./Policy";
import { PolicyForm } from "./PolicyForm";
import { Trial } from "./Trial";

function Editor({ name, original }: { name: string; original: string }): ReactNode {
  const draft = useDraft(`policy.${name}`, { text: original });
  const [line, setLine] = useState(1);
  function showLine({ target }: SyntheticEvent): void {
    if (target instanceof HTMLTextAreaElement) setLine(target.value.slice(0, target.selectionStart).split("\n").length);
  }
  async function submit({ text }: typeof draft.values): Promise<void> {
    navigate(policyPath(await rpc("Subsidies/PushPolicy", { text, author: actor() })));
  }
  const revert = draft.values.text !== original && (
    <Button variant="secondary" onClick={draft.reset}>
      {t("放弃修改", "Discard the changes")}
    </Button>
  );
  return (
    <div className="columns">
      <Panel title={t("起草", "Draft")} actions={<Link to="/subsidies/draft">{t("换一个底稿", "Start from another text")}</Link>}>
        <p><PolicyForm text={draft.values.text} onChange={(text) => draft.set("text", text)} /></p>
        <Form
          draft={draft}
          submit={t("提交待批", "Submit for approval")}
          onSubmit={submit}
          done={t("已提交，待另一人批准", "Submitted")}
          actions={revert}
        >
          <Field
            name="text"
            label={t("政策文本", "The policy's text")}
            onKeyUp={showLine}
            onClick={showLine}
            help={t(`光标在第 ${line} 行。`, `The cursor is in line ${line}. `) + t(
              "请按本区文件修改文号、条件和金额。测算不改变任何数据；提交时，文末的样例须与计算结果一致。",
              "Adapt the document's number, the conditions and the amounts. To be submitted, its cases have to agree with it.",
            )}
            rows={20}
            className="code"
            spellCheck={false}
            required
          />
        </Form>
      </Panel>
      <Trial text={draft.values.text} />
    </div>
  );
}

function FromExample({ name }: { name: string }): ReactNode {
  return (
    <Loaded query={useRpc("Subsidies/ListExamples", {})}>
      {({ examples }) => (
        <Editor name={`example.${name}`} original={examples.find((example) => example.name === name)?.text ?? ""} />
      )}
    </Loaded>
  );
}

function FromPolicy({ id, digest }: { id: string; digest: string | null }): ReactNode {
  return (
    <Loaded query={useRpc("Subsidies/ListPolicies", { policy_id: id, all: true })}>
      {({ policies }) => {
        const policy = findText(policies, digest);
        return <Editor name={policy?.digest ?? id} original={policy?.text ?? ""} />;
      }}
    </Loaded>
  );
}

function Choices({ choices }: { choices: [query: string, title: string][] }): ReactNode {
  return (
    <div className="actions">
      {choices.map(([query, title]) => (
        <Link key={query} to={`/subsidies/draft?${query}`} className="btn btn-secondary">
          {title}
        </Link>
      ))}
    </div>
  );
}

function Start(): ReactNode {
  return (
    <>
      <Panel title={t("从范本起草新政策", "Start from a ready-made text")}>
        <p>
          {t(
            "范本中的文号和金额仅为示例，请按本区文件修改。",
            "Their documents and amounts are examples: adapt them to your district's.",
          )}
        </p>
        <Loaded query={useRpc("Subsidies/ListExamples", {})}>
          {({ examples }) => (
            <Choices
              choices={[
                ...examples
                  .filter(({ kind }) => kind === "policy")
                  .map((it): [string, string] => [`example=${it.name}`, t(it.title_zh, it.title)]),
                ["example=", t("空白文本", "An empty text")],
              ]}
            />
          )}
        </Loaded>
      </Panel>
      <Panel title={t("调整现行政策，测算影响", "Try a change to a policy in force")}>
        <Loaded query={usePolicies()}>
          {(policies) =>
            policies.length > 0 ? (
              <Choices choices={policies.map((policy) => [`policy=${policy.policy_id}`, policy.name])} />
            ) : (
              <Empty title={t("还没有施行中的政策", "No policy is in force yet")}>
                {t("请先从范本起草。", "Start from a ready-made text.")}
              </Empty>
            )
          }
        </Loaded>
      </Panel>
    </>
  );
}

export function PolicyEditor(): ReactNode {
  const [search] = useSearchParams();
  const [example, policy] = [search.get("example"), search.get("policy")];
  if (policy) return <FromPolicy key={search.toString()} id={policy} digest={search.get("text")} />;
  return example === null ? <Start /> : <FromExample key={example} name={example} />;
}
