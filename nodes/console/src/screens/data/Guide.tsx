/** What to import first and next, and empty lists to fill in. */

import type { ReactNode } from "react";
import { Link } from "wouter";
import { request } from "../../api/client";
import { save } from "../../api/files";
import { useRpc } from "../../api/queries";
import { can } from "../../api/session";
import { t } from "../../i18n";
import { ActionButton } from "../../ui/actions";
import { Panel } from "../../ui/layout";
import { Loaded } from "../../ui/Loaded";
import { Progression } from "../../ui/Progression";
import { KINDS } from "./words";

function Next(): ReactNode {
  const steps: [right: string, to: string, text: string, who: string][] = [
    ["see_figures", "/overview", t("在驾驶舱查看全区情况", "See the district in the overview"), ""],
    ["administer", "/admin", t("为同事开设账号", "Make accounts for your colleagues"), t("安全管理员", "security administrator")],
    ["set_duty", "/admin/rosters", t("排好值班表，报警才有人接", "Set who is on duty for alarms"), t("值班主管", "duty manager")],
    ["set_policies", "/subsidies/policies", t("录入补贴政策", "Enter the subsidy policies"), t("政策管理员", "policy officer")],
  ];
  return (
    <>
      <h3 className="mt-3">{t("接下来", "Next")}</h3>
      <ul className="data-list lh-lg">
        {steps.map(([right, to, text, who]) =>
          can(right) ? (
            <li key={to}>
              <Link to={to}>{text}</Link>
            </li>
          ) : (
            who && (
              <li key={to}>
                {text}
                {t(`（由${who}办理）`, ` (for the ${who})`)}
              </li>
            )
          ),
        )}
        <li>
          {t(
            "下个月照样导入新名单，读法已经记住。",
            "Import next month's lists in the same way. How they are read is remembered.",
          )}
        </li>
      </ul>
    </>
  );
}

export function Guide(): ReactNode {
  const top = useRpc("People/ListPlaces", { limit: 1 }, { enabled: can("run_feeds") });
  const devices = useRpc("Feeds/ListDevices", { limit: 1 }, { enabled: can("run_feeds") }).data?.devices ?? [];
  const plans = useRpc("Imports/ListPlans", {}).data?.plans ?? [];
  if (!can("run_feeds")) return null;
  return (
    <Loaded query={top}>
      {({ is_empty, places }) => {
        const hasLists = !is_empty && plans.some(({ kind }) => ["assistance", "disability", "deaths"].includes(kind));
        const stages = [
          { title: KINDS.divisions, note: t("镇街、村社的代码和名称", "Streets and communities"), isDone: places.length > 0 },
          {
            title: KINDS.roster,
            note: t("姓名、身份证号、住址、紧急联系人", "Names, numbers, addresses, contacts"),
            isDone: !is_empty,
          },
          {
            title: KINDS.devices,
            note: t("报警才能找到住址和联系人", "So that an alarm finds the home"),
            isDone: devices.length > 0,
          },
          {
            title: t("部门名单", "Departments' lists"),
            note: t("低保、残联、殡葬", "Assistance, disability, deaths"),
            isDone: hasLists,
          },
        ];
        return (
          <Panel
            title={
              is_empty
                ? t("从这里开始：还没有居民数据", "Start here: there are no residents yet")
                : t("基础数据", "The basic lists")
            }
          >
            {is_empty && (
              <p>
                {t(
                  "把手头的这几类名单一起放到上面即可，系统会自己排好顺序。分开导入时请按此顺序。",
                  "Drop these lists above, all at once, or one by one in this order.",
                )}
              </p>
            )}
            <Progression label={t("基础数据", "The basic lists")} stages={stages} />
            {!is_empty && <Next />}
          </Panel>
        );
      }}
    </Loaded>
  );
}

export function Templates(): ReactNode {
  const download = async (kind: string, title: string): Promise<void> =>
    save(await (await request(`/v1/imports/templates/${kind}`)).blob(), `${title}.xlsx`);
  return (
    <Panel title={t("还没有名单？下载空白模板", "No list yet? Download a template")}>
      <div className="actions">
        {Object.entries(KINDS).map(([kind, title]) => (
          <ActionButton key={kind} size="sm" variant="secondary" run={() => download(kind, title)}>
            {title}
          </ActionButton>
        ))}
      </div>
    </Panel>
  );
}
