/** The roles of an account, each with its regions and its last day. */

import type { ReactNode } from "react";
import { useLocation } from "wouter";
import type { Api } from "../../../api/client";
import { nowUs } from "../../../api/live";
import { t } from "../../../i18n";
import { date } from "../../../ui/format";
import { Field, Form, useDraft } from "../../../ui/forms";
import { Tag } from "../../../ui/layout";
import { PlacePicker } from "../../../ui/PlacePicker";
import { Editor } from "../editor/Editor";
import { listed, type Json, type Spec } from "../editor/spec";
import { areaFor, toCode, toScope, useRegionLabel } from "../places";
import { mayGrant } from "./grantable";
import { accountPath, roleLabel, step, type Directory } from "./words";

type Grant = Api["GrantEntry"];

export function Grants({ grants, directory }: { grants: Grant[]; directory: Directory }): ReactNode {
  const regionLabel = useRegionLabel();
  if (grants.length === 0) return t("没有角色", "No role");
  return grants.map(({ role, regions, until }) => (
    <div key={role}>
      {roleLabel(directory, role)}{" "}
      <span className="text-body-secondary">
        {listed(regions.map(regionLabel)) || regionLabel("")}
        {until && t(`，至 ${until}`, `, until ${until}`)}
      </span>{" "}
      {until && until < date(nowUs()) && <Tag tone="warning">{t("已到期", "Ended")}</Tag>}
    </div>
  ));
}

const NO_ROLE: Grant = { role: "", regions: [""], until: "" };

function grantsSpec(directory: Directory, offered: Api["RoleEntry"][]): Spec {
  const place = (value: Json, onChange: (value: Json) => void): ReactNode => (
    <div className="admin-fields">
      <PlacePicker label={t("区域", "Region")} value={toCode(String(value))} onChange={(code) => onChange(toScope(code))} />
    </div>
  );
  const fields: Record<string, Spec> = {
    role: {
      type: "choice",
      label: t("角色", "Role"),
      options: offered.map(({ name }) => [name, roleLabel(directory, name)]),
    },
    until: {
      type: "text",
      input: "date",
      isOptional: true,
      label: t("有效期至", "Last day"),
      help: t("留空即长期", "Empty: no end"),
    },
    regions: {
      type: "list",
      label: "",
      add: t("再加一个区域", "Add a region"),
      blank: "",
      item: { type: "custom", label: "", render: place },
    },
  };
  return {
    type: "list",
    label: "",
    add: t("再加一个角色", "Add a role"),
    blank: NO_ROLE,
    item: { type: "group", label: "", fields },
  };
}

function grantText({ role, regions, until }: Grant): string {
  // Neither a forgotten nor a removed region may widen a role to the whole district.
  if (regions.length === 0 || (regions.length > 1 && regions.includes(""))) {
    throw new Error(
      t(
        "请为每个角色选择区域：要么只选“全部”，要么逐个选定。",
        "Give each role its regions: either All alone, or particular ones.",
      ),
    );
  }
  const area = regions.join(",") || areaFor("administer");
  return `${role}@${area}${until && ` until ${until}`}`;
}

/** Changes an account, or without one makes a new one. */
export function AccountForm({ account, directory }: { account?: Api["AccountEntry"]; directory: Directory }): ReactNode {
  const [, navigate] = useLocation();
  const roles = account?.roles.map((grant) => ({ ...grant, regions: grant.regions.length > 0 ? grant.regions : [""] })) ?? [
    NO_ROLE,
  ];
  const { name = "", title = "", kind = "person" } = account ?? {};
  const draft = useDraft(`account.${name}`, { name, title, kind, roles: JSON.stringify(roles) });
  const offered = directory.roles.filter((role) => roles.some((held) => held.role === role.name) || mayGrant(directory, role, name));
  const withheld = listed(directory.roles.filter((role) => !offered.includes(role)).map((role) => roleLabel(directory, role.name)));
  async function save({ roles: chosen, ...values }: typeof draft.values): Promise<void> {
    // To the node, making an account and replacing one are the same step.
    if (!account && directory.accounts.some((each) => each.name === values.name)) {
      throw new Error(t("已有同名账号，请换一个账号名。", "An account has this name already."));
    }
    const grants = (JSON.parse(chosen) as Grant[]).map(grantText);
    const isDone = await step({ action: "set", ...values, grants }, t("已保存", "Saved"));
    if (!account) navigate(isDone ? accountPath(values.name) : "/admin/accounts");
  }
  return (
    <Form draft={draft} submit={account ? t("保存", "Save") : t("创建账号", "Create the account")} onSubmit={save}>
      <div className="admin-fields">
        {!account && (
          <Field
            name="name"
            label={t("账号名", "Account name")}
            required
            pattern="[a-z0-9][a-z0-9._@\-]*"
            help={t("小写字母、数字和点，如 wang.li", "Small letters, digits and dots, as in wang.li")}
          />
        )}
        <Field name="title" label={t("姓名或名称", "Full name or title")} />
        {!account && (
          <Field
            name="kind"
            label={t("类型", "Kind")}
            options={[
              ["person", t("人员", "Person")],
              ["program", t("程序或设备", "Program")],
            ]}
          />
        )}
      </div>
      <Editor
        spec={grantsSpec(directory, offered)}
        value={JSON.parse(draft.values.roles)}
        onChange={(changed) => draft.set("roles", JSON.stringify(changed))}
      />
      {withheld && (
        <p className="form-text m-0">
          {t(
            `以下角色须由持有它的管理员（如所有者）授予：${withheld}`,
            `Only an administrator who holds them, such as the owner, can give these roles: ${withheld}`,
          )}
        </p>
      )}
    </Form>
  );
}
