/** Places whose cases notify nobody for a time, because of maintenance or a test. */

import type { ReactNode } from "react";
import { useSearchParams } from "wouter";
import { rpc, type Api } from "../../api/client";
import { useRpc } from "../../api/queries";
import { actor, can, session, staffName } from "../../api/session";
import { labels, t } from "../../i18n";
import { ActionButton } from "../../ui/actions";
import { dateTime, duration, number } from "../../ui/format";
import { Field, Form, useDraft } from "../../ui/forms";
import { Empty, Panel } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { Table } from "../../ui/Table";
import { addressText, joined } from "../people/describe";
import { PersonPicker } from "../people/PersonPicker";
import { useNow } from "./facts";
import { DURATIONS } from "./StepForm";
import { kindLabel, KINDS } from "./words";

const SCOPES = {
  dwelling: t("住房", "Home"),
  building: t("楼栋", "Building"),
  device: t("设备", "Device"),
  gateway: t("网关", "Gateway"),
};
const MODES = { maintenance: t("检修或外出", "Maintenance or absence"), test: t("测试", "Test") };
const [scopeLabel, modeLabel] = [labels(SCOPES), labels(MODES)];
const ALL_KINDS = t("险情以外的预警", "All but danger");

function SilenceForm({ scope, place }: { scope: string; place: string }): ReactNode {
  const draft = useDraft(`silence.${place}`, {
    scope: session.me.is_technician ? "device" : scope,
    key: session.me.is_technician && scope !== "device" ? "" : place,
    dwelling: "",
    building: "",
    address: "",
    mode: "maintenance",
    kind: "",
    seconds: "3600",
    reason: "",
  });
  const { values } = draft;
  function pick({ home }: Api["Person"]): void {
    draft.set("dwelling", home?.dwelling_id ?? "");
    draft.set("building", home?.building_id ?? "");
    draft.set("address", addressText(home));
    draft.set("key", (values.scope === "building" ? home?.building_id : home?.dwelling_id) ?? "");
  }
  function begin({ scope, key, mode, kind, seconds, reason }: typeof values, id: string): Promise<unknown> {
    const kinds = kind ? [kind] : [];
    return rpc("Alerts/BeginSilence", {
      scope,
      key: key.trim(),
      mode,
      kinds,
      for_s: Number(seconds),
      reason,
      actor: actor(),
      request_id: id,
    });
  }
  const isHome = values.scope === "dwelling" || values.scope === "building";
  const isPicked = values.key !== "" && [values.dwelling, values.building].includes(values.key);
  return (
    <Form
      draft={draft}
      submit={t("开始静默", "Begin the silence")}
      done={t("静默已开始", "The silence has begun")}
      onSubmit={begin}
    >
      <div className="form form-inline align-items-start">
        <Field name="scope" label={t("范围", "Scope")} options={session.me.is_technician ? [["device", SCOPES.device]] : Object.entries(SCOPES)} />
        {isHome && can("see_people") && <PersonPicker label={t("按居民查找", "Find by resident")} onPick={pick} />}
        <Field
          name="key"
          label={t(`${scopeLabel(values.scope)}编号`, `${scopeLabel(values.scope)} id`)}
          required
          help={isPicked && values.address}
        />
      </div>
      <div className="form form-inline">
        <Field name="mode" label={t("用途", "Purpose")} options={Object.entries(MODES)} />
        <Field name="kind" label={t("预警类型", "Kind of case")} options={[["", ALL_KINDS], ...Object.entries(KINDS)]} />
        <Field name="seconds" label={t("时长", "How long")} options={DURATIONS} />
        <Field name="reason" label={t("原因", "Why")} required maxLength={150} />
      </div>
      <p className="form-text m-0">
        {t("期间此处的新预警照常记录，但不通知任何人。", "New cases there are still recorded, but nobody is notified. ")}
        {values.kind === ""
          ? t("求助、燃气泄漏等险情仍会通知；要静默险情，请选择它的类型。", "Danger, such as an SOS, still notifies people: choose its kind to silence it.")
          : values.mode === "test"
            ? t("结束时它们按“测试”办结，仍在报警的险情除外。", "At the end they are closed as tests, unless a danger is still on.")
            : t("结束时，险情和仍在报警的会发出通知。", "At the end, danger and whatever still fires notify people.")}
      </p>
    </Form>
  );
}

function SilenceTable({ silences }: { silences: Api["Silence"][] }): ReactNode {
  const now = useNow();
  function end({ until_us, hazards_until_us }: Api["Silence"]): ReactNode {
    const hazards = hazards_until_us > 0 && hazards_until_us < until_us && dateTime(hazards_until_us);
    return (
      <>
        {dateTime(until_us)} · {t(`剩 ${duration(until_us - now)}`, `${duration(until_us - now)} left`)}
        {hazards && <div className="small">{t(`险情自 ${hazards} 起恢复通知`, `Hazards notify again from ${hazards}`)}</div>}
      </>
    );
  }
  const lift = ({ silence_id }: Api["Silence"]): ReactNode => (
    <ActionButton
      size="sm"
      variant="secondary"
      done={t("静默已结束", "The silence has ended")}
      run={() => rpc("Alerts/EndSilence", { silence_id, actor: actor(), reason: t("提前结束", "ended early") })}
    >
      {t("提前结束", "End now")}
    </ActionButton>
  );
  return (
    <Table
      label={t("生效中的静默", "Active silences")}
      rows={silences}
      rowKey={(each) => each.silence_id}
      empty={
        <Empty title={t("没有生效中的静默", "No place is silenced")}>
          {t("检修、测试或居民外出前，先设置静默。", "Set one before maintenance, a test or a journey.")}
        </Empty>
      }
      columns={[
        { title: t("位置", "Place"), cell: (each) => `${scopeLabel(each.scope)} ${each.key}` },
        { title: t("预警类型", "Kinds"), cell: (each) => joined(...each.kinds.map(kindLabel)) || ALL_KINDS },
        { title: t("原因", "Why"), cell: (each) => joined(modeLabel(each.mode), each.reason, staffName(each.actor)) },
        { title: t("结束时间", "Ends"), cell: end },
        { title: t("期间预警", "Cases meanwhile"), cell: (each) => number(each.cases), numeric: true },
        can("work_on_cases") && { title: t("操作", "Action"), cell: lift },
      ]}
    />
  );
}

export function Silences(): ReactNode {
  const [parameters] = useSearchParams();
  const silences = useRpc("Alerts/ListSilences", {}, { refetchInterval: 10_000 });
  return (
    <>
      {can("work_on_cases") && (
        <Panel title={t("设置静默", "Silence a place")}>
          <SilenceForm scope={parameters.get("scope") ?? "dwelling"} place={parameters.get("key") ?? ""} />
        </Panel>
      )}
      <Panel title={t("生效中的静默", "Active silences")}>
        <Loaded query={silences}>{(data) => <SilenceTable silences={data.silences} />}</Loaded>
      </Panel>
    </>
  );
}
