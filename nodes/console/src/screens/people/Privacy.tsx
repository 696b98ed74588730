/** A person's rights to a copy, to restriction and to erasure. Nothing is done before its consequences were shown. */

import { useQuery } from "@tanstack/react-query";
import { useState, type ReactNode } from "react";
import { Button } from "react-bootstrap";
import { rpc, type Api } from "../../api/client";
import { save } from "../../api/files";
import { actor } from "../../api/session";
import { labels, t } from "../../i18n";
import { ActionButton } from "../../ui/actions";
import { number } from "../../ui/format";
import { Field, Form, useDraft } from "../../ui/forms";
import { Panel, Tag } from "../../ui/layout";
import { Table } from "../../ui/Table";
import { asData, asText, readDictionary, readRecords, SHARED, tableTitle, type Records } from "./copy";
import { joined } from "./describe";

const REQUESTS = { restrict: t("限制处理", "Restrict"), lift: t("解除限制", "Lift the restriction"), erase: t("删除", "Erase") };
const requestLabel = labels(REQUESTS);

const fateLabel = labels({
  erased: t("删除", "Erased"),
  blanked: t("清除文字", "Blanked"),
  digest: t("只留摘要", "Digest only"),
  kept: t("保留", "Kept"),
});

/** A table is shown by its name until its title has arrived. */
function useTableTitle(tables: string[]): (table: string) => string {
  const { data } = useQuery({ queryKey: ["tables", tables], queryFn: () => readDictionary(tables), staleTime: "static" });
  return (table) => tableTitle(data ?? new Map(), table);
}

function Export({ personKey }: { personKey: string }): ReactNode {
  const [tables, setTables] = useState<Records[]>();
  const title = useTableTitle(tables?.map((each) => each.table) ?? []);
  return (
    <Panel title={t("导出副本", "Export a copy")}>
      <p>
        {t(
          "交给本人之前，请先审查标有“也涉及他人”的部分。导出会记入审计日志。",
          "Review the parts that are also about others before you hand it over. The export is audited.",
        )}
      </p>
      {!tables && (
        <ActionButton variant="secondary" run={async () => setTables(await readRecords(personKey))}>
          {t("查看副本内容", "See what it holds")}
        </ActionButton>
      )}
      {tables && (
        <div className="stack">
          <div className="actions">
            <ActionButton run={async () => save(await asText(personKey, tables), `${personKey}.txt`)}>
              {t("下载阅读版", "Download as text")}
            </ActionButton>
            <Button variant="secondary" onClick={() => save(asData(personKey, tables), `${personKey}.json`)}>
              {t("下载数据文件", "Download as data")}
            </Button>
          </div>
          <Table
            label={t("副本内容", "Contents of the copy")}
            rows={tables}
            columns={[
              {
                title: t("数据", "Data"),
                cell: (each) => (
                  <>
                    {title(each.table)} {each.shared && <Tag tone="warning">{SHARED}</Tag>}
                  </>
                ),
              },
              { title: t("条数", "Rows"), cell: (each) => number(each.rows.length), numeric: true },
            ]}
          />
        </div>
      )}
    </Panel>
  );
}

interface Order {
  request: string;
  reason: string;
}

function send(resident_key: string, { request, reason }: Order, dry_run: boolean): Promise<Api["PersonReceipt"]> {
  const shared = { resident_key, reason, dry_run, actor: actor() };
  return request === "erase" ? rpc("Privacy/Erase", shared) : rpc("Privacy/Restrict", { ...shared, lift: request === "lift" });
}

const whyText = (line: Api["ReceiptLine"]): string =>
  joined(line.why, line.until && t(`至 ${line.until}`, `until ${line.until}`));

/** Of a dry run, or of what was done. */
function Receipt({ order, receipt, children }: { order: Order; receipt: Api["PersonReceipt"]; children: ReactNode }): ReactNode {
  const title = useTableTitle(receipt.lines.map((line) => line.table));
  const isDone = receipt.log_index > 0;
  const name = requestLabel(order.request);
  const heading = isDone
    ? t(`已完成：${name}`, `Done: ${name}`)
    : t(`尚未执行。“${name}”的后果如下`, `Nothing is done yet. “${name}” would do this`);
  function download(): void {
    const lines = receipt.lines.map((line) => joined(title(line.table), String(line.rows), fateLabel(line.outcome), whyText(line)));
    const text = [`${heading} ${receipt.resident_key}`, ...receipt.consequences, "", ...lines].join("\n");
    save(new Blob([text], { type: "text/plain;charset=utf-8" }), `${receipt.resident_key}-${order.request}.txt`);
  }
  return (
    <div className="stack">
      <div role="status" className={`alert m-0 text-break alert-${isDone ? "success" : "warning"}`}>
        <strong>{heading}</strong>
        <ul className="mb-0 ps-3">
          {receipt.consequences.map((text) => (
            <li key={text}>{text}</li>
          ))}
        </ul>
      </div>
      {receipt.lines.length > 0 && (
        <Table
          label={t("各类数据的处理", "What happens to the data")}
          rows={receipt.lines}
          columns={[
            { title: t("数据", "Data"), cell: (line) => title(line.table) },
            { title: t("条数", "Rows"), cell: (line) => number(line.rows), numeric: true },
            {
              title: t("处理", "Fate"),
              cell: (line) => <Tag tone={line.outcome === "kept" ? "secondary" : "danger"}>{fateLabel(line.outcome)}</Tag>,
            },
            { title: t("说明", "Why"), cell: whyText },
          ]}
        />
      )}
      <div className="actions">
        {isDone && <Button onClick={download}>{t("下载回执", "Download the receipt")}</Button>}
        {children}
      </div>
    </div>
  );
}

function Request({ personKey }: { personKey: string }): ReactNode {
  const draft = useDraft(`privacy.${personKey}`, { request: "restrict", reason: "" });
  const [shown, setShown] = useState<{ order: Order; receipt: Api["PersonReceipt"] }>();
  async function run(order: Order, isDry: boolean): Promise<void> {
    setShown({ order, receipt: await send(personKey, order, isDry) });
    if (!isDry) draft.reset();
  }
  const name = requestLabel(shown?.order.request ?? "");
  const isDone = Boolean(shown?.receipt.log_index);
  const lastWarning = t(
    `永久删除 ${personKey} 的个人信息？此操作不能撤销。`,
    `Erase ${personKey} for good? This cannot be undone.`,
  );
  return (
    <Panel title={t("限制处理或删除", "Restrict or erase")}>
      {shown ? (
        <Receipt {...shown}>
          {!isDone && (
            <ActionButton
              variant="danger"
              confirm={shown.order.request === "erase" && lastWarning}
              run={() => run(shown.order, false)}
            >
              {t(`执行${name}`, `Carry out: ${name}`)}
            </ActionButton>
          )}
          <Button variant="secondary" onClick={() => setShown(undefined)}>
            {isDone ? t("返回", "Back") : t("取消", "Cancel")}
          </Button>
        </Receipt>
      ) : (
        <Form keep draft={draft} submit={t("先看后果", "Show the consequences")} onSubmit={(order) => run(order, true)}>
          <Field name="request" label={t("请求类型", "Request")} options={Object.entries(REQUESTS)} />
          <Field
            name="reason"
            label={t("依据", "Grounds")}
            required
            maxLength={80}
            help={t("例如申请的登记号。请勿写姓名。", "Such as the request's file number. Write no name.")}
          />
        </Form>
      )}
    </Panel>
  );
}

export function Privacy({ personKey }: { personKey: string }): ReactNode {
  return (
    <div className="people-columns">
      <Request personKey={personKey} />
      <Export personKey={personKey} />
    </div>
  );
}
