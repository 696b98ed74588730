/** Sets up a chat robot, a mail server or Aliyun's SMS for all nodes. */

import type { ReactNode } from "react";
import { askFirst } from "../../../api/protection";
import { t } from "../../../i18n";
import { FormButton } from "../../../ui/FormButton";
import { Field } from "../../../ui/forms";

const KINDS = { wecom: t("企业微信群机器人", "WeCom robot"), dingtalk: t("钉钉群机器人", "DingTalk robot"), feishu: t("飞书群机器人", "Feishu robot"), email: t("邮件", "E-mail"), aliyun: t("阿里云短信", "SMS by Aliyun") };
const BLANK = { name: "", kind: "wecom", url: "", secret: "", address: "", security: "starttls", user: "", from: "", staff: "", endpoint: "https://dysmsapi.aliyuncs.com", sign_name: "", template_code: "" };

/** The settings as a node's configuration has them, and the secrets that they name in place of files. */
function channelOf({ kind, url, secret, address, security, user, from, staff, endpoint, sign_name, template_code }: typeof BLANK): [object, Record<string, string>] {
  if (kind === "email") {
    return [{ email: { address, security, from, staff: staff || undefined, credentials: user ? "login" : undefined } }, { login: `${user}:${secret}` }];
  }
  if (kind === "aliyun") {
    const [aliyun, body] = [{ access_key_id: user, sign_name, template_code }, '{"kind": "${kind}", "step": "${step}", "name": "${residents}", "place": "${address}"}'];
    return [{ sms: { url: endpoint, aliyun, body, secret_file: "secret", code: "/Code", success: ["OK"], permanent: ["isv.MOBILE_NUMBER_ILLEGAL"] } }, { secret }];
  }
  return [{ robot: { service: kind, url_file: "url", secret_file: secret && kind !== "wecom" ? "secret" : undefined } }, { url, secret }];
}

function fieldsOf(kind: string): ReactNode {
  const secret = (label: string): ReactNode => <Field name="secret" type="password" autoComplete="new-password" label={label} required={kind === "aliyun"} />;
  if (kind === "email") {
    return (
      <>
        <Field name="address" label={t("邮件服务器（主机:端口）", "Mail server, as host:port")} required />
        <Field name="security" label={t("加密方式", "Encryption")} options={[["starttls", "STARTTLS"], ["tls", "TLS"], ["none", t("不加密（仅限本机）", "None, on this machine only")]]} />
        <Field name="user" label={t("用户名", "User")} />
        {secret(t("密码", "Password"))}
        <Field name="from" type="email" label={t("发件邮箱", "Sender")} required />
        <Field name="staff" type="email" label={t("值班公用邮箱", "Mailbox for staff without their own")} />
      </>
    );
  }
  return kind === "aliyun" ? (
    <>
      <Field name="endpoint" type="url" label={t("接入地址", "Endpoint")} required />
      <Field name="user" label="AccessKey ID" required />
      {secret("AccessKey Secret")}
      <Field name="sign_name" label={t("短信签名", "Signature")} required />
      <Field name="template_code" label={t("模板编号", "Template code")} help={t("模板的变量为 kind、step、name（属性均选“其他”）和 place（属性选“地址”）。", "Its variables are kind, step and name with the attribute “others”, and place with “address”.")} required />
    </>
  ) : (
    <>
      <Field name="url" type="url" label={t("机器人地址", "The robot's URL")} required isSecret />
      {kind !== "wecom" && secret(t("加签密钥", "Signing secret"))}
    </>
  );
}

export function NewChannel(): ReactNode {
  function submit(values: typeof BLANK): Promise<unknown> {
    const [settings, secrets] = channelOf(values);
    return askFirst("Cluster/SetChannel", { name: values.name, settings: JSON.stringify(settings), secrets });
  }
  const help = t("小写字母、数字或连字符。同名的渠道会被替换。保存后，待发的通知随即发出。", "Small letters, digits or hyphens. It replaces a channel of that name, and waiting notices go out at once.");
  return (
    <FormButton variant="primary" title={t("添加渠道", "Add a channel")} name="channel" initial={BLANK} onSubmit={submit} done={t("已添加，请发一条测试通知", "It is set up: send a test notice")}>
      {({ kind }) => (
        <>
          <Field name="name" label={t("渠道代码", "Name")} pattern="[a-z0-9\-]+" help={help} required />
          <Field name="kind" label={t("类型", "Kind")} options={Object.entries(KINDS)} />
          {fieldsOf(kind)}
        </>
      )}
    </FormButton>
  );
}
