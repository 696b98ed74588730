import type { ReactNode } from "react";
import { Route, Switch } from "wouter";
import { can } from "../../api/session";
import { t } from "../../i18n";
import { Page, Tabs } from "../../ui/layout";
import { Device } from "../data/Device";
import { Devices } from "../data/Devices";
import { Organisation } from "./Organisation";
import { Task } from "./Task";
import { AllTasks } from "./TaskLists";
import { Today } from "./Today";
import { WorkOverview } from "./WorkOverview";
import "../data/data.css";
import "../field/field.css";

export default function Tasks(): ReactNode {
  if (!can("work_on_cases")) {
    return <Page title={t("今日概况", "Today")}><WorkOverview /></Page>;
  }
  return (
    <Page title={t("今日任务", "Today's tasks")}>
      <Tabs
        tabs={[
          { to: "/tasks", title: t("今日", "Today") },
          { to: "/tasks/open", title: t("积压", "Backlog") },
          { to: "/tasks/closed", title: t("已办", "Closed") },
          { to: "/tasks/devices", title: t("设备", "Devices") },
          can("see_cases") && { to: "/tasks/overview", title: t("概况", "Figures") },
        ]}
      />
      <Switch>
        <Route path="/tasks/open"><AllTasks key="open" list="open" /></Route>
        <Route path="/tasks/closed"><AllTasks key="closed" list="closed" /></Route>
        <Route path="/tasks/overview"><WorkOverview /></Route>
        <Route path="/tasks/devices"><Devices /></Route>
        <Route path="/tasks/devices/:id">{({ id }) => <Device key={id} id={decodeURIComponent(id)} />}</Route>
        <Route path="/tasks/organisations/:id">{({ id }) => <Organisation key={id} id={decodeURIComponent(id)} />}</Route>
        <Route path="/tasks/:id">{({ id }) => <Task key={id} id={id} />}</Route>
        <Route><Today /></Route>
      </Switch>
    </Page>
  );
}
