/** The import that is being prepared. It lives outside the components, so it goes on while another screen is open. */

import { rpcStream, type Api, type Input } from "../../api/client";
import { fromBase64, toBase64 } from "../../api/files";
import { refresh } from "../../api/queries";
import { t } from "../../i18n";
import { Store } from "../../store";

const PART_BYTES = 1 << 20;
const REMARKS = 100;

export interface Outcome {
  receipt: Api["ImportReceipt"];
  remarks: Api["ImportRemark"][];
  /** The workbook of rejected rows. */
  rejected?: Blob;
}

export interface Job {
  files: File[];
  /** By subject, which begins with the file's name. */
  answers: Record<string, string>;
  options: { day: string; snapshot: string; department: string; confirm: string };
  plans: Api["ImportPlan"][];
  /** All that were asked so far, so that an answer can be changed. */
  questions: Api["ImportQuestion"][];
  running?: { isCheck: boolean; stage: string; share: number };
  /** Of the present files, answers and options. */
  outcome?: Outcome;
  error?: unknown;
}

const FRESH: Job = {
  files: [],
  answers: {},
  options: { day: "", snapshot: "", department: "", confirm: "" },
  plans: [],
  questions: [],
};

export const job = new Store(FRESH);

const update = (changes: Partial<Job>): void => job.set({ ...job.get(), ...changes });

export const startOver = (): void => job.set(FRESH);

/** What was checked before no longer counts. */
export function change(changes: Partial<Job>): void {
  const { options } = job.get();
  update({ outcome: undefined, error: undefined, options: { ...options, confirm: "" }, ...changes });
}

/** Drops the answers and questions whose subjects fit. */
function without(isDropped: (subject: string) => boolean): Pick<Job, "answers" | "questions"> {
  const { answers, questions } = job.get();
  return {
    answers: Object.fromEntries(Object.entries(answers).filter(([subject]) => !isDropped(subject))),
    questions: questions.filter(({ subject }) => !isDropped(subject)),
  };
}

export function answer(subject: string, choice: string): void {
  // Another kind of list has other columns and questions.
  const sheet = subject.endsWith(":kind") ? subject.slice(0, -"kind".length) : undefined;
  const kept = without((other) => sheet !== undefined && other !== subject && other.startsWith(sheet));
  change({ ...kept, answers: { ...kept.answers, [subject]: choice } });
}

/** Whether a sheet, or a subject of a question, belongs to a file. */
export const isOf = (file: File, source: string): boolean =>
  [" [", ":"].some((next) => `${source}:`.startsWith(file.name + next));

export function setFiles(files: File[]): void {
  const gone = job.get().files.filter((file) => !files.includes(file));
  const isGone = (source: string): boolean => gone.some((file) => isOf(file, source));
  if (files.length === 0) return startOver();
  change({ files, plans: job.get().plans.filter(({ source }) => !isGone(source)), ...without(isGone) });
}

async function messagesOf({ files, answers, options }: Job, check: boolean, report: (share: number) => void) {
  const messages: Input<"Imports/Import">[] = [];
  for (const [place, file] of files.entries()) {
    for (let from = 0; from === 0 || from < file.size; from += PART_BYTES) {
      const data = await toBase64(file.slice(from, from + PART_BYTES)).catch(() => {
        throw new Error(
          t(
            `读不到“${file.name}”。如果改动过它，请重新选择。`,
            `“${file.name}” cannot be read. If it has changed, choose it again.`,
          ),
        );
      });
      messages.push(from === 0 ? { file: file.name, data } : { data });
    }
    report((place + 1) / files.length);
  }
  const [first, ...rest] = messages;
  const chosen = {
    check,
    day: options.day,
    department: options.department.trim(),
    snapshot: options.snapshot ? options.snapshot === "complete" : undefined,
    confirm: options.confirm !== "",
    answers: Object.entries(answers).flatMap(([subject, choice]) => (choice ? `${subject}=${choice}` : [])),
    remarks: REMARKS,
  };
  return [{ ...first, options: chosen }, ...rest];
}

/** Earlier questions stay if they have an answer. */
function ask(asked: Api["ImportQuestion"][]): void {
  const earlier = job
    .get()
    .questions.filter(({ subject }) => job.get().answers[subject] && !asked.some((it) => it.subject === subject));
  update({ questions: [...earlier, ...asked] });
}

const askBeforeLeaving = (event: Event): void => event.preventDefault();

/** Sends the files. A check writes nothing. */
export async function send(isCheck: boolean): Promise<void> {
  if (job.get().running) return;
  const report = (stage: string, share: number): void => update({ running: { isCheck, stage, share } });
  update({ error: undefined, outcome: undefined });
  report("reading", 0);
  addEventListener("beforeunload", askBeforeLeaving);
  try {
    const messages = await messagesOf(job.get(), isCheck, (share) => report("reading", share));
    const [remarks, workbook]: [Outcome["remarks"], BlobPart[]] = [[], []];
    for await (const message of rpcStream("Imports/Import", messages)) {
      const { plans, stage, receipt, rejected_workbook } = message;
      if (plans.length > 0) update({ plans });
      if (plans.length > 0 || receipt) ask(receipt?.new_words ?? plans.flatMap((plan) => plan.questions));
      if (stage) report(stage, message.done / (message.total || 1));
      if (rejected_workbook) workbook.push(fromBase64(rejected_workbook));
      remarks.push(...message.remarks);
      if (receipt) update({ outcome: { receipt, remarks, rejected: workbook.length > 0 ? new Blob(workbook) : undefined } });
    }
  } catch (failure) {
    update({ error: failure });
  }
  removeEventListener("beforeunload", askBeforeLeaving);
  update({ running: undefined });
  if (!isCheck) void refresh();
}
