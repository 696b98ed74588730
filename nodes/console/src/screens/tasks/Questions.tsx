/** The few questions that would change a resident's fall risk most. */

import { useState, type ReactNode } from "react";
import { rpc, type Api } from "../../api/client";
import { useRpc } from "../../api/queries";
import { actor } from "../../api/session";
import { t } from "../../i18n";
import { number } from "../../ui/format";
import { Field, Form, useDraft } from "../../ui/forms";
import { Tag } from "../../ui/layout";
import { Problem } from "../../ui/Loaded";
import { Choice } from "../field/Choice";
import { bandLabel, bandTone } from "../models/words";

const BUTTONS_MAX = 4;
const NO_YES = [t("否", "No"), t("是", "Yes")];

/** Unless it `isOpen`, it is an offer that stays away without a network. */
export function Questions({ resident: resident_key, isOpen }: { resident: string; isOpen?: boolean }): ReactNode {
  const query = useRpc("Tasks/GetQuestions", { resident_key });
  const draft = useDraft<Record<string, string>>(`questions.${resident_key}`, {});
  const [result, setResult] = useState<Api["RiskQuestions"]>();
  const questions = query.data?.questions ?? [];
  async function answer(values: Record<string, string>): Promise<void> {
    const given = questions.filter(({ id }) => values[id]).map(({ id }) => [id, Number(values[id])] as const);
    if (given.length === 0) throw new Error(t("请至少回答一个问题。", "Answer at least one question."));
    setResult(await rpc("Tasks/Answer", { resident_key, answers: Object.fromEntries(given), actor: actor() }));
  }
  function field({ id, text, text_zh, max }: Api["RiskQuestion"]): ReactNode {
    const label = t(text_zh, text);
    if (max >= BUTTONS_MAX) return <Field key={id} name={id} label={label} type="number" inputMode="numeric" min={0} max={max} />;
    const options = Array.from({ length: max + 1 }, (_, at) => [String(at), (max === 1 && NO_YES[at]) || String(at)] as const);
    return <Choice key={id} label={label} options={options} value={draft.values[id] ?? ""} onChange={(value) => draft.set(id, value)} />;
  }
  return (
    <>
      {isOpen && query.error && <Problem error={query.error} retry={query.refetch} />}
      {result && (
        <p role="status" className="panel m-0">
          <strong>{t("现在的跌倒风险：", "The fall risk is now: ")}</strong>
          <Tag tone={bandTone(result.band)}>{bandLabel(result.band || "unknown")}</Tag> {result.score !== undefined && number(result.score)}
        </p>
      )}
      {questions.length > 0 && (
        <details className="panel" open={isOpen && (!result || result.band === "unknown")}>
          <summary className="fw-semibold">{t(`问 ${questions.length} 个问题，更新跌倒风险`, `Questions that update the fall risk: ${questions.length}`)}</summary>
          <p className="form-text">{t("答不上来的请留空。", "Leave out what they cannot answer.")}</p>
          <Form draft={draft} submit={t("提交回答", "Send the answers")} onSubmit={answer}>{questions.map(field)}</Form>
        </details>
      )}
    </>
  );
}
