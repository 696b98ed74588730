/** Whom to call about a case, and the log of calls. */

import { type ReactNode } from "react";
import { rpc, type Api } from "../../api/client";
import { actor, can, staffName } from "../../api/session";
import { t } from "../../i18n";
import { ActionButton } from "../../ui/actions";
import { HIDDEN, timeWithSeconds } from "../../ui/format";
import { Field, Form, useDraft } from "../../ui/forms";
import { Panel, Tag } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { Table } from "../../ui/Table";
import { CallList, RevealButton, useReveal, type Callee } from "../people/CallList";
import type { Case } from "./facts";
import { calleeName, useCallees } from "./names";
import { CALL_RESULTS, callResultLabel } from "./phrases";
import { useId } from "../../ui/id";

const LOGGED = t("通话已记录", "The call is logged");
const EMERGENCY = [
  t("急救 120", "Ambulance 120"),
  t("消防 119", "Fire brigade 119"),
  t("物业", "Property office"),
  t("燃气公司", "Gas company"),
];

function logCall(alert: Case, call: { whom: string; result: string; note?: string }, id: string): Promise<Case> {
  return rpc("Alerts/LogCall", { ...call, alert_id: alert.alert_id, actor: actor(), action_id: id });
}

function CallForm({ alert, people }: { alert: Case; people: Callee[] }): ReactNode {
  const draft = useDraft(`call.${alert.alert_id}`, { whom: "", result: "reached", note: "" });
  const list = useId();
  return (
    <Form
      inline
      variant="secondary"
      draft={draft}
      submit={t("记录通话", "Log the call")}
      done={LOGGED}
      onSubmit={(call, id) => logCall(alert, call, id)}
    >
      <Field name="whom" label={t("打给谁", "Whom")} required maxLength={40} list={list} />
      <datalist id={list}>
        {[...new Set([...people.map((each) => each.relation), ...EMERGENCY])].map((whom) => (
          <option key={whom} value={whom} />
        ))}
      </datalist>
      <Field name="result" label={t("通话结果", "Result")} options={Object.entries(CALL_RESULTS)} />
      <Field name="note" label={t("通话内容", "What was said")} maxLength={500} />
    </Form>
  );
}

function CallLog({ alert, people }: { alert: Case; people: Callee[] }): ReactNode {
  const isHidden = alert.hidden.includes("calls.result");
  const result = (call: Api["CaseCall"]): ReactNode =>
    isHidden ? (
      HIDDEN
    ) : (
      <>
        <Tag tone={call.result === "reached" ? "success" : "warning"}>{callResultLabel(call.result)}</Tag> {call.note}
      </>
    );
  return (
    <Table
      label={t("通话记录", "Log of calls")}
      rows={alert.calls}
      empty={<p className="text-body-secondary m-0">{t("还没有通话记录。", "No call is logged yet.")}</p>}
      columns={[
        { title: t("通话时间", "Called at"), cell: (call) => timeWithSeconds(call.at_us) },
        { title: t("对象", "Whom"), cell: (call) => (isHidden ? HIDDEN : calleeName(alert, people, call.whom)) },
        { title: t("结果", "Result"), cell: result },
        { title: t("记录人", "By"), cell: (call) => staffName(call.actor) },
      ]}
    />
  );
}

export function Calls({ alert }: { alert: Case }): ReactNode {
  const { resident, portrait, people } = useCallees(alert);
  const identities = useReveal();
  const inHome = [...new Set([resident, ...alert.occupants.map((each) => each.resident_key)])];
  const mayLog = can("work_on_cases");
  const quickLog = ({ key }: Callee): ReactNode =>
    ["reached", "no_answer"].map((result) => (
      <ActionButton
        key={result}
        size="sm"
        variant="secondary"
        done={LOGGED}
        run={(id) => logCall(alert, { whom: key, result }, id)}
      >
        {callResultLabel(result)}
      </ActionButton>
    ));
  return (
    <Panel
      title={t("联系人与通话", "Whom to call")}
      actions={resident && <RevealButton identities={identities} keys={inHome} />}
    >
      <div className="stack">
        {resident && <Loaded query={portrait}>{() => null}</Loaded>}
        {people.length > 0 && !portrait.isLoading && (
          <CallList people={people} identities={identities} actions={mayLog ? quickLog : undefined} />
        )}
        {!resident && can("see_people") && (
          <p className="text-body-secondary m-0">
            {t("登记信息中没有这里的居民，请联系网格员核实。", "The registers know nobody here. Ask the grid worker.")}
          </p>
        )}
        <CallLog alert={alert} people={people} />
        {mayLog && <CallForm alert={alert} people={people} />}
      </div>
    </Panel>
  );
}
