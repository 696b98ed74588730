import type { ReactNode } from "react";
import { session } from "../../api/session";
import { t } from "../../i18n";
import { useStore } from "../../store";
import { Page, Tabs } from "../../ui/layout";
import { FALSE_CASES, lastSitePlan } from "./address";

/** A page of this screen below its tabs. */
export function Section({ children }: { children: ReactNode }): ReactNode {
  const keepsOwn = !session.isExhibition;
  const sites = useStore(lastSitePlan);
  return (
    <Page title={t("报表", "Reports")}>
      <Tabs
        tabs={[
          { to: "/reports", title: t("报表目录", "Catalogue") },
          { to: "/reports/tools/chart", title: t("自建图表", "Make a chart") },
          keepsOwn && { to: "/reports/my/pages", title: t("我的看板", "My pages") },
          keepsOwn && { to: "/reports/my/schedules", title: t("定时报表", "Schedules") },
          !session.me.is_city && { to: FALSE_CASES, title: t("误报与阈值", "False cases") },
          { to: sites, title: t("站点规划", "Sites") },
          session.me.free_sql && { to: "/reports/tools/sql", title: t("SQL 查询", "SQL") },
        ]}
      />
      {children}
    </Page>
  );
}
