/** What whoever approves a version should read. */

import type { ReactNode } from "react";
import { labels, language, t } from "../../i18n";
import { dateTime, number } from "../../ui/format";
import { Empty, Facts, Panel, Tag } from "../../ui/layout";
import { Table } from "../../ui/Table";
import { Markdown } from "./Markdown";
import { chineseCard } from "./shippedCards";
import { featureLabel, thresholdsText, type Version } from "./versions";
import { entityLabel } from "./words";

const outcomeLabel = labels({
  ready: t("通过", "Passed"),
  refused: t("未通过", "Refused"),
  "not ready": t("未就绪", "Not ready"),
});

export function Card({ of }: { of: Version }): ReactNode {
  const hash = Array.from(atob(of.package_sha256), (byte) => byte.charCodeAt(0).toString(16).padStart(2, "0")).join("");
  const chinese = language === "zh" ? chineseCard(of.intended_use) : undefined;
  return (
    <div className="models-beside">
      <Panel title={t(`版本 ${of.version} 的模型说明`, `The card of version ${of.version}`)}>
        {chinese && of.card ? (
          <>
            <h3>局限</h3>
            <p>{chinese.limits}</p>
            <details>
              <summary>数据、准确度和全部局限（英文原文）</summary>
              <Markdown text={of.card} />
            </details>
          </>
        ) : of.card ? (
          <Markdown text={of.card} />
        ) : (
          <Empty title={t("此版本没有模型说明", "This version has no card")}>
            {t(
              "批准之前，请让建模人员说明它的数据、准确度和局限。",
              "Before approving it, ask its author about its data, accuracy and limits.",
            )}
          </Empty>
        )}
      </Panel>
      <div className="stack">
        <Panel title={t("概况", "Summary")}>
          <p>{chinese?.use || of.intended_use || t("未说明用途。", "Its intended use is not stated.")}</p>
          {!of.ready && of.reason && (
            <p className="alert alert-warning py-2">
              {t("本节点未加载：", "Not loaded on this node: ")}
              {of.reason}
            </p>
          )}
          <Facts
            facts={[
              [t("评分对象", "Scores"), entityLabel(of.entity)],
              thresholdsText(of) !== "" && [t("阈值", "Thresholds"), thresholdsText(of)],
              [t("格式", "Format"), of.format],
              [t("提交时间", "Pushed"), dateTime(of.registered_us)],
              [t("模型包指纹", "Package SHA-256"), <code title={hash}>{hash.slice(0, 12)}</code>],
              of.state_reason !== "" && [t("最近变更的理由", "Reason for the last change"), of.state_reason],
            ]}
          />
          {of.features.length > 0 && (
            <details className="mt-3">
              <summary>{t(`读取的 ${of.features.length} 项特征`, `Its ${of.features.length} features`)}</summary>
              <ul className="m-0">
                {of.features.map((feature) => (
                  <li key={feature}>{featureLabel(of, feature)}</li>
                ))}
              </ul>
            </details>
          )}
        </Panel>
        <Panel title={t("各节点的校验", "Validation by node")}>
          <Table
            label={t("校验结果", "Results of the validation")}
            rows={of.nodes}
            empty={<Empty title={t("还没有节点报告结果", "No node has reported yet")} />}
            columns={[
              { title: t("节点", "Node"), cell: (node) => node.node },
              {
                title: t("结果", "Result"),
                cell: (node) => (
                  <>
                    <Tag tone={node.outcome === "ready" ? "success" : "danger"}>{outcomeLabel(node.outcome)}</Tag> {node.reason}
                  </>
                ),
              },
              { title: t("核对样例", "Golden rows"), cell: (node) => number(node.golden_rows), numeric: true },
              { title: t("每条微秒", "µs a row"), cell: (node) => number(node.row_ns / 1000), numeric: true },
              { title: t("内存峰值 MiB", "Peak MiB"), cell: ({ peak_bytes }) => typeof peak_bytes === "number" && number(Math.ceil(peak_bytes / 2 ** 20)), numeric: true },
              {
                title: t("最大批次", "Largest batch"),
                cell: ({ batch_rows, batch_ms }) => batch_rows > 0 && t(`${number(batch_rows)} 条，${number(batch_ms)} 毫秒`, `${number(batch_rows)} rows in ${number(batch_ms)} ms`),
              },
            ]}
          />
        </Panel>
      </div>
    </div>
  );
}
