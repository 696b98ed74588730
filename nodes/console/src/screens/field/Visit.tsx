/** Recording a visit. */

import type { ReactNode } from "react";
import { Link, useLocation, useSearchParams } from "wouter";
import { nowUs } from "../../api/live";
import { can } from "../../api/session";
import { t } from "../../i18n";
import { useStore } from "../../store";
import { ActionButton } from "../../ui/actions";
import { Field, Form, useDraft } from "../../ui/forms";
import { Panel } from "../../ui/layout";
import { fromInput, toInput } from "../admin/time";
import { titleOf } from "../people/codes";
import { personPath } from "../people/describe";
import { Questions } from "../tasks/Questions";
import { taskPath } from "../tasks/words";
import { Choice } from "./Choice";
import { headline, useResident } from "./day";
import { discard, enqueue, outbox, type Entry } from "./outbox";
import { assessPath, checkNote, FINDINGS } from "./words";

const OWN_WORDS = "own";
const FINDING_BYTES_MAX = 500;

export const SAVED = t("已存入发件箱", "Saved to the outbox");

/** The refused entry that the address asks to correct. */
export function useCorrected(): Entry | undefined {
  const [search] = useSearchParams();
  return useStore(outbox).find(({ id, refusal }) => id === search.get("correct") && refusal !== undefined);
}

export function Who({ resident, children }: { resident: ReturnType<typeof useResident>; children: ReactNode }): ReactNode {
  return (
    <Panel
      title={headline(resident)}
      actions={can("see_people") && <Link to={personPath(resident.key)}>{t("居民画像", "Portrait")}</Link>}
    >
      <p className="text-body-secondary">{resident.address}</p>
      {resident.isUnknown && (
        <p className="alert alert-warning">{t("您的辖区内没有找到这位居民。", "This resident was not found in your regions.")}</p>
      )}
      {children}
    </Panel>
  );
}

export function When(): ReactNode {
  return (
    <Field
      name="when"
      type="datetime-local"
      max={toInput(nowUs() + 60e6)}
      label={t("时间", "Time")}
      help={t("留空即现在；补记时填写。", "Empty means now.")}
    />
  );
}

export function Visit({ resident: key }: { resident: string }): ReactNode {
  const resident = useResident(key);
  const [, navigate] = useLocation();
  const corrected = useCorrected();
  const { finding: said = "", happened_us: saidUs, tier = resident.tier, note = "" } = corrected?.kind === "visit" ? corrected.input : {};
  const isOwn = said !== "" && !(said in FINDINGS);
  const initial = { note, finding: isOwn ? OWN_WORDS : said, words: isOwn ? said : "", when: saidUs ? toInput(saidUs) : "" };
  const draft = useDraft(`visit.${key}.${corrected?.id ?? ""}`, initial);
  function record({ finding: chosen, words, when, note: needed }: typeof initial): void {
    const finding = chosen === OWN_WORDS ? words.trim() : chosen;
    // Offline, the node's refusal would come hours later.
    if (!finding || new Blob([finding]).size > FINDING_BYTES_MAX) {
      throw new Error(t("请写下情况，最多约 160 个汉字。", `Say what you found, in at most ${FINDING_BYTES_MAX} bytes.`));
    }
    const help = chosen === "needs_help" && { note: checkNote(needed) };
    enqueue(resident.name, { kind: "visit", input: { resident_key: key, finding, tier, happened_us: fromInput(when), ...help } });
    if (corrected) discard(corrected.id);
  }
  function save(values: typeof initial): void {
    record(values);
    navigate(corrected ? "/field/outbox" : "/tasks", { replace: true });
  }
  function saveAndAssess(): void {
    record(draft.values);
    draft.reset();
    navigate(assessPath(key), { replace: true });
  }
  const assess = draft.values.finding ? (
    <ActionButton variant="secondary" run={saveAndAssess} done={SAVED}>
      {t("保存并做评估", "Save, then assess")}
    </ActionButton>
  ) : (
    <Link to={assessPath(key)} className="btn btn-secondary">
      {t("做评估", "Assess")}
    </Link>
  );
  return (
    <Who resident={resident}>
      <div className="stack mb-3">
        {resident.tasks.map((task) => <Link key={task.task_id} to={taskPath(task.task_id)}>{t("任务：", "Task: ")}{titleOf(task)}</Link>)}
        {!resident.isUnknown && <Questions resident={key} />}
      </div>
      <Form draft={draft} submit={t("保存走访", "Save the visit")} done={SAVED} onSubmit={save} actions={assess}>
        <Choice
          label={t("走访情况", "What you found")}
          required
          wide
          options={[...Object.entries(FINDINGS), [OWN_WORDS, t("其他情况", "Something else")]]}
          value={draft.values.finding}
          onChange={(finding) => draft.set("finding", finding)}
        />
        {draft.values.finding === OWN_WORDS && (
          <Field name="words" label={t("具体情况", "In your own words")} rows={3} required />
        )}
        {draft.values.finding === "needs_help" && (
          <Field
            name="note"
            label={t("需要什么帮助", "What is needed")}
            rows={3}
            help={t(
              "会生成一项任务，有人答复后才办结。这条记录不会呼叫任何人，情况紧急请直接打电话。",
              "This opens a task that stays until somebody answers it. It calls nobody: in an emergency, telephone.",
            )}
          />
        )}
        <When />
      </Form>
    </Who>
  );
}
