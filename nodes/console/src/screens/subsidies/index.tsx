import type { ReactNode } from "react";
import { Redirect, Route, Switch } from "wouter";
import { can } from "../../api/session";
import { t } from "../../i18n";
import { Page, Tabs } from "../../ui/layout";
import { Apply } from "./Apply";
import { Batch } from "./Batch";
import { Batches } from "./Batches";
import { Claim } from "./Claim";
import { Funds } from "./Funds";
import { GrantAll } from "./GrantAll";
import { Letter, Papers } from "./Papers";
import { Policies } from "./Policies";
import { Policy } from "./Policy";
import { PolicyEditor } from "./PolicyEditor";
import { Queue } from "./Queue";
import "./subsidies.css";

type Parameters = Record<string, string | undefined>;

interface Part {
  to: string;
  title: string;
  right: string;
  /** By what follows `to` in the address. */
  pages: Record<string, (parameters: Parameters) => ReactNode>;
}

function idOf({ id = "" }: Parameters): string {
  try {
    return decodeURIComponent(id);
  } catch {
    return id;
  }
}

const PARTS: Part[] = [
  {
    to: "/subsidies/claims",
    title: t("申请办理", "Applications"),
    right: "take_claims",
    pages: {
      "": () => <Queue />,
      "/:id": (parameters) => <Claim key={parameters.id} id={idOf(parameters)} />,
      "/:id/letter": (parameters) => <Letter id={idOf(parameters)} />,
    },
  },
  { to: "/subsidies/apply", title: t("新申请", "New application"), right: "take_claims", pages: { "": () => <Apply /> } },
  {
    to: "/subsidies/grant-all",
    title: t("免申即享", "Grant to all"),
    right: "decide_subsidies",
    pages: { "": () => <GrantAll /> },
  },
  {
    to: "/subsidies/papers",
    title: t("公示与文书", "Posting and letters"),
    right: "take_claims",
    pages: { "": () => <Papers /> },
  },
  {
    to: "/subsidies/batches",
    title: t("发放批次", "Batches"),
    right: "pay",
    pages: { "": () => <Batches />, "/:id": (parameters) => <Batch key={parameters.id} id={idOf(parameters)} /> },
  },
  { to: "/subsidies/funds", title: t("资金", "Funds"), right: "pay", pages: { "": () => <Funds /> } },
  {
    to: "/subsidies/policies",
    title: t("政策", "Policies"),
    right: "set_policies",
    pages: { "": () => <Policies />, "/:id": (parameters) => <Policy id={idOf(parameters)} /> },
  },
  {
    to: "/subsidies/draft",
    title: t("起草与测算", "Draft and try"),
    right: "set_policies",
    pages: { "": () => <PolicyEditor /> },
  },
];

export default function Subsidies(): ReactNode {
  const parts = PARTS.filter((part) => can(part.right));
  return (
    <Page title={t("补贴", "Subsidies")}>
      <Tabs tabs={parts} />
      <Switch>
        {parts.flatMap(({ to, pages }) =>
          Object.entries(pages).map(([rest, page]) => (
            <Route key={to + rest} path={to + rest}>
              {page}
            </Route>
          )),
        )}
        <Route>{parts[0] && <Redirect to={parts[0].to} replace />}</Route>
      </Switch>
    </Page>
  );
}
