/** What a text would cost and whom it would help or hurt, compared with the one in force. */

import { useState, type ReactNode } from "react";
import { ProgressBar } from "react-bootstrap";
import { rpcStream } from "../../api/client";
import { useRpc } from "../../api/queries";
import { t } from "../../i18n";
import { HIDDEN, number, UNKNOWN, yuan } from "../../ui/format";
import { Field, Form, useDraft } from "../../ui/forms";
import { Facts, Panel } from "../../ui/layout";
import { Table } from "../../ui/Table";
import { thisMonth } from "./api";

interface Cost {
  least_fen: number;
  most_fen: number;
  /** People whose amount has no known upper bound. */
  endless: number;
}

interface Change {
  people: number;
  fen: number;
}

/** Null stands for what is hidden to protect a small group. */
interface Group {
  name: string;
  people: number | null;
  gain: Change | null;
  lose: Change | null;
}

interface Figures {
  hidden?: undefined;
  now: Cost;
  then: Cost;
  gain: Change;
  lose: Change;
  open: number;
  cliffs: { people: number } | null;
  by: Record<string, Group[]>;
}

/** The JSON of `TryPolicyResponse.result`. */
type Result = { month: string; people: number } & (Figures | { hidden: string[] });

const GROUPINGS: [by: string, title: string, column?: string][] = [
  ["street", t("街道", "Street")],
  ["age", t("年龄", "Age")],
  ["assist_class", t("救助类别", "Assistance"), "household.assist_class"],
  ["sex", t("性别", "Sex"), "resident.sex"],
];

function costOf({ least_fen, most_fen, endless }: Cost): string {
  if (endless > 0) return t(`至少 ${yuan(least_fen)}`, `at least ${yuan(least_fen)}`);
  return least_fen === most_fen ? yuan(least_fen) : `${yuan(least_fen)} – ${yuan(most_fen)}`;
}

function sentencesOf({ gain, lose, open, cliffs }: Figures): string[] {
  const [gainers, losers] = [number(gain.people), number(lose.people)];
  return [
    gain.people > 0
      ? t(`${gainers} 人多得，每月共多 ${yuan(gain.fen)}。`, `${gainers} people gain ${yuan(gain.fen)} a month in all.`)
      : t("没有人多得。", "Nobody gains."),
    lose.people > 0
      ? t(`${losers} 人少得，每月共少 ${yuan(lose.fen)}。`, `${losers} people lose ${yuan(lose.fen)} a month in all.`)
      : t("没有人少得。", "Nobody loses."),
    open > 0
      ? t(
          `${number(open)} 人缺少信息，无法判断，所以支出是一个范围。`,
          `Too much is missing to say for ${number(open)} people, so the cost is a range.`,
        )
      : "",
    cliffs?.people
      ? t(
          `${number(cliffs.people)} 人的收入每多 1 元，补贴就会少 10 元以上。`,
          `${number(cliffs.people)} people would lose over ten yuan by earning one more.`,
        )
      : "",
  ].filter(Boolean);
}

function Groups({ by }: { by: Figures["by"] }): ReactNode {
  const [chosen, choose] = useState("street");
  const columns = useRpc("Feeds/ListCodes", { columns: GROUPINGS.flatMap(([, , column]) => column ?? []) }).data?.columns;
  const [, title = "", column] = GROUPINGS.find(([name]) => name === chosen) ?? [];
  function nameOf({ name }: Group): string {
    const known = columns?.find((each) => each.column === column)?.codes.find(({ code }) => code === name);
    return known ? t(known.title_zh, known.title) : name || UNKNOWN;
  }
  const change = (of: Change | null): string =>
    !of ? HIDDEN : of.people === 0 ? "0" : t(`${number(of.people)} 人 ${yuan(of.fen)}`, `${number(of.people)}, ${yuan(of.fen)}`);
  return (
    <>
      <div className="actions" role="group" aria-label={t("分组", "Grouped by")}>
        {GROUPINGS.map(([name, label]) => (
          <button
            key={name}
            className={`btn btn-sm btn-${name === chosen ? "primary" : "secondary"}`}
            aria-pressed={name === chosen}
            onClick={() => choose(name)}
          >
            {label}
          </button>
        ))}
      </div>
      <Table
        label={title}
        rows={[...(by[chosen] ?? [])].sort((a, b) => a.name.localeCompare(b.name, "zh", { numeric: true }))}
        columns={[
          { title, cell: nameOf },
          { title: t("人数", "People"), numeric: true, cell: (group) => (group.people === null ? HIDDEN : number(group.people)) },
          { title: t("多得", "Gain"), numeric: true, cell: (group) => change(group.gain) },
          { title: t("少得", "Lose"), numeric: true, cell: (group) => change(group.lose) },
        ]}
      />
      <p className="form-text m-0">
        {t(
          "不足十人的分组，以及能推算出它的分组，不予显示。按户发放的政策，每户计一人。",
          "Groups under ten are hidden, and so is one that would reveal them. A household counts once.",
        )}
      </p>
    </>
  );
}

function Outcome({ result }: { result: Result }): ReactNode {
  if (result.hidden) {
    return (
      <p role="status" className="alert alert-info m-0">
        {t(
          "多得或少得的不足十人。为保护个人信息，结果不予显示。",
          "Fewer than ten people gain or lose, so the result is hidden.",
        )}
      </p>
    );
  }
  return (
    <>
      <div className="subsidies-figures">
        <Facts
          facts={[
            [t("现行每月支出", "A month now"), costOf(result.now)],
            [t("按此文本每月支出", "A month by this text"), costOf(result.then)],
          ]}
        />
      </div>
      <p role="status" className="m-0">
        {t(
          `按 ${result.month} 对 ${number(result.people)} 人测算，假定符合条件的人都领取：`,
          `For ${number(result.people)} people in ${result.month}, if all who are entitled receive it: `,
        )}
        {sentencesOf(result).join(t("", " "))}
      </p>
      <Groups by={result.by} />
    </>
  );
}

export function Trial({ text }: { text: string }): ReactNode {
  const draft = useDraft("trial", { month: thisMonth() });
  const [share, setShare] = useState<number>();
  const [tried, setTried] = useState<{ text: string; result: Result }>();
  async function run({ month }: typeof draft.values): Promise<void> {
    setTried(undefined);
    try {
      for await (const { people, of, result } of rpcStream("Subsidies/TryPolicy", { text, month })) {
        setShare(people / of);
        if (result) setTried({ text, result: JSON.parse(result) as Result });
      }
    } finally {
      setShare(undefined);
    }
  }
  return (
    <Panel title={t("测算影响", "Try it on the district")}>
      <div className="stack">
        <Form draft={draft} keep inline variant="secondary" submit={t("开始测算", "Try this text")} onSubmit={run}>
          <Field name="month" type="month" label={t("测算月份", "Month")} required />
        </Form>
        {share !== undefined && (
          <ProgressBar>
            <ProgressBar now={share * 100} aria-label={t("测算进度", "Progress")} />
          </ProgressBar>
        )}
        {!tried && (
          <p className="form-text m-0">
            {t(
              "用全区居民的数据与现行文本比较：要花多少钱，谁多得，谁少得。",
              "Compares it with the text in force: the cost, and who gains or loses.",
            )}
          </p>
        )}
        {tried && tried.text !== text && (
          <p className="alert alert-warning m-0 py-2">
            {t("文本已修改，以下是修改前的结果。", "The text has changed since this result.")}
          </p>
        )}
        {tried && <Outcome result={tried.result} />}
      </div>
    </Panel>
  );
}
