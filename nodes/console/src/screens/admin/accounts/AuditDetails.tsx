/** The details of an entry of the audit log. They are stored in English, so only their codes have labels. */

import type { ReactNode } from "react";
import type { Api } from "../../../api/client";
import { labels, t } from "../../../i18n";
import { useTitles } from "../../data/words";
import { joined } from "../../people/describe";
import { listed } from "../editor/spec";
import { roleLabel, type Directory } from "./words";

type Entry = Api["AccessEntry"];

/** The actions whose object is the name of an account or the key of a resident. */
const ABOUT_SOMEBODY = [
  "found", "set_account", "set_password", "set_feeds", "reset", "lock", "unlock", "remove", "totp_reset",
  "portrait", "reveal", "set_identity", "read_access_log",
];

/** What is read that is no table. */
const listLabel = labels({
  absences: t("离家登记", "Absences"),
  applications: t("补贴申请", "Applications"),
  devices: t("设备", "Devices"),
  entitlements: t("应享补贴", "Entitlements"),
  evacuation: t("转移名单", "Evacuation"),
  handovers: t("交接班", "Handovers"),
  letters: t("告知书", "Letters"),
  payees: t("收款人", "Payees"),
  recoveries: t("追回款项", "Recoveries"),
  services: t("服务记录", "Services"),
  tasks: t("任务", "Tasks"),
});

const fieldLabel = labels({
  name: t("姓名", "Name"),
  phones: t("电话", "Telephones"),
  email: t("邮箱", "Email"),
  document: t("证件", "Document"),
  birth: t("出生日期", "Birth"),
  bank_account: t("银行账号", "Bank account"),
});

const known = (codes: string[], label: (code: string) => string): string =>
  listed(codes.filter((code) => label(code) !== code).map(label));

/** Gives the cell for each of these entries. What a person gave as a reason is shown as it was typed. */
export function useAuditDetails(entries: Entry[], directory?: Directory): (entry: Entry) => ReactNode {
  const title = useTitles(
    entries.filter((it) => !ABOUT_SOMEBODY.includes(it.action) && /^[a-z_.]+$/.test(it.object)).map((it) => it.object),
  );
  const roles = (names: string[]): string =>
    directory ? listed(names.filter((name) => directory.roles.some((it) => it.name === name)).map((it) => roleLabel(directory, it))) : "";
  function objectText({ action, object }: Entry): string {
    if (action === "set_role" || action === "drop_role") return roles([object]) || object;
    if (ABOUT_SOMEBODY.includes(action)) return action === "reveal" ? listLabel(object) : object;
    return known([object], listLabel) || known([object], title);
  }
  function detailText({ action, detail }: Entry): string {
    if (action === "reveal") return known(detail.split(" "), fieldLabel);
    // A grant begins with its role.
    return action === "set_account" ? roles(detail.split("; ").map((grant) => grant.split(" ")[0] ?? "")) : "";
  }
  return (entry) => (
    <div className="admin-detail">
      {joined(objectText(entry), detailText(entry), entry.reason)}
      {(entry.object || entry.detail) && (
        <details>
          <summary className="py-1">{t("原始记录", "Original record")}</summary>
          <span lang="en">{joined(entry.object, entry.detail)}</span>
        </details>
      )}
    </div>
  );
}
