/** The form that connects or changes a sender, and the preview of a pasted message. */

import { useState, type ReactNode } from "react";
import { rpc, type Api } from "../../api/client";
import { askFirst } from "../../api/protection";
import { t } from "../../i18n";
import { ActionButton } from "../../ui/actions";
import { dateTime, duration, number } from "../../ui/format";
import { FormButton } from "../../ui/FormButton";
import { Field, useDraft } from "../../ui/forms";
import { Dialog, Facts, Tag } from "../../ui/layout";
import { Table } from "../../ui/Table";
import { eventKindLabel, kindLabel } from "../desk/words";

type Profile = Api["SourceProfile"];
type Settings = Api["SourceSettings"];

export const TRANSPORTS = { http: t("平台推送（HTTP）", "HTTP push"), mqtt: "MQTT", kafka: "Kafka" };
const BLANK = { name: "", profile: "onenet", mapping: "", properties: "", transport: "", address: "", topics: "", secret: "", options: "", ca: "" };

const lines = (text: string): string[] => text.split("\n").map((line) => line.trim()).filter(Boolean);
const transportsOf = (profile?: Profile): string[] => profile?.transports ?? Object.keys(TRANSPORTS);
const nameOf = (line: string): string => line.split(/[=＝]/)[0]?.trim() ?? "";

/** An update keeps what it does not name, so a deleted property is sent as an empty list, and a deleted option without a value. */
function settingsOf(values: typeof BLANK, profiles: Profile[], before?: Settings): Settings {
  const allowed = transportsOf(profiles.find((it) => it.name === values.profile));
  const transport = allowed.includes(values.transport) ? values.transport : (allowed[0] ?? "");
  const [properties, broker] = [lines(values.properties), transport === "http" ? BLANK : values];
  const options = lines(values.options);
  const deleted = (now: string[], earlier: string[] = []): string[] => earlier.map(nameOf).filter((name) => !now.map(nameOf).includes(name));
  return {
    profile: values.profile,
    mapping: values.profile ? "" : values.mapping,
    properties: [...properties, ...deleted(properties, before?.properties).map((name) => `${name}=[]`)],
    transport,
    address: broker.address,
    topics: lines(broker.topics),
    options: [...options, ...deleted(options, before?.options).map((name) => `${name}=`)],
    ca: broker.ca,
  };
}

function Outcome({ preview: { events, cases, problems } }: { preview: Api["MessagePreview"] }): ReactNode {
  const device = (event: Api["PreviewEvent"]): ReactNode => (
    <>
      {event.device_id} {!event.is_registered && <Tag tone="warning">{t("未登记", "Not registered")}</Tag>} {event.is_self_test && <Tag>{t("自检", "Self-test")}</Tag>}
    </>
  );
  return (
    <div className="stack" role="status">
      {problems.map((problem, at) => (
        <p key={at} className="alert alert-danger m-0 text-break">{t("无法读取：", "Not understood: ")}{problem}</p>
      ))}
      <Table
        label={t("将产生的事件", "Events")}
        rows={events}
        empty={<></>}
        columns={[
          { title: t("设备", "Device"), cell: device },
          { title: t("类型", "Kind"), cell: (event) => eventKindLabel(event.kind) },
          { title: t("数值", "Value"), cell: (event) => `${number(event.value)} ${event.unit}`, numeric: true },
          { title: t("时间", "Time"), cell: (event) => dateTime(event.event_time_us) },
        ]}
      />
      {cases.map(({ kind, after_s }, at) => (
        <strong key={at}>
          {t("会产生预警：", "It opens a case: ")}
          {kindLabel(kind)}
          {after_s > 0 && t(`（持续 ${duration(after_s * 1e6)}后）`, `, after ${duration(after_s * 1e6)}`)}
        </strong>
      ))}
      {cases.length === 0 && <strong>{t("不会产生预警。", "It opens no case.")}</strong>}
    </div>
  );
}

interface PreviewProps {
  /** A source that exists, or the settings of one that does not yet. */
  of: { name: string } | { settings: Settings };
  profile?: Profile;
  hasTopic: boolean;
}

export function Preview({ of, profile, hasTopic }: PreviewProps): ReactNode {
  const draft = useDraft("source.message", { topic: "", message: "" });
  const [last, setLast] = useState<{ asked: string; preview: Api["MessagePreview"] }>();
  const request = { ...of, ...draft.values };
  const asked = JSON.stringify(request);
  return (
    <div className="stack">
      {hasTopic && <Field draft={draft} name="topic" label={t("消息的主题", "The message's topic")} placeholder={profile?.example_topic} />}
      <Field draft={draft} name="message" rows={3} isSecret label={t("粘贴一条消息", "Paste a message")} placeholder={profile?.example_message} help={t("只显示结果，不保存，也不通知任何人。", "Nothing is stored, and nobody is notified.")} />
      <div className="actions">
        <ActionButton variant="secondary" disabled={!draft.values.message} run={async () => setLast({ asked, preview: await rpc("Sources/Preview", request) })}>
          {t("试读", "Try it")}
        </ActionButton>
      </div>
      {last?.asked === asked && <Outcome preview={last.preview} />}
    </div>
  );
}

function Fields({ settings, profiles, isNew }: { settings: Settings; profiles: Profile[]; isNew: boolean }): ReactNode {
  const profile = profiles.find((it) => it.name === settings.profile);
  const [isHttp, allowed] = [settings.transport === "http", Object.entries(TRANSPORTS).filter(([it]) => transportsOf(profile).includes(it))];
  const emptySecret = !isNew ? t("留空则不变。", "Empty keeps the present one.") : isHttp && t("留空则自动生成。", "Empty makes one up.");
  return (
    <>
      {isNew && <Field name="name" label={t("接入代码", "Name")} pattern="[A-Za-z0-9._\-]+" help={t("字母、数字或连字符。", "Letters, digits or hyphens.")} required />}
      <Field name="profile" label={t("平台", "Platform")} options={[...profiles.map((it) => [it.name, it.title] as const), ["", t("其他（自写映射）", "Another, by a mapping")]]} />
      {!profile && <Field name="mapping" rows={6} label={t("映射文件的内容", "Mapping file")} />}
      <Field name="properties" rows={3} label={t("产品的属性", "The product's properties")} placeholder={profile?.example_properties.join("\n")}
        help={t("每行一个：属性名=类型。常用类型：door 门磁，smoke 烟感，gas.alarm 燃气报警，respiration.alarm 呼吸报警，sos 呼叫，fall 跌倒，battery 电量。", "One NAME=KIND a line. Usual kinds: door, smoke, gas.alarm, respiration.alarm, sos, fall, battery.")} />
      {isNew && allowed.length > 1 && <Field name="transport" label={t("接入方式", "Transport")} options={allowed} required />}
      {!isHttp && <Field name="address" label={t("服务器（主机:端口）", "Broker, as host:port")} required />}
      {!isHttp && <Field name="topics" rows={2} label={t("订阅的主题（每行一个）", "Topics, one a line")} placeholder={profile?.topics.join("\n")} />}
      <Field name="secret" type="password" autoComplete="new-password" label={isHttp ? t("令牌（Token）", "Token") : t("用户名:密码", "user:password")} help={emptySecret} />
      <details className="data-more">
        <summary>{t("更多设置", "More settings")}</summary>
        <Field name="options" rows={2} label={t("选项（每行一个 KEY=VALUE）", "Options, one KEY=VALUE a line")} />
        {!isHttp && <Field name="ca" rows={2} label={t("CA 证书（PEM），填写后使用 TLS", "Authority as PEM, which switches TLS on")} />}
      </details>
      <Preview of={{ settings }} profile={profile} hasTopic={settings.transport === "mqtt"} />
    </>
  );
}

export function SourceForm({ profiles, name, before }: { profiles: Profile[]; name?: string; before?: Settings }): ReactNode {
  const [address, setAddress] = useState<Api["SetSourceResponse"] & { token: string }>();
  const lists = before && { properties: before.properties.join("\n"), topics: before.topics.join("\n"), options: before.options.join("\n") };
  const initial = before && lists ? { ...BLANK, ...before, ...lists, name: name ?? "" } : BLANK;
  async function submit(values: typeof BLANK): Promise<void> {
    const answer = await askFirst("Sources/Set", { name: values.name, settings: settingsOf(values, profiles, before), secret: values.secret, update: Boolean(before) });
    setAddress(answer && { ...answer, token: answer.secret || values.secret.trim() });
  }
  return (
    <>
      <FormButton variant="primary" title={before ? t("修改", "Change") : t("接入平台", "Connect a sender")} name={`source.settings.${name ?? ""}`} initial={initial} onSubmit={submit} done={t("已在所有节点生效", "All nodes have it")}>
        {(values) => <Fields settings={settingsOf(values, profiles, before)} profiles={profiles} isNew={!before} />}
      </FormButton>
      {address?.path && !before && (
        <Dialog title={t("请填到平台的推送设置里", "Enter this at the platform")} onClose={() => setAddress(undefined)}>
          <Facts facts={[
            [t("推送地址", "Address"), <span className="text-break">{location.origin + address.path.replace(/=SECRET$/, `=${encodeURIComponent(address.token)}`)}</span>],
            address.secret !== "" && [t("令牌（只显示这一次）", "Token, shown only now"), <span className="text-break">{address.secret}</span>],
          ]} />
        </Dialog>
      )}
    </>
  );
}
