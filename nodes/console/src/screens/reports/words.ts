import type { Api } from "../../api/client";
import { labels, t } from "../../i18n";

/** A family's reports are titled "subject: variant". */
export function splitTitle(report: Api["ReportEntry"]): [subject: string, variant: string] {
  const title = t(report.title_zh, report.title);
  const [, subject = title, variant = ""] = (report.family && /^(.+)(?:：|: )(.+)$/.exec(title)) || [];
  return [subject, variant];
}

export type Choices = [code: string, title: string][];

export const PERIODS: Choices = [
  ["month", t("月", "Month")],
  ["quarter", t("季度", "Quarter")],
  ["year", t("年", "Year")],
  ["ytd", t("年初至今", "Year to date")],
  ["week", t("周", "Week")],
  ["day", t("日", "Day")],
];

const LEVELS: Choices = [
  ["street", t("街道", "Street")],
  ["community", t("社区", "Community")],
  ["district", t("区县", "District")],
  ["city", t("市", "City")],
  ["province", t("省", "Province")],
];

const GROUPS: Choices = [["unit", t("单位", "Unit")], ["grid", t("网格", "Grid")], ["total", t("合计", "Total")], ...LEVELS];

const KINDS: Choices = [
  ["", t("全部", "All")],
  ["social", t("社会组织", "Social organisations")],
  ["institution", t("养老机构", "Care homes")],
  ["canteen", t("老年食堂", "Canteens")],
  ["cemetery", t("公墓", "Cemeteries")],
  ["funeral", t("殡葬服务机构", "Funeral providers")],
];

/**
 * Words for the parameters whose help spells out codes, by name and type or by the first word of the report's id and the name.
 * They apply where the default is among the choices, so a pack's parameter of the same name keeps its help.
 */
const CODED: Record<string, [label: string, choices: Choices]> = {
  "period text": [t("统计周期", "Period"), PERIODS],
  "level text": [t("区划层级", "Level"), LEVELS],
  "level int": [
    t("区划层级", "Level"),
    [
      ["3", t("区县", "District")],
      ["4", t("街道", "Street")],
      ["5", t("社区", "Community")],
    ],
  ],
  "by text": [t("分组", "Group by"), GROUPS],
  "per text": [t("分组", "Group by"), GROUPS],
  "kind text": [t("机构类型", "Kind of organisation"), KINDS],
  "site places": [t("已有站点", "Existing sites"), [["", t("全部养老服务机构", "All care organisations")], ...KINDS.slice(1)]],
  "of text": [
    t("预测对象", "What to forecast"),
    [
      ["meals", t("用餐", "Meals")],
      ["services", t("居家服务", "Home care")],
      ["halls", t("窗口受理", "Office cases")],
    ],
  ],
  "goal text": [
    t("目标", "Goal"),
    [
      ["short", t("总路程最短", "The shortest ways")],
      ["cover", t("可达人数最多", "The most people within reach")],
    ],
  ],
};

/** The label of a parameter's field, what is said below it, and its choices if it is a list. */
export function describe(report: string, parameter: Api["ReportParameter"]): { label: string; help: string; choices: Choices } {
  const offered = parameter.choices.map(({ code, title, title_zh }): Choices[number] => [code, t(title_zh, title)]);
  const coded = CODED[`${parameter.name} ${parameter.type}`] ?? CODED[`${report.split("-")[0]} ${parameter.name}`];
  if (coded?.[1].some(([code]) => code === parameter.default)) {
    const titleOf = labels(Object.fromEntries(coded[1]));
    return { label: coded[0], help: "", choices: offered.length ? offered.map(([code]) => [code, titleOf(code)]) : coded[1] };
  }
  const [, head = "", help = ""] =
    /^([^；：;]*?)(?:(?:[；：;]|: |[，,] ?(?=空|empty))\s*(.*))?$/s.exec(t(parameter.help_zh, parameter.help)) ?? [];
  const label = head || parameter.name;
  return { label: label.charAt(0).toUpperCase() + label.slice(1), help, choices: offered };
}
