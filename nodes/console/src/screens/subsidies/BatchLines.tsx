/** The lines of a batch with their exceptions and changes. */

import { useQuery, type UseQueryResult } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { Button } from "react-bootstrap";
import { Link, useSearchParams } from "wouter";
import { rpcStream, type Api } from "../../api/client";
import { t } from "../../i18n";
import { number, UNKNOWN, yuan } from "../../ui/format";
import { FormButton } from "../../ui/FormButton";
import { Field, Form, useDraft } from "../../ui/forms";
import { Empty, Panel, Tag } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { Table } from "../../ui/Table";
import { stepPayout, usePolicyName } from "./api";
import { markLabel, NONE, POLICY, REASON } from "./words";

type Batch = Api["PayoutBatch"];
type Line = Api["PayoutLine"];

const PAGE = 100;
const LISTED = "listed_as_paid";

const isOpen = ({ state }: Batch): boolean => ["drafted", "approved"].includes(state);

/** The summary with the page of lines that the address asks for, and how many lines fit its filter. */
export type Review = Api["BatchReview"] & { count: number; withoutAccount: number };

function useFilter() {
  const [search, setSearch] = useSearchParams();
  const filter = { mark: search.get("mark") ?? "", words: search.get("q") ?? "", page: Number(search.get("page")) || 0 };
  const query = ({ mark, words, page }: typeof filter): URLSearchParams =>
    new URLSearchParams({ mark, q: words, page: String(page) });
  return { filter, query, change: (changed: Partial<typeof filter>) => setSearch(query({ ...filter, page: 0, ...changed })) };
}

/** A batch has up to 200,000 lines, of which only a page is kept. */
export function useReview({ batch_id, state }: Batch): UseQueryResult<Review> {
  const { mark, words, page } = useFilter().filter;
  const fits = (line: Line): boolean =>
    (!mark || [line.policy_id, ...line.exceptions, ...line.changes].includes(mark)) &&
    (!words ||
      [String(line.line), line.resident, line.account_mask.slice(-4)].includes(words) ||
      line.name_mask.startsWith(words));
  async function read(signal: AbortSignal): Promise<Review> {
    let review: Review | undefined;
    for await (const message of rpcStream("Subsidies/ReviewBatch", { batch_id }, signal)) {
      review ??= { ...message, lines: [], count: 0, withoutAccount: 0 };
      review.withoutAccount += message.lines.filter((line) => line.line && !line.account_mask).length;
      for (const line of message.lines.filter(fits)) {
        if (Math.floor(review.count++ / PAGE) === page) review.lines.push(line);
      }
    }
    if (!review) throw new Error(t("服务器没有返回明细。", "The server sent no lines."));
    return review;
  }
  return useQuery({
    queryKey: ["Subsidies/ReviewBatch", batch_id, mark, words, page],
    queryFn: ({ signal }) => read(signal),
    enabled: state !== "cancelled",
    refetchOnWindowFocus: false,
  });
}

export function MissingAccounts({ count }: { count: number }): ReactNode {
  return (
    count > 0 && (
      <p className="alert alert-warning m-0 py-2">
        {t(
          `${number(count)} 笔的收款人没有银行账号，无法生成含账号的文件。请补贴审核员在申请页登记，或导入带“银行账号”一列的花名册。`,
          `Lines without an account: ${number(count)}. A file with accounts needs them: a subsidy officer enters each on its application, or import a roster with the column 银行账号.`,
        )}
      </p>
    )
  );
}

function Totals({ batch, totals, lacksAccounts }: { batch: Batch; totals: Api["BatchTotal"][]; lacksAccounts: boolean }): ReactNode {
  const [{ filter, query }, nameOf] = [useFilter(), usePolicyName()];
  const link = (mark: string, text: string): ReactNode => (
    <Link
      key={mark}
      to={`/subsidies/batches/${batch.batch_id}?${query({ ...filter, mark, page: 0 })}`}
      className={`btn btn-sm btn-${mark === filter.mark ? "primary" : "secondary"}`}
      aria-current={mark === filter.mark}
    >
      {text}
    </Link>
  );
  const links = (kind: string, label: (name: string) => string): ReactNode[] =>
    totals
      .filter((total) => total.kind === kind)
      .map(({ name, lines, fen }) =>
        link(name, t(`${label(name)} ${number(lines)} 笔 ${yuan(fen)}`, `${label(name)}: ${number(lines)}, ${yuan(fen)}`)),
      );
  const exceptions = links("exception", markLabel);
  return (
    <>
      <div className="actions">
        {link("", t("全部", "All"))}
        {links("policy", nameOf)}
        {links("change", markLabel)}
      </div>
      <div className="actions">
        {exceptions.length > 0 ? (
          <Tag tone="danger">{t("异常", "Exceptions")}</Tag>
        ) : (
          !lacksAccounts && <Tag tone="success">{t("没有异常", "No exceptions")}</Tag>
        )}
        {exceptions}
        {isOpen(batch) && totals.some(({ kind, name }) => kind === "exception" && name === filter.mark) && (
          <WithdrawAll batch={batch} mark={filter.mark} />
        )}
      </div>
      {isOpen(batch) && totals.some(({ name }) => name === LISTED) && (
        <div className="alert alert-warning actions m-0 py-2">
          {t(
            "名单显示已发放的月份，决定之前不会列入银行文件。",
            "Months that a list has paid stay out of the bank's file until somebody decides.",
          )}
          <DecideListed batch={batch} />
        </div>
      )}
    </>
  );
}

/** Decides about a month that a list has paid, or without `line` about all of them. */
function DecideListed({ batch: { batch_id }, line }: { batch: Batch; line?: Line }): ReactNode {
  const only = line && { resident: line.resident, policy_id: line.policy_id, month: line.month };
  return (
    <FormButton
      size="sm"
      title={line ? t("决定", "Decide") : t("一并决定", "Decide all")}
      name={`listed.${batch_id}.${Object.values(only ?? {}).join(".")}`}
      initial={{ action: "", reason: "" }}
      onSubmit={({ action, reason }) => stepPayout({ action, batch_id, reason, ...only })}
      done={t("已决定", "Decided")}
    >
      <p className="fw-semibold m-0">
        {line
          ? `${line.name_mask || line.payee} · ${line.month} · ${yuan(line.fen)}`
          : t("本批次中名单显示已发放的全部明细", "All lines of this batch that a list has paid")}
      </p>
      <Field
        name="action"
        label={t("如何处理", "Decision")}
        options={[
          ["paid_elsewhere", t("已另行发放：名单金额计为已发", "Paid elsewhere: the list's amount counts as paid")],
          ["pay_anyway", t("仍然发放：名单有误", "Pay anyway: the list is wrong")],
        ]}
        required
      />
      <Field name="reason" label={REASON} required />
    </FormButton>
  );
}

function Withdraw({ batch, line }: { batch: Batch; line: Line }): ReactNode {
  const { resident } = line;
  return (
    <FormButton
      size="sm"
      title={t("剔除", "Take out")}
      name={`withdraw.${batch.batch_id}.${resident}`}
      initial={{ reason: "" }}
      onSubmit={({ reason }) => stepPayout({ action: "withdraw", batch_id: batch.batch_id, resident, reason })}
      done={t("已剔除", "Taken out")}
    >
      <p className="m-0">
        {t(
          `${line.name_mask} 在本批次中的全部明细都将剔除。仍应发放的，会列入下一批。`,
          `All lines of ${line.name_mask} leave this batch. What stays due comes with the next.`,
        )}
      </p>
      <Field name="reason" label={REASON} required />
    </FormButton>
  );
}

/** Takes out everybody who has a line with an exception. After a failure it goes on with those who are left. */
function WithdrawAll({ batch: { batch_id }, mark }: { batch: Batch; mark: string }): ReactNode {
  async function withdraw({ reason }: { reason: string }): Promise<void> {
    const residents = new Set<string>();
    for await (const { lines } of rpcStream("Subsidies/ReviewBatch", { batch_id })) {
      for (const line of lines) if (line.line > 0 && line.exceptions.includes(mark)) residents.add(line.resident);
    }
    for (const resident of residents) await stepPayout({ action: "withdraw", batch_id, resident, reason });
  }
  const name = markLabel(mark);
  return (
    <FormButton
      size="sm"
      title={t("剔除此类全部", "Take out all of these")}
      name={`withdraw-all.${batch_id}.${mark}`}
      initial={{ reason: "" }}
      onSubmit={withdraw}
      done={t("已剔除", "Taken out")}
    >
      <p className="m-0">
        {t(
          `凡有“${name}”的人，其在本批次中的全部明细都将剔除，不限于查找到的。仍应发放的，会列入下一批。系统逐人办理，请勿关闭页面。`,
          `Everybody with “${name}”, whatever you searched for, leaves this batch with all their lines. What stays due comes with the next. Keep the page open.`,
        )}
      </p>
      <Field name="reason" label={REASON} required />
    </FormButton>
  );
}

function Lines({ batch, lines }: { batch: Batch; lines: Line[] }): ReactNode {
  const nameOf = usePolicyName();
  const marks = (line: Line): ReactNode => (
    <div className="d-flex flex-wrap gap-1">
      {line.exceptions.map((mark) => (
        <Tag key={mark} tone="danger">
          {markLabel(mark)}
        </Tag>
      ))}
      {line.changes.map((mark) => (
        <Tag key={mark}>{markLabel(mark)}</Tag>
      ))}
    </div>
  );
  return (
    <div className="subsidies-table">
      <Table
        plain
        label={t("发放明细", "Lines")}
        rows={lines}
        rowKey={(line) => `${line.line} ${line.resident} ${line.policy_id}`}
        columns={[
          { title: t("序号", "Line"), cell: (line) => line.line || NONE },
          { title: t("收款人", "Payee"), cell: (line) => line.name_mask || line.payee },
          { title: t("账号", "Account"), cell: (line) => line.account_mask || UNKNOWN },
          { title: POLICY, cell: (line) => nameOf(line.policy_id) },
          { title: t("所属月份", "For"), cell: (line) => line.month },
          { title: t("金额", "Amount"), numeric: true, cell: (line) => <strong>{yuan(line.fen)}</strong> },
          { title: t("政策金额", "By the policy"), numeric: true, cell: (line) => yuan(line.policy_fen) },
          {
            title: t("上次", "Previous"),
            numeric: true,
            cell: (line) => (line.previous_fen === undefined ? NONE : yuan(line.previous_fen)),
          },
          { title: t("异常与变化", "Exceptions and changes"), cell: marks },
          isOpen(batch) && {
            title: t("操作", "Action"),
            cell: (line) => (
              <div className="actions">
                {line.exceptions.includes(LISTED) && <DecideListed batch={batch} line={line} />}
                {line.line > 0 && <Withdraw batch={batch} line={line} />}
              </div>
            ),
          },
        ]}
        empty={
          <Empty title={t("没有这样的明细", "There is no such line")}>
            {batch.lines === 0 &&
              t(
                "此月没有应发未发的金额。请作废此批次，待申请批准后再建。",
                "Nothing is owed for this month. Cancel the batch, and draft one after the next grants.",
              )}
          </Empty>
        }
      />
    </div>
  );
}

export function BatchLines({ batch, review }: { batch: Batch; review: UseQueryResult<Review> }): ReactNode {
  const { filter, change } = useFilter();
  const draft = useDraft(`lines.${batch.batch_id}`, { words: filter.words });
  const { page } = filter;
  const search = (
    <Form
      draft={draft}
      inline
      variant="secondary"
      submit={t("查找", "Find")}
      onSubmit={({ words }) => change({ words: words.trim() })}
    >
      <input
        type="search"
        className="form-control w-auto"
        aria-label={t("姓氏、账号末四位或序号", "Name, account or line")}
        placeholder={t("姓氏、账号末四位或序号", "Name, account or line")}
        value={draft.values.words}
        onChange={(event) => draft.set("words", event.currentTarget.value)}
      />
    </Form>
  );
  return (
    <Panel title={t("发放明细", "Lines")} actions={search}>
      <Loaded query={review}>
        {({ totals, lines, count, withoutAccount }) => (
          <div className="stack gap-2">
            <Totals batch={batch} totals={totals} lacksAccounts={withoutAccount > 0} />
            <MissingAccounts count={withoutAccount} />
            <Lines batch={batch} lines={lines} />
            {(count > PAGE || page > 0) && (
              <div className="actions">
                <Button variant="secondary" disabled={page === 0} onClick={() => change({ page: page - 1 })}>
                  {t("上一页", "Previous")}
                </Button>
                <Button variant="secondary" disabled={(page + 1) * PAGE >= count} onClick={() => change({ page: page + 1 })}>
                  {t("下一页", "Next")}
                </Button>
                {t(
                  `第 ${page + 1} 页，每页 ${PAGE} 笔，共 ${number(count)} 笔`,
                  `Page ${page + 1}, with ${PAGE} of ${number(count)} lines`,
                )}
              </div>
            )}
          </div>
        )}
      </Loaded>
    </Panel>
  );
}
