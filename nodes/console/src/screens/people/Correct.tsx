/** Correcting a resident's record, and the numbers of their contacts. */

import { useState, type ReactNode } from "react";
import { rpc, type Api } from "../../api/client";
import { askFirst } from "../../api/protection";
import { useRpc } from "../../api/queries";
import { can } from "../../api/session";
import { t } from "../../i18n";
import { ActionButton } from "../../ui/actions";
import { HIDDEN, UNKNOWN } from "../../ui/format";
import { Field, Form, useDraft } from "../../ui/forms";
import { Panel } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { callees } from "./CallList";
import { titleOf } from "./codes";
import { joined } from "./describe";
import type { Portrait } from "./Part";

const INPUT_TYPES: Record<string, string> = { integer: "number", number: "number", date: "date", month: "month" };
const TRUTHS = [
  ["true", t("是", "yes")],
  ["false", t("否", "no")],
] as const;

function optionsOf({ type, choices }: Api["RecordField"]): (readonly [string, string])[] | undefined {
  const coded = choices.filter((choice) => choice.code !== "").map((choice) => [choice.code, titleOf(choice)] as const);
  const known = type === "boolean" ? TRUTHS : coded;
  return known.length ? [["", UNKNOWN], ...known] : undefined;
}

function valueText(field: Api["RecordField"], value: string): string {
  return optionsOf(field)?.find(([code]) => code === value)?.[1] ?? (value || UNKNOWN);
}

function RecordForm({ record }: { record: Api["ResidentRecord"] }): ReactNode {
  const { resident_key } = record;
  const fields = record.fields.filter((each) => !each.above_class);
  const hidden = record.fields
    .filter((each) => each.above_class)
    .map(titleOf)
    .join(t("、", ", "));
  const draft = useDraft<Record<string, string>>(
    `correct.${resident_key}`,
    Object.fromEntries(fields.map((each) => [each.field, each.value])),
  );
  const [done, setDone] = useState<{ id: number; text: string }>();
  const typed = (each: Api["RecordField"]): string => draft.values[each.field]?.trim() ?? "";
  const changed = fields.filter((each) => typed(each) !== each.value.trim());
  const changes = joined(
    ...changed.map((each) => `${titleOf(each)}: ${valueText(each, each.value)} → ${valueText(each, typed(each))}`),
  );
  async function correct(): Promise<void> {
    if (changed.length === 0) throw new Error(t("没有改动任何一项。", "Nothing was changed."));
    const values = Object.fromEntries(changed.map((each) => [each.field, typed(each)]));
    const { correction_id } = await rpc("People/Correct", { resident_key, values, reason: draft.values.reason });
    setDone({ id: correction_id, text: changes });
  }
  async function undo(): Promise<void> {
    await askFirst("People/UndoCorrection", { correction_id: done?.id });
    setDone(undefined);
  }
  return (
    <>
      {done && (
        <div role="status" className="alert alert-success heading py-2">
          <span>
            {t("已更正。", "Corrected. ")}
            {done.text}
          </span>
          {done.id > 0 && (
            <ActionButton size="sm" variant="secondary" run={undo} done={t("更正已撤销", "The correction is undone")}>
              {t("撤销", "Undo")}
            </ActionButton>
          )}
        </div>
      )}
      <Form draft={draft} submit={t("保存更正", "Save the correction")} onSubmit={correct}>
        <div className="people-fields">
          {fields.map((each) => (
            <Field
              key={each.field}
              name={each.field}
              label={titleOf(each)}
              options={optionsOf(each)}
              type={INPUT_TYPES[each.type]}
              step={each.type === "number" ? "any" : undefined}
              className={each.field === "address.text" ? "people-long" : ""}
            />
          ))}
        </div>
        {hidden && (
          <p className="form-text m-0">
            {t(`按您的权限${HIDDEN}，也不能修改：${hidden}`, `Your role can neither see nor change: ${hidden}`)}
          </p>
        )}
        {changes && (
          <p className="alert alert-info py-2">
            {t("将更正：", "To be corrected: ")}
            {changes}
          </p>
        )}
        <Field name="reason" label={t("更正原因", "Reason for the correction")} required maxLength={200} />
      </Form>
    </>
  );
}

function IdentityForm({ portrait, residentKey }: { portrait: Portrait; residentKey: string }): ReactNode {
  const draft = useDraft(`identity.${residentKey}`, { key: residentKey, phones: "", name: "" });
  const [warnings, setWarnings] = useState<string[]>([]);
  const people = callees(portrait).map(
    (each) => [each.key, joined(each.relation, each.name || each.telephone || each.key)] as const,
  );
  async function set({ key, phones, name }: typeof draft.values): Promise<void> {
    const numbers = phones
      .split(/[,，、;；]/)
      .map((each) => each.trim())
      .filter(Boolean);
    if (numbers.length === 0 && !name.trim()) throw new Error(t("没有改动任何一项。", "Nothing was changed."));
    setWarnings((await rpc("People/SetIdentity", { key, phones: numbers, name: name.trim() || undefined })).warnings);
  }
  return (
    <Form
      draft={draft}
      submit={t("保存联系方式", "Save the numbers")}
      done={t("联系方式已保存", "The numbers are saved")}
      onSubmit={set}
    >
      <div className="people-fields">
        <Field name="key" label={t("谁的电话", "Whose")} options={people} />
        <Field
          name="phones"
          className="people-long"
          label={t("新号码", "New numbers")}
          help={t("多个号码用逗号隔开，将替换原有的全部号码。", "Separate several by commas. They replace all stored ones.")}
        />
        {can("person_rights") && (
          <Field name="name" label={t("更正后的姓名", "Corrected name")} help={t("留空则不变。", "Empty keeps it.")} />
        )}
      </div>
      {warnings.map((warning) => (
        <p key={warning} role="status" className="alert alert-warning">
          {warning}
        </p>
      ))}
    </Form>
  );
}

export function Correct({ portrait, residentKey }: { portrait: Portrait; residentKey: string }): ReactNode {
  const record = useRpc("People/GetRecord", { resident_key: residentKey });
  return (
    <>
      <Panel title={t("登记信息", "The record")}>
        <Loaded query={record}>{(data) => <RecordForm record={data} />}</Loaded>
      </Panel>
      <Panel title={t("联系方式", "Telephone numbers")}>
        <IdentityForm portrait={portrait} residentKey={residentKey} />
      </Panel>
    </>
  );
}
