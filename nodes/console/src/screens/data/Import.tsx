/** From dropped files to a receipt. */

import type { ReactNode } from "react";
import { Button, ProgressBar } from "react-bootstrap";
import { Link } from "wouter";
import { ApiError } from "../../api/client";
import { can } from "../../api/session";
import { labels, t } from "../../i18n";
import { useStore } from "../../store";
import { BusyButton } from "../../ui/actions";
import { FileDrop } from "../../ui/FileDrop";
import { Field, type Draft } from "../../ui/forms";
import { Panel } from "../../ui/layout";
import { Problem } from "../../ui/Loaded";
import { Progression } from "../../ui/Progression";
import { Consequences } from "./Consequences";
import { Guide, Templates } from "./Guide";
import { change, job, send, setFiles, startOver, type Job } from "./job";
import { LeftOut, Plans, Questions } from "./Plans";
import { Receipt, Summary } from "./Receipt";
import { Undo } from "./Receipts";

const ACCEPT = ".xlsx,.xls,.xlsm,.et,.ods,.csv,.tsv,.txt,.geojson,.json";

const stageLabel = labels({
  reading: t("正在上传和读取", "Uploading and reading"),
  "matching rows": t("正在比对人员和住址", "Matching people and homes"),
  "writing batches": t("正在写入", "Writing"),
});

/** A file replaces an earlier one of its name, and is checked at once. */
function add(added: File[]): void {
  setFiles([...job.get().files.filter((file) => !added.some(({ name }) => name === file.name)), ...added]);
  void send(true);
}

function Start(): ReactNode {
  return (
    <>
      <Panel title={t("导入名单", "Import lists")} className="data-start">
        <FileDrop
          label={t("选择表格文件", "Choose workbooks")}
          help={t(
            "Excel、WPS 或 CSV，可一次多个，无须改表头。先检查，确认后才导入；导入后可撤销。",
            "Excel or CSV, several at once, with your own headings. They are checked first, and an import can be undone.",
          )}
          accept={ACCEPT}
          multiple
          onFiles={add}
        />
      </Panel>
      <Guide />
      <Templates />
    </>
  );
}

function Options({ options }: Pick<Job, "options">): ReactNode {
  const draft: Draft = {
    values: options,
    set: (name, value) => change({ options: { ...options, confirm: "", [name]: value } }),
    reset: startOver,
  };
  const kinds: [string, string][] = [
    ["", t("同上次（首次为部分名单）", "As last time (at first: partial)")],
    ["complete", t("完整名单", "Complete")],
    ["partial", t("部分名单", "Partial")],
  ];
  return (
    <div className="data-fields">
      <Field
        draft={draft}
        name="snapshot"
        label={t("名单范围", "The lists are")}
        options={kinds}
        help={t("完整名单会注销不在其中的人", "A complete list ends those who are absent")}
      />
      <Field
        draft={draft}
        name="day"
        type="date"
        label={t("数据日期", "As of")}
        help={t("不填则用表内日期或今天", "Empty: the file's own day, or today")}
      />
      {can("run_feeds") && (
        <Field
          draft={draft}
          name="department"
          label={t("报送部门", "Department")}
          help={t("填部门的账号，以后可由其自行导入", "Its account can then import these lists")}
        />
      )}
    </div>
  );
}

function Decision({ state }: { state: Job }): ReactNode {
  const { running, outcome, error, options } = state;
  if (running) {
    const label = stageLabel(running.stage);
    return (
      <div role="status" className="waiting p-0 text-start">
        <p className="mb-1">
          {running.isCheck ? t("检查中，不会改动数据：", "Checking, without changing anything: ") : t("导入中：", "Importing: ")}
          {label}
        </p>
        <ProgressBar>
          <ProgressBar now={Math.round(running.share * 100)} aria-label={label} />
        </ProgressBar>
      </div>
    );
  }
  const isUnconfirmed = outcome?.receipt.lists.some((list) => list.needs_confirmation);
  function confirm(): void {
    change({ options: { ...options, confirm: "yes" } });
    void send(true);
  }
  return (
    <>
      {error !== undefined && (
        <div>
          <Problem error={error} />
        </div>
      )}
      {error instanceof ApiError && error.isTransient && (
        <p className="m-0">
          {t("如果已经点过“确认导入”，导入可能仍在进行。", "If you had started the import, it may still be running. ")}
          <Link to="/data/imports">{t("查看导入记录", "See the receipts")}</Link>
        </p>
      )}
      {outcome && <Summary outcome={outcome} />}
      {outcome && <Consequences receipt={outcome.receipt} remarks={outcome.remarks} />}
      {outcome && <LeftOut state={state} />}
      <div className="actions">
        <BusyButton isBusy={false} onClick={() => void send(!outcome)}>
          {outcome ? t("确认导入", "Import") : t("重新检查", "Check again")}
        </BusyButton>
        {isUnconfirmed && (
          <Button variant="danger" onClick={confirm}>
            {t("名单确实完整，一并注销", "The list is complete: end them too")}
          </Button>
        )}
        <Button variant="secondary" onClick={startOver}>
          {t("放弃", "Discard")}
        </Button>
      </div>
    </>
  );
}

function Preparing({ state }: { state: Job }): ReactNode {
  const { outcome, running, plans } = state;
  const isChecked = outcome !== undefined || running?.isCheck === false;
  const stages = [
    { title: t("选择文件", "Choose files"), isDone: true, note: t(`${state.files.length} 个`, `${state.files.length}`) },
    {
      title: t("识别表头", "Recognise columns"),
      isDone: isChecked || (plans.length > 0 && plans.every((plan) => plan.questions.length === 0)),
    },
    { title: t("检查", "Check"), isDone: isChecked },
    { title: t("导入", "Import"), isDone: false },
  ];
  return (
    <>
      <Panel title={outcome ? t("检查完毕，尚未导入", "Checked; nothing is imported yet") : t("导入名单", "Import lists")}>
        <div className="stack">
          <Progression label={t("导入步骤", "Steps")} stages={stages} />
          <Questions state={state} />
          <Decision state={state} />
        </div>
      </Panel>
      <Panel title={t("每一列将成为什么", "What each column becomes")}>
        <fieldset disabled={running !== undefined} className="stack">
          <Plans state={state} />
          <FileDrop label={t("添加文件", "Add files")} accept={ACCEPT} multiple onFiles={add} />
          <Options options={state.options} />
        </fieldset>
      </Panel>
      {outcome && <Receipt {...outcome} />}
    </>
  );
}

export function Import(): ReactNode {
  const state = useStore(job);
  const { outcome } = state;
  if (state.files.length === 0) return <Start />;
  if (!outcome?.receipt.id) return <Preparing state={state} />;
  return (
    <>
      <Panel title={t(`导入完成（第 ${outcome.receipt.id} 次）`, `Import ${outcome.receipt.id} is done`)}>
        <div className="stack">
          <Summary outcome={outcome} />
          <div className="actions">
            <Button onClick={startOver}>{t("继续导入", "Import more")}</Button>
            <Undo receipt={outcome.receipt} />
          </div>
        </div>
      </Panel>
      <Guide />
      <Receipt {...outcome} />
    </>
  );
}
