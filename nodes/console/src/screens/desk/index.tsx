import "./desk.css";

import type { ReactNode } from "react";
import { Link, Route, Switch, useLocation, useSearch } from "wouter";
import { ApiError } from "../../api/client";
import { cases, connection } from "../../api/live";
import { t } from "../../i18n";
import { useStore } from "../../store";
import { Empty, Page, Tabs } from "../../ui/layout";
import { Problem, Waiting } from "../../ui/Loaded";
import { CasePage } from "./CasePage";
import type { Case } from "./facts";
import { Flood } from "./Flood";
import { awaitsMe, Handover, useHandovers } from "./Handover";
import { Intake } from "./Intake";
import { Queue } from "./Queue";
import { Silences } from "./Silences";

/** Cases that have not arrived are never shown as none. */
function NoCases(): ReactNode {
  const { state, reason } = useStore(connection);
  if (state === "connecting" || state === "live") return <Waiting />;
  const why = t("预警没有加载。这里不显示，不代表没有预警。", "Cases are not loaded. There may be open ones.");
  return <Problem error={new ApiError(state === "refused" ? 403 : 503, `${why} ${reason}`)} />;
}

function Cases({ all }: { all: ReadonlyMap<string, Case> }): ReactNode {
  const [path] = useLocation();
  const search = useSearch();
  const id = path.slice("/desk/".length);
  return (
    <div className={id ? "desk desk-open" : "desk"}>
      <Queue cases={all} />
      <div key={id} className="stack desk-case">
        <Link className="desk-back" to={search ? `/desk?${search}` : "/desk"}>
          ← {t("返回队列", "Back to the queue")}
        </Link>
        {!id && (
          <Empty title={t("请在左侧选择一条预警", "Choose a case on the left")}>
            {t("也可用上下方向键和回车键。", "The arrow keys and Enter work too.")}
          </Empty>
        )}
        {id.startsWith("flood/") ? <Flood path={path} cases={all} /> : id && <CasePage id={id} live={all.get(id)} />}
      </div>
    </div>
  );
}

export default function Desk(): ReactNode {
  const all = useStore(cases);
  const waiting = useHandovers()
    .data?.flatMap((page) => page.handovers)
    .filter(awaitsMe).length;
  const tabs = [
    { to: "/desk", title: t("预警", "Cases") },
    { to: "/desk/silences", title: t("检修静默", "Silences") },
    {
      to: "/desk/handover",
      title: waiting ? t(`交接班（${waiting} 待接）`, `Handover (${waiting} to accept)`) : t("交接班", "Handover"),
    },
    { to: "/desk/intake", title: t("接入情况", "Intake") },
  ];
  return (
    <Page title={t("值班台", "Alarm desk")} actions={<Tabs tabs={tabs} />}>
      <Switch>
        <Route path="/desk/silences">
          <Silences />
        </Route>
        <Route path="/desk/handover">{all ? <Handover cases={all} /> : <NoCases />}</Route>
        <Route path="/desk/intake">
          <Intake />
        </Route>
        <Route>{all ? <Cases all={all} /> : <NoCases />}</Route>
      </Switch>
    </Page>
  );
}
