/** What is printed: the posting, one letter, and the letters of a month. */

import { useState, type ReactNode } from "react";
import { Link } from "wouter";
import { rpc, rpcFile, type Api } from "../../api/client";
import { save } from "../../api/files";
import { useRpc } from "../../api/queries";
import { can } from "../../api/session";
import { t } from "../../i18n";
import { Document } from "../../ui/Document";
import { number } from "../../ui/format";
import { Field, Form, useDraft } from "../../ui/forms";
import { Empty, Panel } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { PlacePicker } from "../../ui/PlacePicker";
import { claimPath, policyOptions, thisMonth, usePolicies } from "./api";
import { POLICY } from "./words";

/** One draft for all papers, so that the office is typed once. */
const useSender = () =>
  useDraft("subsidies.papers", {
    office: "",
    telephone: "",
    authority: "",
    full_names: "yes",
    policy_id: "",
    region: "",
    month: thisMonth(),
  });

type Sender = ReturnType<typeof useSender>;

function senderOf({ office, telephone, authority, full_names }: Sender["values"]) {
  return { office, telephone, authority, full_names: full_names !== "" };
}

function SenderFields({ ofLetter }: { ofLetter?: boolean }): ReactNode {
  return (
    <>
      <Field name="office" label={t("落款单位", "Office")} placeholder={t("本区民政局", "The district's bureau")} />
      <Field name="telephone" type="tel" label={t("联系电话", "Telephone")} />
      {ofLetter && (
        <Field
          name="authority"
          label={t("复议机关", "Objections go to")}
          placeholder={t("本区人民政府", "The district's government")}
        />
      )}
      {ofLetter && (
        <Field name="full_names" type="checkbox" className="mb-2" label={t("印全名（记入审计）", "Full names (audited)")} />
      )}
    </>
  );
}

function PolicyField(): ReactNode {
  return <Field name="policy_id" label={POLICY} options={[["", t("全部", "All")], ...policyOptions(usePolicies().data)]} />;
}

function Decision({ claim }: { claim: Api["SubsidyClaim"] }): ReactNode {
  const draft = useSender();
  const count = Number(claim.decision_id.slice(claim.claim_id.length + 1));
  const ids = Array.from({ length: count }, (_, at) => `${claim.claim_id}/${at + 1}`);
  const [asked, setAsked] = useState({ decision_id: claim.decision_id, ...senderOf(draft.values) });
  const paper = useRpc("Subsidies/GetPaper", asked, { staleTime: Infinity });
  const earlier = ids.length > 1 && (
    <select
      className="form-select w-auto"
      aria-label={t("哪一次决定", "Decision")}
      value={asked.decision_id}
      onChange={(event) => setAsked({ ...asked, decision_id: event.currentTarget.value })}
    >
      {ids.map((id, at) => (
        <option key={id} value={id}>
          {t(`第 ${at + 1} 次决定`, `Decision ${at + 1}`)}
        </option>
      ))}
    </select>
  );
  const title = t("决定书", "Letter");
  return (
    <div className="subsidies-split">
      <Panel title={title} actions={earlier}>
        <Loaded query={paper}>{({ html }) => <Document html={html} title={title} />}</Loaded>
      </Panel>
      <Panel
        title={t("落款", "Sender")}
        actions={<Link to={claimPath(claim.claim_id)}>{t("返回申请", "Back to the application")}</Link>}
      >
        <Form
          draft={draft}
          keep
          submit={t("更新决定书", "Update the letter")}
          onSubmit={(values) => setAsked({ ...asked, ...senderOf(values) })}
        >
          <SenderFields ofLetter />
        </Form>
      </Panel>
    </div>
  );
}

export function Letter({ id }: { id: string }): ReactNode {
  const undecided = (
    <Empty title={t("此申请还没有决定", "This application has no decision yet")}>
      <Link to={claimPath(id)}>{t("返回申请", "Back to the application")}</Link>
    </Empty>
  );
  return (
    <Loaded query={useRpc("Subsidies/GetClaim", { claim_id: id })}>
      {({ claim }) => (claim?.decision_id ? <Decision key={claim.decision_id} claim={claim} /> : undecided)}
    </Loaded>
  );
}

function Posting({ draft }: { draft: Sender }): ReactNode {
  const [html, setHtml] = useState("");
  async function render({ policy_id, region, office, telephone }: Sender["values"]): Promise<void> {
    setHtml("");
    // The node takes the beginning of a code.
    const prefix = region.replace(/(000){1,2}$/, "");
    setHtml((await rpc("Subsidies/GetPosting", { policy_id, region: prefix, office, telephone })).html);
  }
  const title = t("公示名单", "Posting");
  return (
    <Panel title={title}>
      <p>
        {t(
          "列出今天正在公示的申请，姓名已遮盖，可直接张贴。",
          "The applications that are posted today, with masked names, for the notice board.",
        )}
      </p>
      <Form draft={draft} keep inline submit={t("生成公示名单", "Show the posting")} onSubmit={render}>
        <PlacePicker label={t("范围", "Place")} value={draft.values.region} onChange={(code) => draft.set("region", code)} />
        <PolicyField />
        <SenderFields />
      </Form>
      {html && (
        <div className="mt-3">
          <Document html={html} title={title} />
        </div>
      )}
    </Panel>
  );
}

function Letters({ draft }: { draft: Sender }): ReactNode {
  const [saved, setSaved] = useState(0);
  async function print(values: Sender["values"]): Promise<void> {
    const { month, policy_id } = values;
    const limit = 10_000;
    setSaved(0);
    for (let part = 0, left = 1; left > 0; part++) {
      const input = { month, policy_id, skip: part * limit, limit, ...senderOf(values) };
      const { blob, leftOut } = await rpcFile("Subsidies/PrintLetters", input);
      save(blob, `${t("决定书", "letters")}-${month}${part > 0 || leftOut > 0 ? `-${part + 1}` : ""}.pdf`);
      setSaved(part + 1);
      left = leftOut;
    }
  }
  return (
    <Panel title={t("批量打印决定书", "A month's letters")}>
      <Form draft={draft} keep inline submit={t("下载决定书", "Download the letters")} onSubmit={print}>
        <Field name="month" type="month" label={t("决定月份", "Decided in")} required />
        <PolicyField />
        <SenderFields ofLetter />
      </Form>
      <p role="status" className="form-text">
        {saved > 0 &&
          t(
            `已下载 ${number(saved)} 个 PDF 文件，每个最多 10,000 份。`,
            `PDF files saved: ${number(saved)}, with up to 10,000 letters each.`,
          )}
      </p>
    </Panel>
  );
}

export function Papers(): ReactNode {
  const draft = useSender();
  return (
    <>
      <Posting draft={draft} />
      {can("decide_subsidies") && <Letters draft={draft} />}
    </>
  );
}
