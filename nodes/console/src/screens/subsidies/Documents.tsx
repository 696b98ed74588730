/** The documents of an application. */

import type { ReactNode } from "react";
import { rpcFile, type Api } from "../../api/client";
import { save, toBase64 } from "../../api/files";
import { refresh } from "../../api/queries";
import { can } from "../../api/session";
import { t } from "../../i18n";
import { ActionButton, useAction } from "../../ui/actions";
import { FileDrop } from "../../ui/FileDrop";
import { number } from "../../ui/format";
import { FormButton } from "../../ui/FormButton";
import { Field } from "../../ui/forms";
import { Panel } from "../../ui/layout";
import { Problem, Waiting } from "../../ui/Loaded";
import { stepClaim } from "./api";
import { REASON } from "./words";

const MIB_MAX = 5;

export const DOCUMENTS_HELP = t(`照片或扫描件，每份不超过 ${MIB_MAX} MB。`, `Photographs or scans of up to ${MIB_MAX} MiB each.`);

/** Throws before anything is sent, because the node would cut a much larger request off without naming the file. */
export function checkSizes(files: File[]): void {
  const bad = files.find((file) => file.size === 0 || file.size > MIB_MAX << 20);
  if (bad)
    throw new Error(t(`“${bad.name}”是空文件或超过 ${MIB_MAX} MB。`, `“${bad.name}” is empty or larger than ${MIB_MAX} MiB.`));
}

export async function attach(claim_id: string, files: File[]): Promise<void> {
  checkSizes(files);
  for (const file of files)
    await stepClaim({ claim_id, action: "attach", document_name: file.name, document: await toBase64(file) });
}

function Kept({ claim_id, name, size }: { claim_id: string; name: string; size: number }): ReactNode {
  const download = async (): Promise<void> => save((await rpcFile("Subsidies/ReadDocument", { claim_id, name })).blob, name);
  return (
    <li className="heading mb-2">
      <span className="text-break">
        {name} <span className="form-text">{number(Math.ceil(size / 1024))} KB</span>
      </span>
      {can("decide_subsidies") && (
        <span className="actions">
          <ActionButton size="sm" variant="secondary" run={download}>
            {t("下载", "Download")}
          </ActionButton>
          <FormButton
            size="sm"
            title={t("删除", "Delete")}
            name={`detach.${claim_id}`}
            initial={{ reason: "" }}
            onSubmit={({ reason }) => stepClaim({ claim_id, action: "detach", document_name: name, reason })}
          >
            <p className="m-0">{t(`“${name}”将被销毁，无法恢复。`, `“${name}” will be destroyed for good.`)}</p>
            <Field name="reason" label={REASON} required />
          </FormButton>
        </span>
      )}
    </li>
  );
}

export function Documents({ claim, documents }: { claim: Api["SubsidyClaim"]; documents: Api["ClaimDocument"][] }): ReactNode {
  const action = useAction();
  function upload(files: File[]): void {
    void action.run(() => attach(claim.claim_id, files).finally(refresh), t("材料已上传", "Uploaded"));
  }
  return (
    <Panel title={t("申请材料", "Documents")}>
      <ul className="list-unstyled m-0">
        {documents.map(({ name, size }) => (
          <Kept key={name} claim_id={claim.claim_id} name={name} size={size} />
        ))}
        {claim.papers.map((paper) => (
          <li key={paper} className="mb-2">
            {paper} <span className="form-text">{t("纸质", "on paper")}</span>
          </li>
        ))}
      </ul>
      {action.error !== undefined && <Problem error={action.error} />}
      {action.isRunning ? (
        <Waiting />
      ) : (
        <FileDrop label={t("上传材料", "Add documents")} help={DOCUMENTS_HELP} multiple onFiles={upload} />
      )}
    </Panel>
  );
}
