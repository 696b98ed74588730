/** How each sheet is read, in words, and the questions about it. */

import { type ReactNode } from "react";
import { Button } from "react-bootstrap";
import { rpc, type Api } from "../../api/client";
import { actor, can, session } from "../../api/session";
import { labels, t } from "../../i18n";
import { number, UNKNOWN } from "../../ui/format";
import { FormButton } from "../../ui/FormButton";
import { Field, type Draft } from "../../ui/forms";
import { Tag } from "../../ui/layout";
import { answer, isOf, send, setFiles, type Job } from "./job";
import { KINDS, useTitles } from "./words";
import { useId } from "../../ui/id";

type Plan = Api["ImportPlan"];

const datumLabel = labels({
  wgs84: t("GPS 或北斗设备", "GPS (WGS 84)"),
  gcj02: t("高德、腾讯地图", "Amap or Tencent (GCJ-02)"),
  bd09: t("百度地图", "Baidu (BD-09)"),
});

const REGISTRATIONS: [string, string][] = [
  ["community", t("以所在村社为户籍地", "is the community")],
  ["unknown", t("保持不详", "stays unknown")],
];

const registrationLabel = labels({
  community: t("是，以所在村社为户籍地", "Yes, take the community"),
  unknown: t("不一定，保持不详", "Not always: leave it unknown"),
});

const isUnknownRegistration = ({ target, value }: Api["ImportColumn"]): boolean =>
  target === "resident.hukou_code12" && value === "unknown";

/** The fields are named by the subjects of the answers. */
const draftOf = (values: Record<string, string>): Draft => ({ values, set: answer, reset: () => undefined });

export function Questions({ state }: { state: Job }): ReactNode {
  const { questions, answers, plans, running } = state;
  const topicOf = (subject: string): string => subject.slice(subject.lastIndexOf(":") + 1);
  const titleOf = useTitles(
    questions.flatMap(({ subject, code, choices }) =>
      code === "which_kind" ? choices : ["which_column", "which_value"].includes(code) ? topicOf(subject) : [],
    ),
  );
  const choiceLabels: Record<string, (choice: string) => string> = {
    which_kind: titleOf,
    which_datum: datumLabel,
    which_registration: registrationLabel,
  };
  function field({ subject, text, code, choices }: Api["ImportQuestion"]): ReactNode {
    const sheet = subject.slice(0, code === "which_meaning" ? subject.indexOf(":") : subject.lastIndexOf(":"));
    const title = titleOf(topicOf(subject));
    const asked =
      code === "which_column"
        ? t(`哪一列是本人的“${title}”？`, `Which column has the person's own “${title}”?`)
        : code === "which_value"
          ? t(`名单上的人属于哪种“${title}”？`, `Which “${title}” do its rows have?`)
          : text;
    const label = choiceLabels[code] ?? String;
    const options = choices.map((choice): [string, string] => [choice, label(choice)]);
    return (
      <Field key={subject} draft={draftOf(answers)} name={subject} label={`${sheet}${t("：", ": ")}${asked}`} options={options} />
    );
  }
  const isOpen = plans.some((plan) => plan.questions.length > 0) || questions.some(({ subject }) => !answers[subject]);
  return (
    questions.length > 0 && (
      <fieldset disabled={running !== undefined} className={isOpen ? "alert alert-warning m-0 stack" : "stack"}>
        {isOpen && <strong role="status">{t("请先回答，再重新检查。", "Answer these, and check again.")}</strong>}
        {questions.map(field)}
      </fieldset>
    )
  );
}

/** The files, sheets and columns that would not be imported. */
export function LeftOut({ state: { files, plans } }: { state: Job }): ReactNode {
  const names = [
    ...files.filter((file) => !plans.some(({ source }) => isOf(file, source))).map(({ name }) => name),
    ...plans.filter(({ kind }) => !kind).map(({ source }) => source),
    ...plans.flatMap(({ columns }) => columns.filter(({ target }) => target === "unknown").map(({ heading }) => `“${heading}”`)),
  ];
  return (
    names.length > 0 && (
      <p className="alert alert-warning m-0 py-2 text-break">
        {t("这些表或列不会导入，可在下面修改：", "These sheets or columns are left out, unless you change that below: ")}
        {[...new Set(names)].join(t("、", ", "))}
      </p>
    )
  );
}

/** Declares a column of the site's own, where the node's remarks say that it could be kept. */
function KeepColumn({ heading, remarks }: { heading: string; remarks: Api["ImportRemark"][] }): ReactNode {
  const hint = remarks.find((remark) => remark.code === "column_can_be_kept" && remark.arguments[0] === heading);
  const [, table, guessed = "text"] = hint?.arguments ?? [];
  if (!table || !can("run_feeds") || session.me.area !== "all") return null;
  const types: [string, string][] = [
    ["text", t("文字", "Text")],
    ["boolean", t("是或否", "Yes or no")],
    ["integer", t("整数", "Whole number")],
    ["number", t("小数", "Number")],
    ["date", t("日期", "Day")],
    ["timestamp", t("时间", "Time")],
  ];
  const classes: [string, string][] = [
    ["personal", t("个人信息", "Personal")],
    ["sensitive", t("敏感个人信息（健康、收入等）", "Sensitive")],
  ];
  async function declare(values: { value_type: string; class: string }, id: string): Promise<void> {
    await rpc("Feeds/ChangeSite", { ...values, name: `${table}.column_${id.slice(0, 6)}`, title: heading, actor: actor() });
    void send(true);
  }
  return (
    <FormButton
      size="sm"
      title={t(`保留“${heading}”`, `Keep “${heading}”`)}
      name={`keep.${heading}`}
      initial={{ value_type: guessed, class: "personal" }}
      onSubmit={declare}
    >
      <p className="m-0">
        {t(
          "系统原本没有这一项。保留后它成为本区自己的一项，以后的名单都会读入。",
          "This adds a column of the district's own, which later lists fill too.",
        )}
      </p>
      <Field name="value_type" label={t("内容类型", "Type")} options={types} />
      <Field name="class" label={t("保密级别", "Data class")} options={classes} />
    </FormButton>
  );
}

/** Says what one of the office's words stands for. The node remembers it with the import. */
function TranslateWord({ plan }: { plan: Plan }): ReactNode {
  const read = plan.columns.filter(({ heading, target }) => heading && !["unknown", "ignore"].includes(target));
  async function submit({ heading, word, means }: { heading: string; word: string; means: string }): Promise<void> {
    answer(`${plan.source}:${heading}:${word.trim()}`, means);
    await send(true);
  }
  return (
    read.length > 0 && (
      <FormButton size="sm" title={t("用词对照", "Translate a word")} name="import.word" initial={{ heading: "", word: "", means: "" }} onSubmit={submit}>
        <Field name="heading" label={t("所在列", "Column")} options={read.map(({ heading }) => [heading, heading])} required />
        <Field name="word" label={t("表中的写法", "The list's word")} required />
        <Field name="means" label={t("意思是（如：正常、停发、死亡、满意）", "It stands for")} required />
      </FormButton>
    )
  );
}

function Sheet({ plan, state, onRemove }: { plan: Plan; state: Job; onRemove: ReactNode }): ReactNode {
  const id = useId();
  const { source, columns } = plan;
  const titleOf = useTitles([plan.kind, ...columns.map(({ target }) => target), ...plan.targets]);
  const headed = columns.filter(({ heading }) => heading);
  const planned = Object.fromEntries([
    [`${source}:kind`, plan.kind || "skip"],
    [`${source}:registration`, columns.some(isUnknownRegistration) ? "unknown" : "community"],
    ...headed.map(({ heading, target }) => [`${source}:${heading}`, target]),
  ]);
  const draft = draftOf({ ...planned, ...state.answers });
  const [kind = "", targetOf] = [
    draft.values[`${source}:kind`],
    (heading: string): string => draft.values[`${source}:${heading}`] ?? "",
  ];
  const options = (codes: string[]): [string, string][] => [...new Set(codes)].map((code) => [code, titleOf(code)]);
  const isAsked = plan.questions.length > 0;
  const isCurrent = kind === plan.kind;
  return (
    <article className="data-plan stack gap-2" aria-labelledby={id}>
      <div className="heading">
        <div className="actions">
          <h3 id={id}>{source}</h3>
          <Tag tone={plan.kind && !isAsked ? "info" : "warning"}>
            {isAsked ? t("有问题待回答", "Has a question") : titleOf(kind)}
          </Tag>
          <span className="form-text m-0">
            {t(`${number(plan.rows)} 行`, `${number(plan.rows)} rows`)}
            {plan.kept && t(" · 沿用上次的读法", " · read as last time")}
            {plan.snapshot && t(" · 完整名单", " · a complete list")}
          </span>
        </div>
        <div className="actions">
          {headed.map(
            ({ heading, target }) =>
              target === "unknown" && <KeepColumn key={heading} heading={heading} remarks={state.outcome?.remarks ?? []} />,
          )}
          <TranslateWord plan={plan} />
          {onRemove}
        </div>
      </div>
      <ul className="data-mapping" hidden={!isCurrent}>
        {columns.map(({ heading, target, value, words }, at) => (
          <li key={at} className={heading && targetOf(heading) === "unknown" ? "bg-warning-subtle" : undefined}>
            {heading ? (
              <>
                <span className="text-body-secondary">{heading} →</span> {titleOf(targetOf(heading))}
                {words.length > 0 && t(`（${words.join("，")}）`, ` (${words.join(", ")})`)}
              </>
            ) : (
              <>
                <span className="text-body-secondary">{t("每一行", "Every row")} →</span> {titleOf(target)}
                {t("：", ": ")}
                {value === "unknown" ? UNKNOWN : value}
              </>
            )}
          </li>
        ))}
      </ul>
      <details className="data-more">
        <summary>{t("修改读法", "Change how it is read")}</summary>
        <div className="data-fields">
          <Field
            draft={draft}
            name={`${source}:kind`}
            label={t("名单类型", "Kind of list")}
            options={options([...Object.keys(KINDS), kind, "skip"])}
          />
          {isCurrent && kind === "roster" && !state.questions.some(({ subject }) => subject === `${source}:registration`) && (
            <Field
              draft={draft}
              name={`${source}:registration`}
              label={t("户籍地不详时", "Unknown registration")}
              options={REGISTRATIONS}
            />
          )}
          {isCurrent &&
            headed.map(({ heading, target }, at) => (
              <Field
                key={at}
                draft={draft}
                name={`${source}:${heading}`}
                label={heading}
                options={options([target, "ignore", ...plan.targets])}
              />
            ))}
        </div>
      </details>
    </article>
  );
}

export function Plans({ state }: { state: Job }): ReactNode {
  const { files, plans } = state;
  return (
    <div>
      {files.flatMap((file) => {
        const remove = (
          <Button size="sm" variant="secondary" onClick={() => setFiles(files.filter((other) => other !== file))}>
            {t("移除文件", "Remove the file")}
          </Button>
        );
        const sheets = plans.filter(({ source }) => isOf(file, source));
        if (sheets.length > 0)
          return sheets.map((plan) => <Sheet key={plan.source} plan={plan} state={state} onRemove={remove} />);
        return (
          <article key={file.name} className="data-plan heading">
            <div className="actions">
              <h3>{file.name}</h3>
              {state.outcome && <Tag tone="warning">{t("其中没有表格，不导入", "It has no table, and is left out")}</Tag>}
            </div>
            {remove}
          </article>
        );
      })}
    </div>
  );
}
