import type { ReactNode } from "react";
import { Link } from "wouter";
import { t } from "../../i18n";
import { number } from "../../ui/format";
import { Tag } from "../../ui/layout";
import { errorText } from "../../ui/sentences";
import { Table } from "../../ui/Table";
import { joined } from "../people/describe";
import type { Results } from "./act";
import { casePath, hasNewAlarm, occupantsText, shortPlaceText, type Case } from "./facts";
import { roleLabel } from "./phrases";
import { kindLabel, workLabel } from "./words";

/** Cases, each with what came of a step that was taken in all of them. */
export function ResultTable({ cases, results }: { cases: Case[]; results: Results }): ReactNode {
  const done = [...results.values()].filter((result) => result === true).length;
  const failed = results.size - done;
  function outcome(alert: Case): ReactNode {
    const result = results.get(alert.alert_id);
    if (result === true) return <Tag tone="success">{t("已记录", "Recorded")}</Tag>;
    return (
      result && (
        <>
          <Tag tone="danger">{t("未记录", "Not recorded")}</Tag> {errorText(result)}
        </>
      )
    );
  }
  return (
    <>
      <div role="status">
        {results.size > 0 && (
          <p className={`alert py-2 mb-0 alert-${failed ? "warning" : "success"}`}>
            {t(`成功 ${number(done)} 条，失败 ${number(failed)} 条`, `${number(done)} done, ${number(failed)} failed`)}
          </p>
        )}
      </div>
      <Table
        plain
        label={t("逐条结果", "Results by case")}
        rows={cases}
        rowKey={(alert) => alert.alert_id}
        columns={[
          {
            title: t("预警", "Case"),
            cell: (alert) => (
              <Link className="text-nowrap" to={casePath(alert.alert_id)}>
                {kindLabel(alert.kind)}
              </Link>
            ),
          },
          { title: t("地址与居民", "Address and occupants"), cell: (alert) => joined(shortPlaceText(alert), occupantsText(alert)) },
          {
            title: t("状态", "State"),
            cell: (alert) => <span className="text-nowrap">{hasNewAlarm(alert) && <Tag tone="danger">{t("再次报警", "New alarm")}</Tag>} {joined(workLabel(alert.work), roleLabel(alert.assignee))}</span>,
          },
          results.size > 0 && { title: t("结果", "Result"), cell: outcome },
        ]}
      />
    </>
  );
}
