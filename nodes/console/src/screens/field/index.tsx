import { useEffect, type ReactNode } from "react";
import { Redirect, Route, Switch } from "wouter";
import { t } from "../../i18n";
import { useStore } from "../../store";
import { Page, Tabs } from "../../ui/layout";
import { Assessment, useScales } from "./Assessment";
import { Evacuations, NewEvacuation } from "./Evacuations";
import { prepareOffline } from "./offline";
import { outbox, startOutbox } from "./outbox";
import { Roll } from "./Roll";
import { Unsent } from "./Unsent";
import { Visit } from "./Visit";
import "./field.css";

export default function FieldWork(): ReactNode {
  useEffect(startOutbox, []);
  // Where this fails, everything but opening the page offline still works.
  useEffect(() => void prepareOffline().catch(() => undefined), []);
  // The questions are read now, so that they are there when the network is not.
  useScales();
  const entries = useStore(outbox);
  const refused = entries.filter((entry) => entry.refusal !== undefined).length;
  const count = refused
    ? t(` ${refused} 条被退回`, `: ${refused} refused`)
    : entries.length
      ? t(` ${entries.length} 条待发`, `: ${entries.length} unsent`)
      : "";
  return (
    <div className="field-work" data-refused={refused > 0}>
      <Page title={t("走访与转移", "Field work")}>
        <Tabs
          tabs={[
            { to: "/tasks", title: t("今日任务", "Today's tasks") },
            { to: "/field/evacuations", title: t("转移", "Evacuation") },
            { to: "/field/outbox", title: t("发件箱", "Outbox") + count },
          ]}
        />
        <Switch>
          <Route path="/field/visit/:key">{({ key }) => <Visit key={key} resident={decodeURIComponent(key)} />}</Route>
          <Route path="/field/assess/:key">{({ key }) => <Assessment key={key} resident={decodeURIComponent(key)} />}</Route>
          <Route path="/field/evacuations/new">
            <NewEvacuation />
          </Route>
          <Route path="/field/evacuations/:id">{({ id }) => <Roll key={id} id={decodeURIComponent(id)} />}</Route>
          <Route path="/field/evacuations">
            <Evacuations />
          </Route>
          <Route path="/field/outbox">
            <Unsent />
          </Route>
          <Route>
            <Redirect to="/field/evacuations" replace />
          </Route>
        </Switch>
      </Page>
    </div>
  );
}
