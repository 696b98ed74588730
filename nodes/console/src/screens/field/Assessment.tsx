/** Recording an assessment. The node has the questions, and scores the answers. */

import type { ReactNode } from "react";
import { Link, useLocation, useSearchParams } from "wouter";
import { rpc, type Api } from "../../api/client";
import { t } from "../../i18n";
import { Field, Form, useDraft } from "../../ui/forms";
import { Loaded } from "../../ui/Loaded";
import { fromInput, toInput } from "../admin/time";
import { Choice } from "./Choice";
import { useResident } from "./day";
import { useKept } from "./kept";
import { discard, enqueue } from "./outbox";
import { SAVED, useCorrected, When, Who } from "./Visit";
import { assessPath } from "./words";

type Scale = Api["CareScale"];

/** The node takes it for a question that has no answer. */
const NOT_KNOWN = "?";
const YES_NO = [
  ["yes", t("是", "Yes")],
  ["no", t("否", "No")],
] as const;

export const useScales = () =>
  useKept("scales", async () => (await rpc("FieldWork/ListScales", {})).scales, { refetchInterval: 3_600_000 });

export const titleOf = ({ title, title_zh }: { title: string; title_zh: string }): string => t(title_zh, title);

function Questions({ scale, resident }: { scale: Scale; resident: ReturnType<typeof useResident> }): ReactNode {
  const [, navigate] = useLocation();
  const corrected = useCorrected();
  const { answers: given = {}, happened_us: givenUs } = corrected?.kind === "assessment" ? corrected.input : {};
  const field = (id: string): string => `answer.${id}`;
  const initial = {
    when: givenUs ? toInput(givenUs) : "",
    ...Object.fromEntries(Object.entries(given).map(([id, it]) => [field(id), it])),
  };
  const draft = useDraft<Record<string, string>>(`assessment.${resident.key}.${scale.id}.${corrected?.id ?? ""}`, initial);
  const questions = scale.groups.flatMap((group) => group.questions);
  const answerTo = (id: string): string => draft.values[field(id)] ?? "";
  const answered = questions.filter(({ id }) => ![NOT_KNOWN, ""].includes(answerTo(id)));
  const open = questions.length - answered.length;
  function save(): void {
    const answers = Object.fromEntries(answered.map(({ id }) => [id, answerTo(id)]));
    const happened_us = fromInput(draft.values.when ?? "");
    enqueue(resident.name, { kind: "assessment", input: { resident_key: resident.key, scale: scale.id, answers, happened_us } });
    if (corrected) discard(corrected.id);
    navigate("/field/outbox", { replace: true });
  }
  function ask(question: Api["ScaleQuestion"]): ReactNode {
    const { id, kind, values } = question;
    const [label, help] = [titleOf(question), t(question.hint_zh, question.hint)];
    if (kind === "seconds") {
      return (
        <Field
          key={id}
          name={field(id)}
          label={label + t("（秒）", " (s)")}
          help={help}
          type="number"
          step="any"
          min={values[0]}
          max={values[1]}
        />
      );
    }
    const options =
      kind === "yes_no" ? YES_NO : values.map((points) => [String(points), t(`${points}分`, String(points))] as const);
    const onChange = (answer: string): void => draft.set(field(id), answer);
    return (
      <Choice
        key={id}
        {...{ label, help, onChange }}
        options={[...options, [NOT_KNOWN, t("不详", "Unknown")]]}
        value={answerTo(id)}
      />
    );
  }
  return (
    <Form draft={draft} submit={t("保存评估", "Save the assessment")} done={SAVED} onSubmit={save}>
      <h3 className="m-0">{titleOf(scale)}</h3>
      <p className="form-text m-0">{t(scale.note_zh, scale.note)}</p>
      {scale.groups.map((group, at) => (
        <div key={at} className="stack">
          {titleOf(group) && (
            <h4 className="field-work-group">
              {titleOf(group)} <span className="form-text d-block m-0">{t(group.hint_zh, group.hint)}</span>
            </h4>
          )}
          {group.questions.map(ask)}
        </div>
      ))}
      <When />
      {open > 0 && (
        <Field
          name="incomplete"
          type="checkbox"
          required
          label={t(`还有 ${open} 题没有答案，仍然保存`, `Save it with questions unanswered (${open})`)}
          help={t("若因此定不了等级，评估会被退回发件箱。", "If that leaves the result open, it comes back to the outbox.")}
        />
      )}
    </Form>
  );
}

export function Assessment({ resident: key }: { resident: string }): ReactNode {
  const [resident, query] = [useResident(key), useScales()];
  const [search] = useSearchParams();
  function content(scales: Scale[]): ReactNode {
    const scale = scales.find(({ id }) => id === search.get("scale"));
    return scale ? (
      <Questions scale={scale} resident={resident} />
    ) : (
      <ul className="field-work-list" aria-label={t("量表", "Scales")}>
        {scales.map((each) => (
          <li key={each.id}>
            <Link to={`${assessPath(key)}?scale=${each.id}`} className="field-work-row">
              <strong>{titleOf(each)}</strong>
              <span className="form-text m-0">{t(each.whom_zh, each.whom)}</span>
            </Link>
          </li>
        ))}
      </ul>
    );
  }
  // Questions do not go out of date, so a kept copy needs no warning.
  return <Who resident={resident}>{query.data ? content(query.data) : <Loaded query={query}>{content}</Loaded>}</Who>;
}
