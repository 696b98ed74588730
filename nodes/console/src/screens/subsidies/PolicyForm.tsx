/** A form for the amounts and dates in a policy's text. It replaces those values, and leaves all else as it is. */

import type { ReactNode } from "react";
import { t } from "../../i18n";
import { FormButton } from "../../ui/FormButton";
import { Field } from "../../ui/forms";
import { fenOf } from "./api";

type Kind = "from" | "known_from" | "document" | "amount" | "gives";
type Values = Record<string, string>;

/** A value in the text, which begins at `at`. */
interface Slot {
  kind: Kind;
  at: number;
  value: string;
  label: string;
  /** The position of its version. A case belongs to the version that holds in its month. */
  version: number;
}

const YUAN = t("（元）", ", in yuan");

/** Each pattern's last group is the value. */
const PATTERNS: [Kind, RegExp, (found: string[]) => string][] = [
  ["from", /^from\s*=\s*([\d-]{10})/dgm, () => t("起始日期", "In force from")],
  ["known_from", /^known_from\s*=\s*([\d-]{10})/dgm, () => t("本局得知日期", "Known to the bureau since")],
  ["document", /\bdocument\s*=\s*"([^"\\]*)"/dg, () => t("文号", "Document")],
  ["amount", /\[([^[\]\n]+),\s*"([\d.]+)元[^"]*"\]/dg, ([, keys = ""]) => t("档次 ", "Bracket ") + keys.replaceAll('"', "").replace(/,\s*/, "–") + YUAN],
  ["amount", /\bgive\s*=\s*"([\d.]+)元[^"\s]*"/dg, () => t("金额", "Amount") + YUAN],
  ["amount", /^"([^"]+)"\s*=\s*"([\d.]+)元[^"\s]*"/dgm, ([, name]) => name + YUAN],
];

function slotsOf(text: string): Slot[] {
  const blocks = [...text.matchAll(/^\[\[(version|case)\]\][^]*?(?=^\[\[(?:version|case)\]\]|$(?![^]))/gm)];
  const slot = (block: RegExpExecArray, found: RegExpExecArray) => ({ at: block.index + (found.indices?.at(-1)?.[0] ?? 0), value: found.at(-1) ?? "" });
  const own = blocks.filter((it) => it[1] === "version").flatMap((block, version) =>
    PATTERNS.flatMap(([kind, pattern, label]) => [...block[0].matchAll(pattern)].map((found) => ({ kind, version, label: label(found), ...slot(block, found) }))),
  );
  const cases = blocks.flatMap((block): Slot[] => {
    const found = /^gives\s*=\s*"([\d.]+)元"/dm.exec(block[0]);
    const [month = "", given = ""] = [/^on\s*=\s*"(.*?)"/m, /^given\s*=\s*\{(.*)\}/m].map((it) => it.exec(block[0])?.[1]);
    const version = own.findLast((it) => it.kind === "from" && it.value.slice(0, 7) <= month)?.version ?? 0;
    const facts = given.replace(/"| =/g, "").replaceAll("true", t("是", "yes")).replaceAll("false", t("否", "no"));
    return found ? [{ kind: "gives", version, label: `${month} ${facts}`, ...slot(block, found) }] : [];
  });
  return [...own, ...cases];
}

/** A case that was left alone follows the amount that it was equal to. */
function rewritten(text: string, slots: Slot[], values: Values): string {
  function written(slot: Slot): string {
    const typed = values[slot.at] ?? slot.value;
    if (typed !== slot.value) return ["amount", "gives"].includes(slot.kind) ? String(fenOf(typed) / 100) : JSON.stringify(typed).slice(1, -1);
    const source = slot.kind === "gives" && slots.find((it) => it.kind === "amount" && it.version === slot.version && it.value === typed);
    return source ? written(source) : typed;
  }
  return slots.toSorted((a, b) => b.at - a.at).reduce((sofar, it) => sofar.slice(0, it.at) + written(it) + sofar.slice(it.at + it.value.length), text);
}

export function PolicyForm({ text, onChange }: { text: string; onChange: (text: string) => void }): ReactNode {
  const slots = slotsOf(text);
  const versions = slots.filter(({ kind }) => kind === "from");
  const field = ({ at, label, kind }: Slot): ReactNode => <Field key={at} name={String(at)} label={label} type={kind.endsWith("from") ? "date" : "text"} required />;
  return (
    versions.length > 0 && (
      <FormButton
        variant="primary"
        title={t("填写金额和日期", "Fill in amounts and dates")}
        name={`policy-form.${slots.map(({ at }) => at).join()}`}
        initial={Object.fromEntries(slots.map(({ at, value }) => [at, value]))}
        onSubmit={(values) => onChange(rewritten(text, slots, values))}
      >
        {versions.map(({ version }) => (
          <fieldset key={version} className="form form-inline">
            <legend className="fs-6 fw-semibold m-0">{t(`第 ${version + 1} 版标准`, `Version ${version + 1}`)}</legend>
            {slots.filter((it) => it.version === version && it.kind !== "gives").map(field)}
          </fieldset>
        ))}
        <details>
          <summary>{t("样例的应得金额（元）", "What the test cases get, in yuan")}</summary>
          <p className="form-text">{t("与某一档相同的会跟着改；几项相加的请自行算出。", "One that equals an amount follows it. Work out the sums yourself.")}</p>
          <div className="form">{slots.filter(({ kind }) => kind === "gives").map(field)}</div>
        </details>
      </FormButton>
    )
  );
}
