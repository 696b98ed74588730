"""The web console in Chromium, on the district of the report benchmark.

usage: console.py HEARTH [PEOPLE]   prints a table; `make bench-console` runs it
"""

import importlib
import json
import os
import sys
import tempfile
import time
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

from benches.reports import ELDERS, YEAR_DAYS, district_node, line, percentile

OPEN_CASES = 2000
LOADS, NEW_CASES = 5, 20
# Defines `painted(css)`: the time of the first frame after such an element exists.
WATCH = """
window.painted = (css) => new Promise((resolve) => {
  const look = () => document.querySelector(css)
    && (observer.disconnect(), requestAnimationFrame(() => setTimeout(() => resolve(Date.now()))));
  const observer = new MutationObserver(look);
  observer.observe(document, { subtree: true, childList: true, attributes: true });
  look();
});
window.firstScreen = painted(location.pathname === "/" ? "[data-ready]" : "body").then((at) => [
  at - performance.timeOrigin,
  performance.getEntries().reduce((bytes, it) => bytes + (it.transferSize ?? 0), 0),
]);
"""
DRILL = """
const [position, done] = arguments;
const link = document.querySelectorAll(".overview-ranking a")[position];
const before = document.querySelector("[data-ready]").dataset.ready;
const began = Date.now();
link.click();
painted(`[data-ready]:not([data-ready="${before}"])`).then((at) => done(at - began));
"""


def rpc(connection: HTTPConnection, path: str, body: object) -> Any:
    connection.close()
    sent = json.dumps(body) if body else None
    connection.request("POST" if body else "GET", f"/v1/{path}", sent, {"content-type": "application/json"})
    answer = json.load(connection.getresponse())
    assert "error" not in answer, answer
    return answer


def first_screen(driver: Any, url: str) -> tuple[float, float]:
    """Milliseconds and bytes, with an empty browser cache."""
    driver.get("about:blank")
    driver.execute_cdp_cmd("Network.clearBrowserCache", {})
    driver.get(url)
    took, size = driver.execute_async_script("firstScreen.then(arguments[0])")
    return took, size


def stream_bytes(connection: HTTPConnection) -> int:
    """What the live stream sends in its first second. The browser counts a response only when it has ended."""
    stream = HTTPConnection(connection.host, connection.port, timeout=60)
    stream.request("GET", "/v1/live", headers={"accept-encoding": "gzip"})
    response, ends, size = stream.getresponse(), time.monotonic() + 1, 0
    while time.monotonic() < ends:
        size += len(response.read1())
    stream.close()
    return size


def raise_sos(connection: HTTPConnection, devices: list[str]) -> None:
    now_us = time.time_ns() // 1000
    events = [{"event_id": f"{device}-{now_us}", "device_id": device, "kind": "sos", "event_time_us": now_us,
               "value": 1, "source": "bench"} for device in devices]
    assert rpc(connection, "rpc/Events/Append", {"events": events})["accepted"] == len(devices)


def overview(driver: Any, connection: HTTPConnection, origin: str) -> None:
    first_screen(driver, f"{origin}/livez")
    line("floor: a page of one word, ms", first_screen(driver, f"{origin}/livez")[0])
    loads = [first_screen(driver, f"{origin}/") for _ in range(LOADS)]
    line("first screen, the node's first visitor, ms", loads[0][0], 1000)
    line("first screen, later visitors, median, ms", percentile((took for took, _ in loads[1:]), 0.5), 1000)
    line("first screen with the live stream, KB", (loads[-1][1] + stream_bytes(connection)) / 1000, 300)
    drills = []
    for street in range(min(LOADS, len(driver.find_elements("css selector", ".overview-ranking a")))):
        first_screen(driver, f"{origin}/")
        drills += [driver.execute_async_script(DRILL, position) for position in (street, 0)]
    for at, level in enumerate(("street", "community")):
        line(f"drill-down to a {level} not seen before, median, ms", percentile(drills[at::2], 0.5), 300)


def desk(driver: Any, connection: HTTPConnection, origin: str) -> None:
    query = ("SELECT min(device_id) FROM device WHERE dwelling_id NOT IN (SELECT dwelling_id FROM alert WHERE"
             f" dwelling_id IS NOT NULL) GROUP BY dwelling_id LIMIT {OPEN_CASES + NEW_CASES}")
    devices = [row["cells"][0]["text"] for row in rpc(connection, "sql", {"sql": query})["rows"]]
    raise_sos(connection, devices[NEW_CASES:])
    driver.get("about:blank")
    driver.get(f"{origin}/#/desk")
    driver.execute_async_script("painted('.desk-row').then(arguments[0])")
    driver.execute_async_script("painted('.alarm-bar [data-alert]').then(arguments[0])")
    took = []
    for device in devices[:NEW_CASES]:
        driver.execute_script("const shown = document.querySelector('.alarm-bar [data-alert]').dataset.alert;"
                              "window.next = painted(`.alarm-bar [data-alert]:not([data-alert='${shown}'])`)")
        began_ms = 1e3 * time.time()
        raise_sos(connection, [device])
        took.append(driver.execute_async_script("next.then(arguments[0])") - began_ms)
    what = f"a new critical case among {rpc(connection, 'summary', None)['alerts_open']:,}, from sending to painted"
    line(f"{what}, median, ms", percentile(took, 0.5), 1000)
    line("the same, slowest, ms", max(took), 1000)


def main(program: str, people: str = os.environ.get("HEARTH_PEOPLE", ELDERS)) -> None:
    sys.path[:0] = ["nodes/testing/cluster/python", "nodes/testing/cluster/python/support"]
    chromium = importlib.import_module("browser").chromium
    with (district_node(program, int(people), YEAR_DAYS, live=True) as (connection, _),
          tempfile.TemporaryDirectory() as folder, chromium(Path(folder)) as browser):
        browser.driver.execute_cdp_cmd("Page.addScriptToEvaluateOnNewDocument", {"source": WATCH})
        print(f"{rpc(connection, 'summary', None)['residents']:,} residents.\n\n| | measured | goal |\n|---|--:|--:|")
        for measure in (overview, desk):
            measure(browser.driver, connection, f"http://{connection.host}:{connection.port}")


if __name__ == "__main__":
    main(*sys.argv[1:])
