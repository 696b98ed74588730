/** One account: its roles, how it signs in, and its sessions and tokens. */

import { useState, type ReactNode } from "react";
import { Button } from "react-bootstrap";
import { Link, useLocation } from "wouter";
import { rpc, type Api } from "../../../api/client";
import { session } from "../../../api/session";
import { t } from "../../../i18n";
import { ActionButton } from "../../../ui/actions";
import { dateTime } from "../../../ui/format";
import { Field, Form, useDraft } from "../../../ui/forms";
import { Dialog, Empty, Panel, Tag } from "../../../ui/layout";
import { Table } from "../../../ui/Table";
import { Editor } from "../editor/Editor";
import { asArray, listed } from "../editor/spec";
import { AccountForm } from "./Grants";
import { rightLabel, step, type Directory } from "./words";

type Entry = Api["AccountEntry"];

export function StateTags({ account: { kind, state, password, totp } }: { account: Entry }): ReactNode {
  const isPerson = kind === "person";
  return (
    <span className="actions gap-1">
      {state === "locked" ? (
        <Tag tone="danger">{t("已锁定", "Locked")}</Tag>
      ) : isPerson && password === "none" ? (
        <Tag tone="warning">{t("未设密码", "No password")}</Tag>
      ) : password === "temporary" ? (
        <Tag tone="warning">{t("待本人改密码", "First password")}</Tag>
      ) : (
        <Tag tone="success">{t("正常", "Usable")}</Tag>
      )}
      {!isPerson && <Tag>{t("程序", "Program")}</Tag>}
      {password === "provider" && <Tag>{t("统一认证", "Identity provider")}</Tag>}
      {totp && <Tag tone="info">{t("动态口令", "Second factor")}</Tag>}
    </span>
  );
}

function Password({ name }: { name: string }): ReactNode {
  const draft = useDraft(`password.${name}`, { password: "", again: "" });
  async function save({ password, again }: typeof draft.values): Promise<void> {
    if (password !== again) throw new Error(t("两次输入的密码不一致。", "The two passwords differ."));
    await step({ action: "password", name, password }, t("已设置密码", "The password is set"));
  }
  const isOwn = name === session.me.name;
  return (
    <Form draft={draft} variant="secondary" submit={t("设置密码", "Set the password")} onSubmit={save}>
      <Field
        name="password"
        type="password"
        autoComplete="new-password"
        required
        label={isOwn ? t("新密码", "New password") : t("初始密码", "First password")}
        help={
          isOwn
            ? t("设置后需重新登录。", "You will have to sign in again.")
            : t(
                "请当面告知本人。它只能用来在登录页另设密码；现有的登录会结束。",
                "Hand it over in person. It only lets them choose their own when they sign in, and ends their sessions.",
              )
        }
      />
      <Field name="again" type="password" autoComplete="new-password" required label={t("再输一次", "The same again")} />
    </Form>
  );
}

function Measures({ account: { name, state, totp } }: { account: Entry }): ReactNode {
  const [, navigate] = useLocation();
  const run = (action: string, done: string) => () => step({ action, name }, done);
  return (
    <div className="actions">
      {state === "locked" ? (
        <ActionButton run={run("unlock", t("已解锁", "Unlocked"))}>{t("解锁", "Unlock")}</ActionButton>
      ) : (
        <ActionButton
          variant="secondary"
          run={run("lock", t("已锁定", "Locked"))}
          confirm={t(
            `${name} 的登录立即结束，解锁前令牌也不能使用。`,
            `The sessions of ${name} end at once, and its tokens stop until you unlock it.`,
          )}
        >
          {t("锁定", "Lock")}
        </ActionButton>
      )}
      {totp && (
        <ActionButton
          variant="secondary"
          run={run("totp_reset", t("已重置动态口令", "The second factor is reset"))}
          confirm={t(
            "用于手机丢失时。现有的登录会结束，本人需重新绑定。",
            "This is for a lost telephone. Their sessions end, and they enrol again.",
          )}
        >
          {t("重置动态口令", "Reset the second factor")}
        </ActionButton>
      )}
      <ActionButton
        variant="danger"
        run={async () => (await step({ action: "remove", name }, t("已删除", "Removed"))) && navigate("/admin/accounts")}
        confirm={t(
          `删除不可撤销，账号名 ${name} 也不能再用。暂时离岗请用“锁定”。`,
          `This is permanent, and the name ${name} cannot be used again. For an absence, lock it.`,
        )}
      >
        {t("删除账号", "Remove the account")}
      </ActionButton>
    </div>
  );
}

function NewToken({ account, directory, onClose }: { account: Entry; directory: Directory; onClose: () => void }): ReactNode {
  const [issued, setIssued] = useState<Api["IssueTokenResponse"]>();
  const held = directory.roles
    .filter((role) => account.roles.some((grant) => grant.role === role.name))
    .flatMap((role) => role.rights);
  const offered = [...new Set(held)].filter((right) => right !== "administer");
  const draft = useDraft(`token.${account.name}`, { label: "", days: "90", networks: "", rights: "" });
  const words = (text: string): string[] => text.split(/[\s,，、]+/).filter(Boolean);
  async function issue({ label, days, networks, rights }: typeof draft.values): Promise<void> {
    if (!rights) throw new Error(t("请至少选择一项权限。", "Tick at least one right."));
    setIssued(
      await rpc("Access/IssueToken", {
        name: account.name,
        label,
        days: Number(days),
        rights: words(rights),
        networks: words(networks),
      }),
    );
  }
  return (
    <Dialog title={t("签发令牌", "Issue a token")} onClose={onClose}>
      {issued ? (
        <>
          <p role="status">
            <strong>{t("令牌只显示这一次，请现在复制并交给对方。", "The token is shown only this once. Copy it now.")}</strong>{" "}
            {t(`有效期至 ${dateTime(issued.ends_us)}。`, `It ends at ${dateTime(issued.ends_us)}.`)}
          </p>
          <pre className="admin-command user-select-all">{issued.token}</pre>
          <ActionButton run={() => navigator.clipboard.writeText(issued.token)} done={t("已复制", "Copied")}>
            {t("复制", "Copy")}
          </ActionButton>
        </>
      ) : (
        <Form draft={draft} submit={t("签发", "Issue")} onSubmit={issue}>
          <Field name="label" label={t("用途", "What it is for")} required />
          <Editor
            spec={{
              type: "choices",
              label: t("权限", "Rights"),
              options: offered.map((right) => [right, rightLabel(directory, right)]),
            }}
            value={words(draft.values.rights)}
            onChange={(rights) => draft.set("rights", asArray(rights).join(" "))}
          />
          <Field name="days" label={t("有效天数", "Days until it ends")} type="number" min={1} required />
          <Field
            name="networks"
            label={t("只允许这些网段", "Only from these networks")}
            help={t("如 10.0.0.0/24；留空即不限", "Such as 10.0.0.0/24; empty: anywhere")}
          />
        </Form>
      )}
    </Dialog>
  );
}

function Passes({ account, directory }: { account: Entry; directory: Directory }): ReactNode {
  const [isIssuing, setIssuing] = useState(false);
  // People issue their own tokens.
  const mayIssue = account.kind === "program" || account.name === session.me.name;
  const issue = mayIssue && (
    <Button variant="secondary" onClick={() => setIssuing(true)}>
      {t("签发令牌", "Issue a token")}
    </Button>
  );
  const end = ({ id, kind }: Api["PassEntry"]): ReactNode => (
    <ActionButton
      size="sm"
      variant="secondary"
      run={() => step({ action: "end", id }, t("已结束", "Ended"))}
      confirm={t("正在用它的人或程序会立即失去访问权。", "Whoever uses it loses access at once.")}
    >
      {kind === "token" ? t("吊销", "Revoke") : t("结束登录", "Sign out")}
    </ActionButton>
  );
  const empty = (
    <Empty title={t("没有登录，也没有令牌", "No sessions and no tokens")}>
      {account.kind === "program" && t("程序需要令牌才能连接，请先签发。", "A program needs a token to connect. Issue one.")}
    </Empty>
  );
  return (
    <Panel title={t("登录与令牌", "Sessions and tokens")} actions={issue}>
      <Table
        label={t("登录与令牌", "Sessions and tokens")}
        rows={account.passes.toSorted((a, b) => b.made_us - a.made_us)}
        rowKey={(pass) => pass.id}
        empty={empty}
        columns={[
          {
            title: t("类型", "Kind"),
            cell: (pass) => (pass.kind === "token" ? `${t("令牌", "Token")} · ${pass.label}` : t("登录", "Session")),
          },
          {
            title: t("权限", "Rights"),
            cell: ({ scope }) =>
              scope ? listed(scope.split(", ").map((it) => rightLabel(directory, it))) : t("同账号", "The account's"),
          },
          { title: t("开始", "Began"), cell: (pass) => dateTime(pass.made_us) },
          { title: t("最近使用", "Last used"), cell: (pass) => dateTime(pass.used_us) },
          { title: t("到期", "Ends"), cell: (pass) => dateTime(pass.ends_us) },
          { title: t("操作", "Action"), cell: end },
        ]}
      />
      {isIssuing && <NewToken account={account} directory={directory} onClose={() => setIssuing(false)} />}
    </Panel>
  );
}

export function Account({ name, directory }: { name: string; directory: Directory }): ReactNode {
  const account = directory.accounts.find((each) => each.name === name);
  if (!account) {
    return (
      <Empty title={t("您管理的范围内没有这个账号", "You administer no such account")}>
        <Link to="/admin/accounts">{t("全部账号", "All accounts")}</Link>
      </Empty>
    );
  }
  const hasPassword = account.kind === "person" && account.password !== "provider";
  return (
    <>
      <div className="heading">
        <div className="actions">
          <h2 className="m-0">
            {account.title} {name}
          </h2>
          <StateTags account={account} />
        </div>
        <Measures account={account} />
      </div>
      <div className={hasPassword ? "admin-beside" : undefined}>
        <Panel title={t("角色和区域", "Roles and regions")}>
          {account.feeds.length > 0 && (
            <p>
              {t("另可报送：", "It may also send: ")}
              {listed(account.feeds)}
            </p>
          )}
          <AccountForm account={account} directory={directory} />
        </Panel>
        {hasPassword && (
          <Panel title={t("密码", "Password")}>
            <Password name={name} />
          </Panel>
        )}
      </div>
      <Passes account={account} directory={directory} />
    </>
  );
}
