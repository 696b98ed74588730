/** The steps that a batch offers in its present state. */

import { useState, type ReactNode } from "react";
import { rpcFile, type Api, type Input } from "../../api/client";
import { save, toBase64 } from "../../api/files";
import { actor } from "../../api/session";
import { t } from "../../i18n";
import { ActionButton, announce } from "../../ui/actions";
import { FileDrop } from "../../ui/FileDrop";
import { number, yuan } from "../../ui/format";
import { FormButton } from "../../ui/FormButton";
import { Field } from "../../ui/forms";
import { stepPayout, useExamples } from "./api";
import { answersOf, ListAnswers } from "./ListAnswers";
import { wasSent } from "./Batches";
import { MissingAccounts, type Review } from "./BatchLines";
import { markLabel, REASON } from "./words";

type Batch = Api["PayoutBatch"];
type Step = (input: Input<"Subsidies/StepPayout">) => Promise<Api["StepPayoutResponse"]>;
interface Of {
  batch: Batch;
  step: Step;
}

const TABLES = ".csv,.txt,.xls,.xlsx";
const OWN = "own";

/** The layout of the bank's file or of its answer: the default, a ready-made one, or a text of one's own. */
function useLayout(kind: string, label: string, standard: string) {
  const examples = useExamples(kind);
  const options: [string, string][] = [
    ["", standard],
    ...examples.map((example): [string, string] => [example.name, t(example.title_zh, example.title)]),
    [OWN, t("自定义（高级）", "Another (advanced)")],
  ];
  const initial = { layout: (kind === "bank_file" && examples[0]?.name) || "", text: examples[0]?.text ?? "" };
  return {
    initial,
    textOf: ({ layout, text }: typeof initial) => (layout === OWN ? text : examples.find(({ name }) => name === layout)?.text),
    fields: ({ layout }: typeof initial): ReactNode => (
      <>
        <Field name="layout" label={label} options={options} />
        {layout === OWN && <Field name="text" label={t("格式定义", "The layout as TOML")} rows={12} className="code" required />}
      </>
    ),
  };
}

const useAnswerLayout = () =>
  useLayout("bank_answer", t("回盘格式", "Layout"), t("默认：流水号、金额、状态、原因", "Default: 流水号, 金额, 状态, 原因"));

/** A file that a form needs. */
function useFile(label: string): { field: ReactNode; read: () => Promise<string>; clear: () => void } {
  const [file, setFile] = useState<File>();
  return {
    field: (
      <FileDrop
        label={file ? `${label}${t("：", ": ")}${file.name}` : label}
        accept={TABLES}
        onFiles={([chosen]) => setFile(chosen)}
      />
    ),
    read: () =>
      file?.size
        ? toBase64(file)
        : Promise.reject(new Error(t(`请选择${label}，且不能是空文件。`, `${label}: choose a file that is not empty.`))),
    clear: () => setFile(undefined),
  };
}

function Approve({ batch, step, review, isShort }: Of & { review: Review; isShort: boolean }): ReactNode {
  const { lines, fen } = review.batch ?? batch;
  const exceptions = review.totals.filter((total) => total.kind === "exception");
  const isFirst = batch.state === "drafted";
  return (
    <FormButton
      variant={isFirst ? "primary" : "secondary"}
      title={isFirst ? t("审核通过", "Approve") : t("重新审核", "Approve again")}
      name={`approve.${batch.batch_id}`}
      initial={{ over_budget: "" }}
      onSubmit={({ over_budget }) => step({ action: "approve", seen: review.digest, over_budget: isShort ? over_budget : "" })}
      done={t("批次已审核", "The batch is approved")}
    >
      <p className="fw-semibold m-0">{t(`共 ${number(lines)} 笔，${yuan(fen)}。`, `${number(lines)} lines, ${yuan(fen)}.`)}</p>
      <MissingAccounts count={review.withoutAccount} />
      {exceptions.length > 0 && (
        <ul className="alert alert-warning ps-4">
          {exceptions.map((total) => (
            <li key={total.name}>
              {markLabel(total.name)}
              {t(`：${number(total.lines)} 笔`, `: ${number(total.lines)}`)}
            </li>
          ))}
        </ul>
      )}
      <p className="m-0">
        {t(
          "您审核的是本页所示的明细；其间若有变化，审核不会通过。",
          "You approve the lines as shown here. If they have changed since, it is refused.",
        )}
      </p>
      {isShort && <Field name="over_budget" label={t("超预算的理由", "Why the budget is exceeded")} />}
    </FormButton>
  );
}

function Seal({ step }: Of): ReactNode {
  const layout = useLayout(
    "bank_file",
    t("文件格式", "Layout"),
    t("人员编号、项目、月份和金额", "Keys, policies, months and amounts"),
  );
  return (
    <FormButton
      variant="primary"
      title={t("生成银行文件", "Seal the bank's file")}
      name="seal"
      initial={layout.initial}
      onSubmit={(values) => step({ action: "seal", form: layout.textOf(values) })}
      done={t("银行文件已生成", "The file is sealed")}
    >
      {(values) => (
        <>
          <p className="m-0">
            {t("生成后批次即封存，明细和格式都不能再改。", "Afterwards neither the lines nor the layout can change.")}
          </p>
          {layout.fields(values)}
        </>
      )}
    </FormButton>
  );
}

async function download({ batch_id }: Batch): Promise<void> {
  const { blob } = await rpcFile("Subsidies/ReadBatchFile", { batch_id });
  const isWorkbook = (await blob.slice(0, 4).text()) === "PK\x03\x04";
  save(blob, `${batch_id}.${isWorkbook ? "xlsx" : "csv"}`);
}

function Answer({ batch, step }: Of): ReactNode {
  const [layout, file] = [useAnswerLayout(), useFile(t("银行回盘文件", "The bank's answer"))];
  async function answer(values: typeof layout.initial): Promise<void> {
    await step({ action: "answer", form: layout.textOf(values), answers: answersOf(values), answer_file: await file.read() });
    file.clear();
  }
  const isAwaited = batch.state === "sent";
  return (
    <FormButton
      variant={isAwaited ? "primary" : "secondary"}
      title={isAwaited ? t("导入回盘", "Read the answer") : t("补录退票", "Read later returns")}
      name="answer"
      initial={layout.initial}
      onSubmit={answer}
    >
      {(values) => (
        <>
          {file.field}
          {layout.fields(values)}
          <ListAnswers list="reply" values={values} />
        </>
      )}
    </FormButton>
  );
}

function Vouch({ batch, step }: Of): ReactNode {
  async function vouch({ word, reason }: { word: string; reason: string }): Promise<void> {
    const isOpen = (await step({ action: "vouch", word, reason })).batch?.state === "sent";
    announce(isOpen ? t("已登记，待另一人作同样的确认", "Noted: a second person has to say the same") : t("已确认", "Confirmed"));
  }
  return (
    <FormButton
      title={t("人工确认未回明细", "Vouch for the unanswered")}
      name={`vouch.${batch.batch_id}`}
      initial={{ word: "", reason: "" }}
      onSubmit={vouch}
    >
      <p className="m-0">
        {t(
          `银行未答复的 ${number(batch.unknown)} 笔，须两人作出同样的确认才生效。`,
          `Two people have to say the same of the ${number(batch.unknown)} unanswered lines.`,
        )}
      </p>
      <Field
        name="word"
        label={t("结果", "They were")}
        options={[
          ["paid", t("已到账", "paid")],
          ["returned", t("未到账，下批重发", "returned")],
        ]}
        required
      />
      <Field name="reason" label={REASON} required />
    </FormButton>
  );
}

function Reconcile({ batch, step }: Of): ReactNode {
  const layout = useAnswerLayout();
  const [release, statement] = [
    useFile(t("财政拨付清单", "The finance office's release")),
    useFile(t("银行对账单", "The bank's statement")),
  ];
  const initial = { ...layout.initial, case_id: "" };
  async function reconcile(values: typeof initial): Promise<void> {
    const [release_file, statement_file] = await Promise.all([release.read(), statement.read()]);
    await step({ action: "reconcile", form: layout.textOf(values), release_file, statement_file, case_id: values.case_id });
  }
  return (
    <FormButton
      variant="primary"
      title={t("对账", "Reconcile")}
      name={`reconcile.${batch.batch_id}`}
      initial={initial}
      onSubmit={reconcile}
      done={t("已对账", "Reconciled")}
    >
      {(values) => (
        <>
          {release.field}
          {statement.field}
          {layout.fields(values)}
          <Field
            name="case_id"
            label={t("跟进差异的事项编号", "Case that follows up differences")}
            help={t("没有差异则不填", "Empty if there are none")}
          />
        </>
      )}
    </FormButton>
  );
}

interface Props {
  batch: Batch;
  review?: Review;
  /** A budget has less left than the batch takes. */
  isShort: boolean;
  onDone: (response: Api["StepPayoutResponse"]) => void;
}

export function BatchSteps({ batch, review, isShort, onDone }: Props): ReactNode {
  const { batch_id, state } = batch;
  const step: Step = async (input) => {
    const response = await stepPayout({ ...input, batch_id });
    onDone(response);
    return response;
  };
  const [isOpen, isOwn] = [["drafted", "approved"].includes(state), batch.drafted_by === actor()];
  return (
    <div className="actions" role="group" aria-label={t("现在可以办理", "Possible now")}>
      {state === "drafted" && isOwn && batch.lines > 0 && (
        <strong>{t("您是制单人，请另一位出纳审核。", "You drafted this batch: ask another cashier to approve it.")}</strong>
      )}
      {state === "approved" && <Seal batch={batch} step={step} />}
      {isOpen && !isOwn && batch.lines > 0 && review && <Approve batch={batch} step={step} review={review} isShort={isShort} />}
      {state === "answered" && <Reconcile batch={batch} step={step} />}
      {state === "reconciled" && (
        <ActionButton run={() => step({ action: "close" })} done={t("已结账", "Closed")}>
          {t("结账", "Close the batch")}
        </ActionButton>
      )}
      {wasSent(batch) && <Answer batch={batch} step={step} />}
      {batch.sha256 && (
        <ActionButton variant={state === "sealed" ? "primary" : "secondary"} run={() => download(batch)}>
          {t("下载银行文件", "Download the bank's file")}
        </ActionButton>
      )}
      {state === "sealed" && (
        <ActionButton
          run={() => step({ action: "send" })}
          confirm={t(
            "本系统不会自行发送文件。请确认文件由您交给银行。",
            "hearth sends nothing itself. Confirm that you hand the file to the bank.",
          )}
        >
          {t("登记已送银行", "Mark as sent")}
        </ActionButton>
      )}
      {state === "sent" && <Vouch batch={batch} step={step} />}
      {isOpen && (
        <FormButton
          title={t("作废", "Cancel the batch")}
          name={`cancel.${batch_id}`}
          initial={{ reason: "" }}
          onSubmit={({ reason }) => step({ action: "cancel", reason })}
        >
          <p className="m-0">{t("其中应发的金额会列入下一个批次。", "What it holds comes with the next batch.")}</p>
          <Field name="reason" label={REASON} required />
        </FormButton>
      )}
    </div>
  );
}
