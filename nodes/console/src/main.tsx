// The last Chrome for Windows 7, version 109, lacks these.
import "core-js/es/array/to-reversed";
import "core-js/es/array/to-sorted";
import "core-js/es/array/to-spliced";
import "core-js/es/array/with";

import "bootstrap/dist/css/bootstrap.css";
import "./ui/theme.css";
import "./shell/shell.css";

import { QueryClientProvider } from "@tanstack/react-query";
import { createRoot } from "react-dom/client";
import { Router } from "wouter";
import { hasSessionEnded, restoreLocation } from "./api/client";
import { cases, startLive } from "./api/live";
import { queries } from "./api/queries";
import { loadSession } from "./api/session";
import { locale, t } from "./i18n";
import { useHashPath, useHashSearch } from "./shell/location";
import { screens } from "./shell/screens";
import { SessionEnded } from "./shell/SessionEnded";
import { Shell } from "./shell/Shell";
import { titlePrefix } from "./shell/title";
import { ignoreStraySecondClicks } from "./ui/actions";
import { pageTitle } from "./ui/layout";
import { Problem } from "./ui/Loaded";

const RETRY_MS = 3000;

document.documentElement.lang = locale;
restoreLocation();
for (const part of [titlePrefix, pageTitle]) {
  part.subscribe(() => (document.title = `${titlePrefix.get()}${pageTitle.get()} · hearth`));
}
ignoreStraySecondClicks();
const root = createRoot(document.getElementById("console") as HTMLElement);
hasSessionEnded.subscribe(() => {
  root.render(<SessionEnded />);
  // A portrait's title has a name in it.
  pageTitle.set(t("请重新登录", "Sign in again"));
  cases.set(undefined);
  queries.clear();
});

/** A wall display that starts before the cluster does keeps trying. */
async function start(): Promise<void> {
  try {
    await loadSession();
  } catch (error) {
    root.render(<main className="p-4"><h1>hearth</h1><Problem error={error} /></main>);
    setTimeout(start, RETRY_MS);
    return;
  }
  void startLive();
  root.render(
    <QueryClientProvider client={queries}>
      <Router hook={useHashPath} searchHook={useHashSearch} hrefs={(path) => `#${path}`}>
        <Shell />
      </Router>
    </QueryClientProvider>,
  );
}

// The first screen's code is fetched while the session is.
screens.find((screen) => (location.hash.slice(1) || "/overview").startsWith(screen.path))?.load().catch(() => undefined);
void start();
