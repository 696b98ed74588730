import type { ComponentProps, ReactNode } from "react";
import { Route, Switch } from "wouter";
import { Model } from "./Model";
import { ModelList } from "./ModelList";
import "./models.css";

export default function Models(): ReactNode {
  return (
    <Switch>
      <Route<ComponentProps<typeof Model>> path="/models/:name/:version?/:part?">
        {({ name, version, part }) => <Model key={name} {...{ name, version, part }} />}
      </Route>
      <Route>
        <ModelList />
      </Route>
    </Switch>
  );
}
