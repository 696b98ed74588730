/** Reports: the catalogue, one report, and the tools. The tools' addresses have two parts, so no report's id can be one. */

import "./reports.css";

import type { ReactNode } from "react";
import { Redirect, Route, Switch } from "wouter";
import { session } from "../../api/session";
import { FALSE_CASES } from "./address";
import { Catalogue } from "./Catalogue";
import { Explore } from "./Explore";
import { FalseCases } from "./FalseCases";
import { Pages } from "./Pages";
import { Report } from "./Report";
import { Schedules } from "./Schedules";
import { Sites } from "./Sites";
import { SqlEditor } from "./SqlEditor";

export default function Reports(): ReactNode {
  return (
    <Switch>
      <Route path="/reports" component={Catalogue} />
      <Route path="/reports/tools/chart" component={Explore} />
      <Route path={FALSE_CASES} component={FalseCases} />
      <Route path="/reports/tools/sites" component={Sites} />
      {session.me.free_sql && <Route path="/reports/tools/sql" component={SqlEditor} />}
      {!session.isExhibition && <Route path="/reports/my/pages" component={Pages} />}
      {!session.isExhibition && <Route path="/reports/my/schedules" component={Schedules} />}
      <Route path="/reports/:id">{({ id }) => <Report key={id} id={id} />}</Route>
      <Redirect to="/reports" replace />
    </Switch>
  );
}
