// Answers from the cache that src/screens/field/offline.ts fills, when the network does not. It holds the console's
// files and who is signed in, and nothing about residents.

const CACHE = "hearth-offline";
const CACHED = /^\/(|cockpit\/[^/]+\.(js|css|svg)|v1\/rpc\/Access\/GetMyself|sign-in\/session)$/;
const CHANGES_SESSION = /^\/(sign-in|sign-in\/(back|exhibition)|sign-out)$/;
const PATIENCE_MS = 5000;

async function networkFirst(request, path) {
  const copy = await caches.match(path, { cacheName: CACHE, ignoreVary: true });
  const answer = fetch(request);
  if (!copy) return answer;
  const late = new Promise((resolve) => setTimeout(resolve, PATIENCE_MS, copy));
  return Promise.race([answer.catch(() => copy), late]);
}

self.addEventListener("install", () => self.skipWaiting());
self.addEventListener("activate", (event) => event.waitUntil(self.clients.claim()));
self.addEventListener("fetch", (event) => {
  const { origin, pathname } = new URL(event.request.url);
  if (origin !== self.location.origin) return;
  if (CHANGES_SESSION.test(pathname)) event.waitUntil(caches.delete(CACHE));
  else if (CACHED.test(pathname)) event.respondWith(networkFirst(event.request, pathname));
});
