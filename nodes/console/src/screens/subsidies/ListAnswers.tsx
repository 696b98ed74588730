/** Fields in which staff say what a heading or a word of a payment list means. The cluster remembers it. */

import type { ReactNode } from "react";
import { t } from "../../i18n";
import { Field } from "../../ui/forms";

type Values = Record<string, string>;
type Options = [string, string][];

const SHARED: Options = [["amount", t("金额", "The amount")], ["state", t("状态", "The state")], ["name", t("姓名", "The name")]];
const FORGET: Options = [["unknown", t("撤销此前的说明", "Forget the earlier answer")]];
const LISTS: Record<"recipients" | "reply", { columns: Options; words: Options }> = {
  recipients: {
    columns: [["number", t("身份证号", "The citizen number")], ["from", t("下次发放月份", "The next month to pay")], ["until", t("截止月份", "The last month")]],
    words: [["正常", t("正常发放", "Still paid")], ["停发", t("已停发", "Stopped")]],
  },
  reply: {
    columns: [["account", t("账号", "The account")], ["line", t("序号", "The line's number")], ["reason", t("退票原因", "The reason for a return")]],
    words: [["成功", t("已到账", "Paid")], ["失败", t("已退票", "Returned")], ["处理中", t("处理中", "In progress")]],
  },
};

function filledRows(values: Values): number[] {
  return Object.keys(values).filter((key) => key.startsWith("heading") && values[key]?.trim()).map((key) => Number(key.slice(7)));
}

export function answersOf(values: Values): string[] {
  return filledRows(values).map((at) => {
    const subject = [values[`heading${at}`], values[`word${at}`]].map((it) => it?.trim()).filter(Boolean).join(":");
    return `${subject}=${values[`choice${at}`] ?? ""}`;
  });
}

export function ListAnswers({ list, values }: { list: keyof typeof LISTS; values: Values }): ReactNode {
  const filled = filledRows(values);
  const columns: Options = [["ignore", t("不导入（与发放无关）", "Nothing that matters")], ...SHARED, ...LISTS[list].columns];
  return (
    <details open={filled.length > 0 || undefined}>
      <summary>{t("说明某一列或某个用词的含义", "Say what a column or a word means")}</summary>
      {Array.from({ length: Math.max(-1, ...filled) + 2 }, (_, at) => (
        <div className="d-flex gap-2 mt-2" key={at}>
          <Field name={`heading${at}`} label={`${t("列名", "Heading")} ${at + 1}`} />
          <Field name={`word${at}`} label={`${t("状态用词（选填）", "State word, if any")} ${at + 1}`} />
          <Field
            name={`choice${at}`}
            label={`${t("含义", "Meaning")} ${at + 1}`}
            options={[["", ""], ...(values[`word${at}`]?.trim() ? LISTS[list].words : columns), ...FORGET]}
            required={filled.includes(at)}
          />
        </div>
      ))}
    </details>
  );
}
