import type { ComponentType, ReactNode } from "react";
import { Redirect, useLocation } from "wouter";
import { can, session } from "../../api/session";
import { t } from "../../i18n";
import { Page, Tabs } from "../../ui/layout";
import { Accounts } from "./accounts/Accounts";
import { AuditLog } from "./accounts/AuditLog";
import { Emergencies } from "./accounts/Waiting";
import { Backups } from "./cluster/Backups";
import { Channels } from "./cluster/Channels";
import { Nodes } from "./cluster/Nodes";
import { Deadlines } from "./duty/Deadlines";
import { Rosters } from "./duty/Rosters";
import { Rules } from "./duty/Rules";
import { TaskRules } from "./duty/TaskRules";
import { areaFor } from "./places";
import "./admin.css";

interface Section {
  to: string;
  title: string;
  isOffered: boolean;
  Content: ComponentType;
}

function sections(): Section[] {
  // A cluster without sign-in has neither accounts nor an audit log.
  const hasAccounts = session.me.kind !== "anybody";
  const [administers, audits] = [hasAccounts && can("administer"), hasAccounts && can("audit")];
  const setsRules = areaFor("set_duty") === "all";
  return [
    { to: "/admin/accounts", title: t("账号", "Accounts"), isOffered: administers, Content: Accounts },
    { to: "/admin/rosters", title: t("值班表", "Rosters"), isOffered: can("set_duty"), Content: Rosters },
    { to: "/admin/deadlines", title: t("时限与联动", "Deadlines"), isOffered: setsRules, Content: Deadlines },
    { to: "/admin/rules", title: t("预警规则", "Alert rules"), isOffered: setsRules, Content: Rules },
    { to: "/admin/tasks", title: t("任务规则", "Task rules"), isOffered: setsRules, Content: TaskRules },
    { to: "/admin/audit", title: t("访问记录", "Audit log"), isOffered: audits, Content: AuditLog },
    { to: "/admin/emergencies", title: t("紧急查看复核", "Emergency access"), isOffered: audits, Content: Emergencies },
    { to: "/admin/nodes", title: t("节点", "Nodes"), isOffered: can("operate"), Content: Nodes },
    { to: "/admin/channels", title: t("通知渠道", "Notice channels"), isOffered: can("operate", "set_duty"), Content: Channels },
    { to: "/admin/backups", title: t("备份", "Backups"), isOffered: can("operate", "back_up"), Content: Backups },
  ].filter((section) => section.isOffered);
}

export default function Admin(): ReactNode {
  const [path] = useLocation();
  const offered = sections();
  const open = offered.find(({ to }) => `${path}/`.startsWith(`${to}/`));
  if (!open) return offered[0] && <Redirect to={offered[0].to} replace />;
  return (
    <Page title={t("管理", "Administration")}>
      <Tabs tabs={offered} />
      <open.Content />
    </Page>
  );
}
