/** Lets the page open without a network, with the service worker `public/offline.js`. Telephones drop background tabs. */

import { session } from "../../api/session";

const CACHE = "hearth-offline";
const FILE = /^\/cockpit\/[^/]+\.(js|css|svg)$/;

let isPrepared = false;

export async function prepareOffline(): Promise<void> {
  // Browsers offer it only over HTTPS.
  if (isPrepared || !("serviceWorker" in navigator)) return;
  isPrepared = true;
  await navigator.serviceWorker.register("/cockpit/offline.js", { scope: "/" });
  const cache = await caches.open(CACHE);
  new PerformanceObserver((list) => {
    const files = list.getEntries().map(({ name }) => new URL(name));
    for (const file of files.filter(({ origin, pathname }) => origin === location.origin && FILE.test(pathname))) {
      void cache
        .match(file, { ignoreVary: true })
        .then((found) => (found ? undefined : cache.add(file)))
        .catch(() => undefined);
    }
  }).observe({ type: "resource", buffered: true });
  await cache.put("/v1/rpc/Access/GetMyself", Response.json({ ...session.me, passes: [] }));
  await (session.isSignedIn ? cache.add("/sign-in/session") : cache.put("/sign-in/session", Response.json(null)));
  await cache.add("/");
}
