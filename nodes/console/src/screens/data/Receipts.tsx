/** Earlier imports, and undoing one. */

import { useState, type ReactNode } from "react";
import { Button } from "react-bootstrap";
import { Link } from "wouter";
import type { Api } from "../../api/client";
import { askFirst } from "../../api/protection";
import { usePages, useRpc } from "../../api/queries";
import { staffName } from "../../api/session";
import { labels, t } from "../../i18n";
import { BusyButton, useAction } from "../../ui/actions";
import { dateTime, number } from "../../ui/format";
import { Dialog, Empty, Facts, Panel, Tag, type Tone } from "../../ui/layout";
import { Loaded, More, Problem } from "../../ui/Loaded";
import { Table } from "../../ui/Table";
import { Consequences } from "./Consequences";
import { job, startOver } from "./job";
import { Receipt, total } from "./Receipt";
import { useTitles } from "./words";

type ImportReceipt = Api["ImportReceipt"];

const PAGE = 30;
const REFRESH_MS = 10_000;
const SOURCES_SHOWN = 3;
const TONES: Record<string, Tone> = { done: "success", running: "info", interrupted: "danger", undoing: "warning" };

const stateLabel = labels({
  running: t("进行中", "Running"),
  interrupted: t("已中断", "Interrupted"),
  done: t("已完成", "Done"),
  undoing: t("撤销未完", "Being undone"),
  undone: t("已撤销", "Undone"),
});

const kindLabel = labels({
  files: t("导入文件", "Files"),
  load: t("接口报送", "Feed load"),
  decision: t("核对结论", "Review decision"),
  merge: t("合并档案", "Merge"),
  correction: t("更正档案", "Correction"),
});

const stateOf = ({ state }: ImportReceipt): ReactNode => <Tag tone={TONES[state]}>{stateLabel(state)}</Tag>;

function sourcesOf({ lists }: ImportReceipt): string {
  const more = lists.length > SOURCES_SHOWN ? t(` 等 ${lists.length} 张表`, ` and ${lists.length - SOURCES_SHOWN} more`) : "";
  return (
    lists
      .slice(0, SOURCES_SHOWN)
      .map(({ source }) => source)
      .join(t("、", ", ")) + more
  );
}

function UndoneRows({ tables }: Pick<ImportReceipt, "tables">): ReactNode {
  const titleOf = useTitles(tables.map(({ table }) => table));
  return (
    <Table
      label={t("撤销后台账的变化", "What the undo changes")}
      rows={tables}
      columns={[
        { title: t("台账", "Register"), cell: ({ table }) => titleOf(table) },
        { title: t("删除", "Removed"), numeric: true, cell: ({ removed }) => number(removed) },
        { title: t("修改", "Changed"), numeric: true, cell: ({ changed }) => number(changed) },
        { title: t("恢复", "Brought back"), numeric: true, cell: ({ added }) => number(added) },
      ]}
      empty={<p className="m-0">{t("台账中没有记录会改变。", "No row of the registers changes.")}</p>}
    />
  );
}

/** It can be confirmed once its consequences are shown. */
function UndoDialog({ receipt, onClose }: { receipt: ImportReceipt; onClose: () => void }): ReactNode {
  const { id } = receipt;
  const check = useRpc("Imports/Undo", { id, check: true }, { staleTime: 0 });
  const action = useAction();
  async function undo(): Promise<void> {
    await askFirst("Imports/Undo", { id });
    onClose();
    if (job.get().outcome?.receipt.id === id) startOver();
  }
  const start = (): void => void action.run(undo, t(`第 ${id} 次导入已撤销`, `Import ${id} is undone`));
  return (
    <Dialog title={t("撤销", "Undo")} wide onClose={onClose}>
      <div className="stack gap-3 mb-3">
        <p className="fw-semibold text-break m-0">
          {t(`第 ${id} 次：`, `Import ${id}: `)}
          {sourcesOf(receipt) || kindLabel(receipt.kind)}
        </p>
        <p className="m-0">
          {t(
            "只撤回其后没有名单或工作人员确认过的数据，其后的改动保留。已产生的预警、补贴决定和发放不会撤回。",
            "Only what no later list or person has confirmed is taken back. Cases, decisions and payments are not reverted.",
          )}
        </p>
        <Loaded query={check}>
          {(checked) => (
            <>
              {checked.uncovered.length > 0 && (
                <p className="alert alert-danger m-0 py-2">
                  {t("有报警设备将被删除或失去位置。", "Alarm devices would be removed, or lose their place.")}
                </p>
              )}
              <UndoneRows tables={checked.tables} />
              <Consequences receipt={checked} />
            </>
          )}
        </Loaded>
      </div>
      {action.error !== undefined && <Problem error={action.error} />}
      <div className="actions">
        {check.isSuccess && check.isFetchedAfterMount && (
          <BusyButton isBusy={action.isRunning} onClick={start}>{t("确认", "Confirm")}</BusyButton>
        )}
        <Button variant="secondary" onClick={onClose}>{t("取消", "Cancel")}</Button>
      </div>
    </Dialog>
  );
}

export function Undo({ receipt, size }: { receipt: ImportReceipt; size?: "sm" }): ReactNode {
  const [isAsking, setAsking] = useState(false);
  return (
    receipt.can_undo && (
      <>
        <Button variant="secondary" size={size} onClick={() => setAsking(true)}>{t("撤销", "Undo")}</Button>
        {isAsking && <UndoDialog receipt={receipt} onClose={() => setAsking(false)} />}
      </>
    )
  );
}

export function Receipts(): ReactNode {
  const pages = usePages("Imports/List", { limit: PAGE }, { refetchInterval: REFRESH_MS });
  const title = t("导入记录", "Receipts");
  const link = ({ id }: ImportReceipt): ReactNode => <Link to={`/data/imports/${id}`}>{t(`第 ${id} 次`, `Import ${id}`)}</Link>;
  return (
    <Panel title={title} className="data-table">
      <Loaded query={pages}>
        {(read) => (
          <Table
            label={title}
            rows={read.flatMap((page) => page.imports)}
            rowKey={({ id }) => id}
            columns={[
              { title: t("编号", "Number"), cell: link },
              { title: t("时间", "Time"), cell: (receipt) => dateTime(receipt.started_us) },
              { title: t("经办", "By"), cell: (receipt) => staffName(receipt.actor) },
              { title: t("类别", "Kind"), cell: (receipt) => kindLabel(receipt.kind) },
              { title: t("内容", "Lists"), cell: (receipt) => <div className="data-text">{sourcesOf(receipt)}</div> },
              { title: t("行数", "Rows"), numeric: true, cell: (receipt) => number(total(receipt, "rows")) },
              { title: t("退回", "Rejected"), numeric: true, cell: (receipt) => number(total(receipt, "rejected")) },
              { title: t("状态", "State"), cell: stateOf },
              { title: t("操作", "Action"), cell: (receipt) => <Undo receipt={receipt} size="sm" /> },
            ]}
            empty={
              <Empty title={t("还没有导入过", "Nothing was imported yet")}>
                <Link to="/data">{t("导入名单", "Import lists")}</Link>
              </Empty>
            }
          />
        )}
      </Loaded>
      <More query={pages} />
    </Panel>
  );
}

export function SavedReceipt({ id }: { id: number }): ReactNode {
  const missing = (
    <Empty title={t("没有这条记录", "There is no such receipt")}>
      <Link to="/data/imports">{t("全部记录", "All receipts")}</Link>
    </Empty>
  );
  const query = useRpc("Imports/List", { id }, { enabled: id > 0 });
  if (!(id > 0)) return missing;
  return (
    <Loaded query={query}>
      {({ imports: [receipt] }) =>
        receipt ? (
          <>
            <Panel title={t(`第 ${id} 次导入`, `Import ${id}`)} actions={<Undo receipt={receipt} />}>
              <Facts
                facts={[
                  [t("状态", "State"), stateOf(receipt)],
                  [t("类别", "Kind"), kindLabel(receipt.kind)],
                  [t("时间", "Time"), dateTime(receipt.started_us)],
                  [t("经办", "By"), staffName(receipt.actor)],
                  receipt.changed_since > 0 && [
                    t("撤销时保留的后续改动", "Later changes that stayed"),
                    number(receipt.changed_since),
                  ],
                ]}
              />
            </Panel>
            <Receipt receipt={receipt} remarks={[]} />
          </>
        ) : (
          missing
        )
      }
    </Loaded>
  );
}
