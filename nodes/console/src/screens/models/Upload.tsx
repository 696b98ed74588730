import { useState, type ReactNode } from "react";
import { Button } from "react-bootstrap";
import { Link } from "wouter";
import { rpcStream, type Input } from "../../api/client";
import { toBase64 } from "../../api/files";
import { actor } from "../../api/session";
import { t } from "../../i18n";
import { FileDrop } from "../../ui/FileDrop";
import { number } from "../../ui/format";
import { Field, Form, useDraft } from "../../ui/forms";
import { Dialog } from "../../ui/layout";
import { pathOf, StateTag, type Version } from "./versions";
import { modelLabel } from "./words";

const CHUNK_BYTES = 1 << 20;
const PACKAGE_MIB_MAX = 200;

async function push(files: File[], bare: { name?: string; version?: string }): Promise<Version | undefined> {
  if (files.length === 0) throw new Error(t("请先选择文件。", "Choose the files first."));
  // The node checks this too, but only after the browser has read everything into memory.
  if (files.reduce((sum, file) => sum + file.size, 0) > PACKAGE_MIB_MAX << 20) {
    throw new Error(t(`模型包不能超过 ${PACKAGE_MIB_MAX} MiB。`, `A package has at most ${PACKAGE_MIB_MAX} MiB.`));
  }
  const parts: Input<"Models/Push">[] = [];
  for (const file of files) {
    for (let at = 0; at === 0 || at < file.size; at += CHUNK_BYTES) {
      const first = parts.length === 0 && { author: actor(), ...bare };
      parts.push({ ...first, file: at === 0 ? file.name : "", chunk: await toBase64(file.slice(at, at + CHUNK_BYTES)) });
    }
  }
  for await (const pushed of rpcStream("Models/Push", parts)) return pushed;
  throw new Error(t("服务器没有返回结果，请查看模型列表。", "The server gave no result. Look at the list of models."));
}

function Pushed({ version }: { version: Version }): ReactNode {
  return (
    <div className="stack" role="status">
      <div>
        {t("已上传：", "Uploaded: ")}
        <strong>
          {modelLabel(version.name)} {version.version}
        </strong>{" "}
        <StateTag of={version} />
        <div className="text-body-secondary">
          {version.state === "refused"
            ? version.state_reason
            : t("下一步由模型管理员批准。", "A model officer approves it next.")}
        </div>
      </div>
      {version.notes.length > 0 && (
        <div className="alert alert-warning m-0">
          <strong>{t("请告知批准人", "Tell whoever approves it")}</strong>
          <ul className="m-0">
            {version.notes.map((note) => (
              <li key={note}>{note}</li>
            ))}
          </ul>
        </div>
      )}
      <div>
        <Link to={pathOf(version)} className="btn btn-primary">
          {t("查看此版本", "Open this version")}
        </Link>
      </div>
    </div>
  );
}

export function Upload({ onClose }: { onClose: () => void }): ReactNode {
  const [files, setFiles] = useState<File[]>([]);
  const [pushed, setPushed] = useState<Version>();
  const draft = useDraft("model-upload", { name: "", version: "1" });
  const isBare = files.length === 1 && files.every((file) => /\.onnx$/i.test(file.name));
  const without = (names: File[]): File[] => files.filter((file) => !names.some(({ name }) => name === file.name));
  return (
    <Dialog title={t("上传模型", "Upload a model")} onClose={onClose}>
      {pushed ? (
        <Pushed version={pushed} />
      ) : (
        <Form
          draft={draft}
          submit={t("上传并校验", "Upload and validate")}
          onSubmit={async (values) => setPushed(await push(files, isBare ? values : {}))}
        >
          <FileDrop
            label={t("模型包的文件", "The package's files")}
            multiple
            help={t(
              "manifest.toml、模型文件、card.md 等，最多 16 个；或单独一个 .onnx 文件。",
              "manifest.toml, the model, card.md and so on, up to 16; or one .onnx file alone.",
            )}
            onFiles={(chosen) => setFiles([...without(chosen), ...chosen])}
          />
          <ul className="list-unstyled m-0">
            {files.map((file) => (
              <li key={file.name} className="heading">
                <span className="text-break">
                  {file.name} <span className="text-body-secondary">{number(Math.ceil(file.size / 1024))} KiB</span>
                </span>
                <Button size="sm" variant="link" onClick={() => setFiles(without([file]))}>
                  {t("移除", "Remove")}
                </Button>
              </li>
            ))}
          </ul>
          {isBare && (
            <Field
              name="name"
              label={t("模型名称", "Name of the model")}
              required
              help={t("字母、数字、下划线", "Letters, digits and _")}
            />
          )}
          {isBare && <Field name="version" label={t("版本", "Version")} required />}
        </Form>
      )}
    </Dialog>
  );
}
