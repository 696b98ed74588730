/** An account with roles for several purposes works with one of them at a time. */

import { useEffect, useState, type ReactNode } from "react";
import { choosePurpose, chosenPurpose, session } from "../api/session";
import { labels, t } from "../i18n";
import { useStore } from "../store";
import { announce } from "../ui/actions";
import { Problem, Waiting } from "../ui/Loaded";
import { navigate, useHashPath } from "./location";
import { screens, startScreen } from "./screens";

const purposeLabel = labels({
  administration: t("全面管理", "Administration"),
  analysis: t("数据分析", "Analysis"),
  audit: t("审计", "Audit"),
  care: t("社区照护", "Care"),
  collection: t("数据接入", "Collection"),
  emergencies: t("应急值班", "Emergencies"),
  models: t("模型", "Models"),
  operation: t("运维", "Operation"),
  payments: t("资金发放", "Payments"),
  planning: t("规划", "Planning"),
  privacy: t("个人信息保护", "Privacy"),
  security: t("安全管理", "Security"),
  subsidies: t("补贴审核", "Subsidies"),
  supervision: t("机构监管", "Supervision"),
  oversight: t("督导", "Oversight"),
  treatment: t("诊疗", "Treatment"),
});

export function PurposeChoice(): ReactNode {
  const chosen = useStore(chosenPurpose);
  const [path] = useHashPath();
  const [, redraw] = useState<unknown>();
  if (session.purposes.length < 2) return null;
  function choose(name: string): void {
    const rights = session.purposes.find((purpose) => purpose.name === name)?.rights ?? [];
    const open = screens.filter((screen) => screen.rights.some((right) => rights.includes(right)));
    // A screen that the new purpose lacks would switch back.
    const leave = (): void => navigate(startScreen(open, session.me.roles)?.path ?? "/");
    const stays = open.some((screen) => path.startsWith(screen.path));
    choosePurpose(name).then(() => stays || leave(), redraw);
  }
  return (
    <label className="purpose">
      {t("工作身份", "Working as")}
      <select id="purpose" className="form-select form-select-sm" value={chosen} onChange={(event) => choose(event.currentTarget.value)}>
        {session.purposes.map(({ name }) => (
          <option key={name} value={name}>{purposeLabel(name)}</option>
        ))}
      </select>
    </label>
  );
}

/** Stands in for a screen that needs another purpose, while that is chosen. */
export function TakePurpose({ name }: { name: string }): ReactNode {
  const [error, setError] = useState<unknown>();
  useEffect(() => {
    const title = purposeLabel(name);
    choosePurpose(name).then(() => announce(t(`工作身份已切换为${title}`, `You now work as: ${title}`)), setError);
  }, [name]);
  return error ? <Problem error={error} /> : <Waiting />;
}
