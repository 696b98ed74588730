"""Drives the web console in Chromium as a person does: by the words on the screen, with mouse and keyboard."""

import json
import os
import shutil
import time
from contextlib import contextmanager
from pathlib import Path
from urllib.parse import urlsplit

import pytest
from conftest import REPOSITORY
from launcher import until
from secure_cluster import PASSWORD, token_of
from selenium import webdriver
from selenium.common.exceptions import (
    ElementClickInterceptedException,
    ElementNotInteractableException,
    StaleElementReferenceException,
)
from selenium.webdriver import ActionChains, Keys
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.support.select import Select

BROWSER, DRIVER = shutil.which("chromium"), shutil.which("chromedriver")
AXE = REPOSITORY / "nodes/console/node_modules/axe-core/axe.min.js"
WITHIN_S = 60
DESK, TELEPHONE, WALL = (1366, 768), (390, 844), (1920, 1080)
FLAGS = ("--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
         "--disable-component-update", "--disable-sync", "--ignore-certificate-errors",
         "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.*, EXCLUDE localhost")
CLICKABLE = "button:not(.table-sort), a, summary, label, [role=button], [role=option], [role=row]"
# The visible element whose name is these words, or else the one with the shortest name that contains them.
FIND = """
const [css, words, within] = arguments;
const scope = [...document.querySelectorAll("[role=dialog]")].at(-1) ?? document;
const name = (it) => (it.getAttribute("aria-label") ?? it.innerText).trim();
const shown = (css, root) => [...root.querySelectorAll(css)].filter((it) => it.checkVisibility());
const parts = !within ? [scope] : shown("tr, li, form, fieldset, article, section, [role=row]", scope)
  .filter((it) => it.innerText.includes(within)).sort((a, b) => a.innerText.length - b.innerText.length);
for (const part of parts) {
  const found = shown(css, part).filter((it) => name(it).includes(words) && !it.disabled && it.ariaBusy !== "true");
  if (found.length) return found.sort((a, b) => name(a).length - name(b).length)[0];
}
"""
COUNT_TONES = """
window.tones = 0;
const start = OscillatorNode.prototype.start;
OscillatorNode.prototype.start = function (...at) { window.tones += 1; return start.apply(this, at); };
window.notified = [];
window.Notification = class { static permission = "granted"; constructor(title) { notified.push(title); } close() {} };
"""
RUN_AXE = """
const tags = ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa"];
axe.run({ runOnly: tags, iframes: false, preload: false, resultTypes: ["violations"] }).then((result) => arguments[0](
  result.violations.flatMap((rule) => rule.nodes.slice(0, 3).map(
    (it) => `${rule.id}: ${it.html} ${it.failureSummary}`))));
"""


def rpc(secure, call, body=None, login=None, node=0):
    """A call through the HTTP API, as the owner unless `login` is given."""
    status, text = secure.get(f"/v1/rpc/{call}", token_of(login or secure.owner), body or {}, node)
    assert status == 200, text
    return json.loads(text)


def raise_alarms(secure, kind, *devices, value=1, node=0):
    now_us = time.time_ns() // 1000
    events = [{"event_id": f"{device}-{now_us}", "device_id": device, "kind": kind, "event_time_us": now_us,
               "value": value, "source": "test"} for device in devices]
    assert rpc(secure, "Events/Append", {"events": events}, node=node)["accepted"] == len(devices)


class Browser:
    def __init__(self, driver, downloads):
        self.driver, self.downloads, self.origin = driver, downloads, ""
        self.resize(DESK)

    def sign_in(self, secure, name, *roles, language="zh", at="", node=0):
        """Starts afresh as this person, whose account is made on first use, and opens the screen `at`."""
        if not (secure.folder / f"{name}.toml").exists():
            secure.person(name, *roles)
        self.origin = f"https://{secure.cluster.http[node]}"
        self.driver.get("about:blank")
        self.driver.execute_cdp_cmd("Network.clearBrowserCookies", {})
        self.driver.get(f"{self.origin}/sign-in")
        self.script("localStorage.clear(), sessionStorage.clear(),"
                    "localStorage.setItem('hearth.language', arguments[0]),"
                    "sessionStorage.setItem('hearth.return-to', arguments[1])", language, at and f"#{at}")
        self.driver.get_log("browser")
        self.one("[name=name]").send_keys(name)
        self.one("[name=password]").send_keys(PASSWORD + Keys.ENTER)
        self.one("main h1")
        return self

    def listen(self):
        """From the next page on, `tones` counts the tones that it plays and `notified` lists its notifications."""
        self.driver.execute_cdp_cmd("Page.addScriptToEvaluateOnNewDocument", {"source": COUNT_TONES})

    def rings(self, title):
        """Waits until the tab's title has these words and the four tones have sounded twice."""
        tones = self.script("tones")
        self.until(lambda: title in self.driver.title and self.script("tones") >= tones + 8, f"it rings for {title}")

    def go(self, path):
        self.script("location.hash = arguments[0]", path)

    def reload(self):
        self.driver.refresh()
        self.one("main h1")

    def resize(self, size):
        metrics = {"width": size[0], "height": size[1], "deviceScaleFactor": 1, "mobile": False}
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", metrics)

    def offline(self, is_offline):
        self.driver.set_network_conditions(offline=is_offline, latency=0, throughput=-1)

    def script(self, expression, *arguments):
        return self.driver.execute_script(f"return {expression}", *arguments)

    def text(self, css="body"):
        return self.script("[...document.querySelectorAll(arguments[0])].map((it) => it.innerText).join('\\n')", css)

    def until(self, condition, what):
        return until(condition, what, WITHIN_S, lambda: f"\n{self.text()[:3000]}\n{self.driver.get_log('browser')}")

    def one(self, css):
        return self.until(lambda: self.script("document.querySelector(arguments[0])", css), css)

    def see(self, *words, css="body"):
        self.until(lambda: (text := self.text(css)) and all(each in text for each in words), f"{words} in {css}")

    def gone(self, words, css="body"):
        self.until(lambda: words not in self.text(css), f"{words} is gone from {css}")

    def use(self, css, words, within, act):
        def attempt():
            try:
                found = self.driver.execute_script(FIND, css, words, within)
                if found:
                    self.script("arguments[0].scrollIntoView({block: 'nearest', behavior: 'instant'})", found)
                    act(found)
            except (StaleElementReferenceException, ElementClickInterceptedException, ElementNotInteractableException):
                return False
            return found
        self.until(attempt, f"{words} {within}")

    def click(self, words, within="", double=False):
        """Clicks in the open dialog if there is one. `within` are words of the row, form or panel that is meant."""
        def press(found):
            is_step = found.get_attribute("data-action")
            if double:
                ActionChains(self.driver).double_click(found).perform()
            else:
                found.click()
            # The desk ignores a click on buttons that have just changed, and asks for another.
            if is_step and any(notice in self.text() for notice in ("按钮刚刚变动", "buttons had just changed")):
                raise ElementClickInterceptedException(words)
        self.use(CLICKABLE, words, within, press)

    def fill(self, label, value, within=""):
        """Types into the field with this label, picks the option with this text, or chooses these files."""
        def enter(found):
            field = self.script("arguments[0].control", found)
            if field.tag_name == "select":
                options = Select(field).options
                options = sorted((it for it in options if value in it.text), key=lambda it: len(it.text))
                if not options:
                    raise ElementNotInteractableException(value)
                options[0].click()
            elif field.get_attribute("type") == "file":
                field.send_keys("\n".join(map(str, value if isinstance(value, list) else [value])))
            elif field.get_attribute("type") in ("date", "month", "time", "datetime-local"):
                # The order of a date's parts depends on the machine's locale.
                self.script("arguments[0].value = arguments[1],"
                            "arguments[0].dispatchEvent(new Event('input', {bubbles: true}))", field, value)
            else:
                field.send_keys(Keys.CONTROL, "a", Keys.NULL, Keys.DELETE, value)
        self.use("label", label, within, enter)

    def press(self, *keys):
        ActionChains(self.driver).send_keys(*keys).perform()

    def download(self, words, within=""):
        """Clicks, and returns the file that the browser saves."""
        before = set(self.downloads.iterdir())
        self.click(words, within)
        def saved():
            new = set(self.downloads.iterdir()) - before
            return [it for it in new if it.suffix != ".crdownload" and it.name[0] != "."]
        return self.until(saved, "a download")[0]

    def check(self, name, expected=()):
        """Fails on a violation of WCAG 2.2 AA, a page wider than the window, a request to another origin, or an error
        in the console that contains none of `expected`. With HEARTH_SCREENSHOTS=FOLDER it saves a picture."""
        self.until(lambda: not self.script("document.querySelector('.waiting')"), "everything is loaded")
        if folder := os.environ.get("HEARTH_SCREENSHOTS"):
            self.driver.save_screenshot(str(Path(folder, f"{name}.png")))
        if not self.script("'axe' in window"):
            self.driver.execute_script(AXE.read_text("utf-8"))
        assert self.driver.execute_async_script(RUN_AXE) == []
        assert self.script("[...document.querySelectorAll('html, main')]"
                           ".every((it) => it.scrollWidth <= it.clientWidth)")
        errors = [entry["message"] for entry in self.driver.get_log("browser") if entry["level"] == "SEVERE"]
        assert [error for error in errors if not any(words in error for words in expected)] == []
        asked = self.script("performance.getEntriesByType('resource').map((it) => it.name)")
        assert {urlsplit(url).netloc for url in asked} <= {urlsplit(self.origin).netloc, ""}


@contextmanager
def chromium(folder):
    if not (BROWSER and DRIVER):
        pytest.skip("no browser here: the console is not tested (apt install chromium chromium-driver)")
    downloads = folder / "downloads"
    downloads.mkdir(parents=True)
    options = webdriver.ChromeOptions()
    options.binary_location = BROWSER
    options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
    options.add_experimental_option("prefs", {
        "download.default_directory": str(downloads), "profile.default_content_setting_values.automatic_downloads": 1,
        "credentials_enable_service": False})
    for flag in (*FLAGS, f"--user-data-dir={folder / 'profile'}", *(["--no-sandbox"] if os.geteuid() == 0 else [])):
        options.add_argument(flag)
    # With both paths given, Selenium looks for no driver and no browser elsewhere.
    driver = webdriver.Chrome(options=options, service=Service(DRIVER))
    try:
        yield Browser(driver, downloads)
    finally:
        driver.quit()
