/** What an import did, or would do. */

import type { ReactNode } from "react";
import { Button } from "react-bootstrap";
import { Link } from "wouter";
import type { Api } from "../../api/client";
import { save } from "../../api/files";
import { can } from "../../api/session";
import { t } from "../../i18n";
import { date, HIDDEN, number } from "../../ui/format";
import { Facts, Panel, Tag } from "../../ui/layout";
import { Table } from "../../ui/Table";
import type { Outcome } from "./job";
import { NONE, useTitles } from "./words";

type ImportReceipt = Api["ImportReceipt"];
type Remark = Api["ImportRemark"];
type ListCount = "rows" | "rejected" | "held" | "absent" | "ended";
type TableCount = "added" | "changed" | "unchanged" | "removed" | "superseded";

export const total = ({ lists }: ImportReceipt, field: ListCount): number => lists.reduce((sum, list) => sum + list[field], 0);

/** A check does not say whose name or home it would change, except where the names differ. */
function Overwrites({ receipt, remarks }: Outcome): ReactNode {
  const respelled = remarks.filter(({ code }) => code === "name_respelled");
  const changes = receipt.known_people > 0 && receipt.tables.some(({ table, changed }) => ["resident", "household"].includes(table) && changed > 0);
  const rows = respelled.map(({ source, line }) => t(`${source} 第 ${line} 行`, `${source}, line ${line}`)).join(t("、", "; "));
  return (
    (changes || rows !== "") && (
      <p className="alert alert-warning m-0 py-2 text-break">
        {t(
          "已登记的居民会被修改。花名册中的姓名、电话和住址会替换原有的；住址不同即按搬家处理，报警地址和同住人随之改变。",
          "Known residents will change. A roster replaces names, telephones and addresses; another address moves the person to that home.",
        )}{" "}
        {rows && <strong>{t(`姓名与已登记的不同，请先核对：${rows}`, `Check these first, whose names differ: ${rows}`)}</strong>}
      </p>
    )
  );
}

export function Summary({ outcome: { receipt, rejected, remarks } }: { outcome: Outcome }): ReactNode {
  const isCheck = receipt.id === 0;
  const [rows, refused, held] = [total(receipt, "rows"), total(receipt, "rejected"), total(receipt, "held")];
  const [absent, ended] = [total(receipt, "absent"), total(receipt, "ended")];
  const superseded = receipt.tables.reduce((sum, table) => sum + table.superseded, 0);
  const residents = receipt.tables.find(({ table }) => table === "resident");
  const name = `${t("退回清单", "rejected")}-${receipt.id || t("检查", "check")}.xlsx`;
  return (
    <>
      <div className="data-figures" role="status">
        <Facts
          facts={[
            [t("总行数", "Rows"), number(rows)],
            [isCheck ? t("可导入", "Can be imported") : t("已导入", "Imported"), number(rows - refused - held)],
            [t("退回", "Rejected"), number(refused)],
            [t("待核对", "Doubtful"), number(held)],
            residents !== undefined && [t("新增居民", "New residents"), number(residents.added)],
            absent > 0 && [isCheck ? t("将注销", "To be ended") : t("已注销", "Ended"), number(ended)],
          ]}
        />
      </div>
      {isCheck && <Overwrites receipt={receipt} remarks={remarks} />}
      {rejected && (
        <div className="alert alert-warning m-0 py-2 heading">
          <span>
            {t(
              `${number(refused)} 行被退回，不影响其余各行。请在退回清单中改正后再导入。清单含身份证号，用后请删除；系统不保存它。`,
              `${number(refused)} rows are rejected; the others are not affected. Correct them in the workbook and import it. It has identifiers, and is not kept here.`,
            )}
          </span>
          <Button size="sm" variant="secondary" onClick={() => save(rejected, name)}>
            {t("下载退回清单", "Download the rejected rows")}
          </Button>
        </div>
      )}
      {absent > ended && (
        <p className="alert alert-warning m-0 py-2">
          {t(
            `上次名单中有 ${number(absent - ended)} 条本次没有。因数量过多或有行无法读取，未经确认不会注销。`,
            `${number(absent - ended)} of the earlier list are absent. They are many, or a row was unreadable, so they stay unless you confirm.`,
          )}
        </p>
      )}
      {superseded > 0 && (
        <p className="alert alert-warning m-0 py-2">
          {t(
            `有 ${number(superseded)} 条已有日期更晚的数据，不会被覆盖。请核对数据日期。`,
            `${number(superseded)} records have newer values, which stay. Check the day.`,
          )}
        </p>
      )}
      {held > 0 && !isCheck && can("run_feeds") && (
        <p className="alert alert-info m-0 py-2">
          {t(`${number(held)} 行不能确定是谁。`, `${number(held)} rows match somebody only doubtfully. `)}
          <Link to="/data/matches" className="alert-link">
            {t("去核对", "Review them")}
          </Link>
        </p>
      )}
    </>
  );
}

/** Rejections come first. A column that can be kept has a button instead. */
function remarksOf({ remarks, receipt: { lists } }: Outcome): Remark[] {
  return remarks
    .filter(({ code }) => code !== "column_can_be_kept")
    .map((remark) => ({ ...remark, source: lists.find(({ plan }) => plan === remark.source)?.source ?? remark.source }))
    .sort((a, b) => Number(b.is_rejection) - Number(a.is_rejection));
}

function Remarks({ remarks }: { remarks: Remark[] }): ReactNode {
  const title = t("退回的行和提示", "Rejected rows and warnings");
  const kind = ({ is_rejection }: Remark): ReactNode =>
    is_rejection ? <Tag tone="danger">{t("退回", "Rejected")}</Tag> : <Tag>{t("提示", "Warning")}</Tag>;
  return (
    <Panel title={title} className="data-table">
      <Table
        label={title}
        rows={remarks}
        columns={[
          { title: t("结果", "Result"), cell: kind },
          { title: t("表", "Sheet"), cell: ({ source }) => source || NONE },
          { title: t("行号", "Line"), cell: ({ line }) => line || NONE },
          { title: t("原因", "Why"), cell: ({ text }) => <div className="data-text">{text}</div> },
        ]}
      />
    </Panel>
  );
}

export function Receipt(outcome: Outcome): ReactNode {
  const { receipt } = outcome;
  const { lists, tables, absent } = receipt;
  const titleOf = useTitles(tables.map(({ table }) => table));
  const ofList = (title: string, field: ListCount) => ({
    title,
    numeric: true,
    cell: (list: Api["ImportedList"]) => number(list[field]),
  });
  const ofTable = (title: string, field: TableCount) => ({
    title,
    numeric: true,
    cell: (table: Api["ImportedTable"]) => number(table[field]),
  });
  const [remarks, unnamed] = [remarksOf(outcome), total(receipt, "absent") - absent.length];
  return (
    <>
      {remarks.length > 0 && <Remarks remarks={remarks} />}
      {absent.length > 0 && (
        <Panel title={t("上次有、本次没有的", "Absent from this list")}>
          <p className="data-text">
            {absent.map((record) => (record.hidden.length > 0 ? HIDDEN : record.name_mask || record.key)).join(t("、", ", "))}
            {unnamed > 0 && t(`，另有 ${number(unnamed)} 条`, `, and ${number(unnamed)} more`)}
          </p>
        </Panel>
      )}
      {lists.length > 0 && (
        <Panel title={t("各表情况", "By sheet")} className="data-table">
          <Table
            label={t("各表情况", "By sheet")}
            rows={lists}
            columns={[
              { title: t("表", "Sheet"), cell: (list) => list.source },
              { title: t("部门", "Department"), cell: (list) => list.department },
              { title: t("数据日期", "As of"), cell: (list) => date(list.as_of_us) },
              ofList(t("行数", "Rows"), "rows"),
              ofList(t("退回", "Rejected"), "rejected"),
              ofList(t("待核对", "Doubtful"), "held"),
              ofList(t("注销", "Ended"), "ended"),
            ]}
          />
        </Panel>
      )}
      {tables.length > 0 && (
        <Panel title={t("台账的变化", "Changes to the registers")} className="data-table">
          <Table
            label={t("台账的变化", "Changes to the registers")}
            rows={tables}
            columns={[
              { title: t("台账", "Register"), cell: ({ table }) => titleOf(table) },
              ofTable(t("新增", "Added"), "added"),
              ofTable(t("修改", "Changed"), "changed"),
              ofTable(t("未变", "Unchanged"), "unchanged"),
              ofTable(t("删除", "Removed"), "removed"),
              ofTable(t("已有更新数据", "Newer values stay"), "superseded"),
            ]}
          />
        </Panel>
      )}
    </>
  );
}
