"""The cockpit in a real browser, beside a cluster of its own whose nodes die at the end.

Each test keeps one promise to whoever sits in front of it at night. Without Chromium the file is skipped."""

import json
import os
import shutil
import signal
import time
import urllib.request

import pytest
from conftest import Dev
from selenium import webdriver
from selenium.webdriver import ActionChains
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.by import By
from selenium.webdriver.support.select import Select

BROWSER, DRIVER = shutil.which("chromium"), shutil.which("chromedriver")
pytestmark = pytest.mark.skipif(
    not (BROWSER and DRIVER), reason="no browser here: the cockpit is not tested (apt install chromium chromium-driver)")

WITHIN_S = 30
# A button that has just appeared takes no click for 0.7 s.
SETTLED_S = 0.8
# Five seconds are promised; two more are for a machine that runs other tests beside this one.
RED_WITHIN_S = 7
FLAGS = ("--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
         "--disable-component-update", "--disable-sync",
         "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost")
# Counts the tones that the page lets sound.
COUNT_TONES = """
window.tones = 0;
const start = OscillatorNode.prototype.start;
OscillatorNode.prototype.start = function (...at) { window.tones += 1; return start.apply(this, at); };
"""


def until(what, said, within_s=WITHIN_S):
    """The first true answer of what is asked again and again."""
    ends = time.monotonic() + within_s
    while time.monotonic() < ends:
        found = what()
        if found:
            return found
        time.sleep(0.05)
    pytest.fail(f"not within {within_s} s: {said}")


class Page:
    """The cockpit as a person has it: eyes, one pointer, one keyboard."""

    def __init__(self, driver):
        self.driver = driver

    def all(self, css):
        return self.driver.find_elements(By.CSS_SELECTOR, css)

    def one(self, css):
        return until(lambda: self.all(css), css)[0]

    def text(self, css):
        return self.script("document.querySelector(arguments[0])?.textContent ?? ''", css)

    def script(self, text, *words):
        return self.driver.execute_script(f"return {text}", *words)

    def listed(self):
        """The ids of the open cases on the page, from above."""
        return self.script("[...document.querySelectorAll('#alerts article')].map(card => card.dataset.alert)")

    def spot(self, element):
        """Where on the screen an element begins."""
        return self.script("(({x, y}) => [x, y])(arguments[0].getBoundingClientRect())", element)

    def card(self, alert, css=""):
        return self.one(f'article[data-alert="{alert}"] {css}'.strip())

    def click(self, css):
        """Once it stands still, as a person would."""
        self.one(css)
        time.sleep(SETTLED_S)
        self.one(css).click()

    def do(self, alert, action):
        self.click(f'article[data-alert="{alert}"] [data-action={action}]')

    def write(self, css, text):
        self.one(css).send_keys(text)

    def away(self):
        """The pointer and the keyboard leave the list."""
        ActionChains(self.driver).move_to_element(self.one("#sound")).perform()
        self.driver.execute_script("document.activeElement?.blur()")


class Cases:
    """The cluster's cases, as a colleague at another node sees them."""

    def __init__(self, told):
        self.nodes = told.nodes
        self.at = 0

    def call(self, path, body=None):
        data = body if body is None else json.dumps(body).encode()
        request = urllib.request.Request(f"http://{self.nodes[self.at]['http']}{path}", data, {"content-type": "application/json"})
        with urllib.request.urlopen(request, timeout=WITHIN_S) as answer:
            return json.loads(answer.read())

    def raised(self, kind, *devices):
        """Their new cases, by an event of each device."""
        now_us = time.time_ns() // 1000
        events = [{"event_id": f"{device}-{now_us}", "device_id": device, "kind": kind, "event_time_us": now_us, "value": 1,
                   "source": "test_cockpit"} for device in devices]
        body = "\n".join(map(json.dumps, events)).encode()
        request = urllib.request.Request(f"http://{self.nodes[self.at]['http']}/v1/events", body, {"content-type": "application/x-ndjson"})
        with urllib.request.urlopen(request, timeout=WITHIN_S) as answer:
            assert json.loads(answer.read())["accepted"] == len(devices)

        def found():
            cases = {each["resident_key"]: each["alert_id"] for each in self.open() if each["kind"] == kind}
            return cases if cases.keys() >= set(devices) else None
        cases = until(found, f"{kind} of {len(devices)} devices is raised")
        return [cases[device] for device in devices]

    def open(self):
        return [each for each in self.call("/v1/alerts") if each["work"] != "closed"]

    def get(self, alert):
        return next(each for each in self.call("/v1/alerts") if each["alert_id"] == alert)

    def act(self, alert, action, **said):
        return self.call("/v1/alerts/act", {"alert_id": alert, "action": action, "actor": "colleague", **said})


@pytest.fixture(scope="module")
def cases(tmp_path_factory):
    dev = Dev(tmp_path_factory.mktemp("cockpit"), "--bare")
    try:
        yield Cases(dev.ready())
    finally:
        dev.stop()


@pytest.fixture(scope="module")
def driver(tmp_path_factory):
    options = webdriver.ChromeOptions()
    options.binary_location = BROWSER
    for flag in (*FLAGS, f"--user-data-dir={tmp_path_factory.mktemp('browser')}", "--window-size=1366,768"):
        options.add_argument(flag)
    if os.geteuid() == 0:
        options.add_argument("--no-sandbox")
    # With both paths given, Selenium looks for no driver and no browser elsewhere.
    driver = webdriver.Chrome(options=options, service=Service(DRIVER))
    try:
        driver.execute_cdp_cmd("Page.addScriptToEvaluateOnNewDocument", {"source": COUNT_TONES})
        yield driver
    finally:
        driver.quit()


@pytest.fixture
def page(cases, driver):
    """The page of the first node, in English, with the officer's name in it."""
    driver.get(f"http://{cases.nodes[0]['http']}/")
    page = Page(driver)
    until(lambda: "ago" in page.text("#age") or "前" in page.text("#age"), "the page shows its cases")
    if page.text("#lang") == "English":
        page.click("#lang")
    page.one("#actor").clear()
    page.write("#actor", "Wang Fang")
    page.away()
    return page


def test_a_click_while_a_critical_case_arrives_acknowledges_nothing_unseen(page, cases):
    [minor] = cases.raised("tamper", "aimed-at")
    button = page.card(minor, "[data-action=ack]")
    time.sleep(SETTLED_S)
    ActionChains(page.driver).move_to_element(button).perform()
    before = page.spot(button)
    [unseen] = cases.raised("sos", "arrives")
    until(lambda: "SOS" in page.text("#news") and "1 new" in page.text("#news"), "the new case is announced")
    assert page.spot(button) == before, "the button stays under the pointer"
    assert unseen not in page.listed(), "nothing comes into the list while somebody is at it"
    ActionChains(page.driver).click().perform()
    until(lambda: cases.get(minor)["work"] == "l1_ack", "the case that was aimed at is acknowledged")
    assert cases.get(unseen)["work"] == "l1_notified"
    page.away()
    until(lambda: unseen in page.listed(), "the list goes on when nobody is at it")
    assert page.listed().index(unseen) < page.listed().index(minor), "the gravest is on top"


def test_a_button_that_has_just_come_under_the_pointer_takes_no_click(page, cases):
    [alert] = cases.raised("sos", "changes-under-the-hand")
    page.card(alert, "[data-action=ack]")
    # A colleague acknowledges; the click that was meant for that button falls on its successor at once.
    page.driver.execute_async_script("""
        const [alert, done] = arguments;
        const body = JSON.stringify({alert_id: alert, action: "ack", actor: "colleague"});
        fetch("/v1/alerts/act", {method: "POST", body});
        const click = () => {
            const next = document.querySelector(`article[data-alert="${alert}"] [data-action=dispatch]`);
            if (!next) return requestAnimationFrame(click);
            next.dispatchEvent(new MouseEvent("click", {bubbles: true, cancelable: true, detail: 1}));
            done();
        };
        click();""", alert)
    assert "just moved" in page.text("#said")
    assert not page.all(f'article[data-alert="{alert}"] .panel *'), "nothing was pressed, so nothing is asked"
    page.do(alert, "dispatch")
    assert "Whom do you send" in page.card(alert, ".panel").text, "once it stands still it can be pressed"


def test_text_from_outside_stays_text(page, cases):
    [alert] = cases.raised("tamper", "<b id=markup>bold</b>")
    assert "<b id=markup>" in page.card(alert, ".top").text
    assert not page.all("#markup")


def test_a_new_critical_case_is_heard_and_in_sight_until_somebody_takes_it(page, cases):
    for alert in cases.open():
        if alert["severity"] == "critical" and "ack" in alert["possible"]:
            cases.act(alert["alert_id"], "ack")
    until(lambda: "critical" not in page.driver.title, "nothing critical waits")
    cases.raised("tamper", *(f"below-{at}" for at in range(20)))
    until(lambda: len(page.listed()) > 20, "a list to scroll in")
    page.script("scrollTo(0, 1e6)")
    tones = page.script("window.tones")
    [sos] = cases.raised("sos", "at-night")
    until(lambda: "SOS" in page.text("#news"), "the line of news names it, wherever one has scrolled")
    assert page.one("#news").is_displayed()
    until(lambda: "critical" in page.driver.title, "and the title of the tab")
    rung = until(lambda: page.script("window.tones") - tones, "it is heard")
    until(lambda: page.script("window.tones") - tones > rung, "and heard again")
    page.click("#news")
    assert 0 < page.spot(page.card(sos))[1] < page.script("innerHeight"), "one press leads to it"
    assert "0 of" in page.card(sos, ".reach").text and "unanswered for" in page.card(sos, ".waits").text
    page.click("#sound")
    assert "Muted" in page.text("#sound")
    page.click("#sound")
    page.do(sos, "ack")
    until(lambda: "critical" not in page.driver.title, "it is quiet once somebody has it")


def test_half_a_note_survives_a_change_of_its_card(page, cases):
    [alert] = cases.raised("tamper", "half-a-note")
    note = page.card(alert, "[data-field=note]")
    note.send_keys("the daughter is")
    cases.act(alert, "ack")
    page.card(alert, "[data-action=dispatch]")
    ActionChains(page.driver).send_keys(" on her way").perform()
    assert note.get_attribute("value") == "the daughter is on her way"
    page.driver.refresh()
    until(lambda: page.card(alert, "[data-field=note]").get_attribute("value") == "the daughter is on her way", "a reload keeps it too")
    page.do(alert, "more")
    page.do(alert, "escalate")
    until(lambda: "the daughter is on her way" in json.dumps(cases.get(alert)["history"]), "the note is recorded")


def test_silence_asks_how_long_and_why(page, cases):
    [alert] = cases.raised("sos", "silenced")
    page.do(alert, "more")
    page.do(alert, "silence")
    assert "Nobody will be told" in page.card(alert, ".panel").text
    page.do(alert, "yes")
    until(lambda: "First fill in" in page.text("#said"), "both are needed")
    assert cases.get(alert)["silent_until_us"] == 0
    Select(page.card(alert, "[data-field=minutes]")).select_by_value("30")
    page.card(alert, "[data-field=why]").send_keys("the fitter tests the button")
    page.do(alert, "yes")
    silent = until(lambda: cases.get(alert)["silent_until_us"] and cases.get(alert), "it is silent")
    assert 0 < silent["silent_until_us"] / 1e6 - time.time() <= 1_800
    assert "the fitter tests the button" in silent["history"][-1]["reason"]
    page.do(alert, "wakeAgain")
    until(lambda: cases.get(alert)["silent_until_us"] / 1e6 < time.time() + 5, "the silence can be taken back")


def test_closing_what_still_fires_asks_once_more(page, cases):
    [alert] = cases.raised("sos", "still-fires")
    for action, said in (("ack", {}), ("feedback", {"outcome": "false_alarm"})):
        cases.act(alert, action, **said)
    until(lambda: cases.get(alert)["work"] == "feedback", "a follower has the feedback too")
    assert cases.get(alert)["condition"] == "firing"
    page.do(alert, "close")
    assert "still report" in page.card(alert, ".panel").text
    assert cases.get(alert)["work"] == "feedback"
    page.do(alert, "yes")
    until(lambda: cases.get(alert)["work"] == "closed", "the second word closes it")


def test_every_one_of_225_open_cases_can_be_reached(page, cases):
    wanted = cases.raised("sos", *(f"many-{at}" for at in range(225)))
    page.away()
    until(lambda: set(page.listed()) >= set(wanted), "each has its card")
    page.write("#search", "many-224")
    until(lambda: page.listed() == wanted[224:], "and can be searched for")
    # What has no room in one answer comes in the next.
    seen, after = [], ""
    while found := cases.call(f"/v1/alerts?limit=100&after={after}"):
        after = found[-1]["alert_id"]
        seen += [each["alert_id"] for each in found]
    assert len(seen) == len(set(seen)) and set(seen) == {each["alert_id"] for each in cases.open()}


def test_that_notices_go_nowhere_is_said_to_everybody(page, driver):
    # What the node says of its outbox is put into its answer: this is about the page.
    script = """
    const fetched = window.fetch;
    window.fetch = async (...asked) => {
      const answer = await fetched(...asked);
      return asked[0] === "/v1/status" ? Response.json({...await answer.json(), notices_go: "nowhere"}) : answer;
    };"""
    added = driver.execute_cdp_cmd("Page.addScriptToEvaluateOnNewDocument", {"source": script})
    try:
        driver.refresh()
        until(lambda: "no webhook" in page.text("#alarms"), "the page says so")
    finally:
        driver.execute_cdp_cmd("Page.removeScriptToEvaluateOnNewDocument", added)


@pytest.mark.alone
def test_a_dead_node_hands_its_page_on_and_without_a_majority_it_is_red(page, cases):
    alert = cases.open()[0]["alert_id"]
    note = page.card(alert, "[data-field=note]")
    note.send_keys("half a no")
    os.kill(cases.nodes[0]["pid"], signal.SIGKILL)
    others = {f"http://{node['http']}/": at for at, node in enumerate(cases.nodes) if at}
    until(lambda: page.driver.current_url in others, "the page moves to a living node", 30)
    cases.at = others[page.driver.current_url]
    until(lambda: page.card(alert, "[data-field=note]").get_attribute("value") == "half a no", "the note came along")
    assert page.one("#actor").get_attribute("value") == "Wang Fang" and page.text("#lang") == "中文"
    assert page.script("document.activeElement.dataset.field") == "note"
    [late] = cases.raised("sos", "after-the-move")
    until(lambda: late in page.listed() or "after-the-move" in page.text("#news"), "it shows what comes in there")

    os.kill(cases.nodes[3 - cases.at]["pid"], signal.SIGKILL)
    killed = time.monotonic()
    until(lambda: "NO ALERT CAN COME IN" in page.text("#alarms"), "the page is red", RED_WITHIN_S)
    print(f"red after {time.monotonic() - killed:.1f} s")
    assert page.script("getComputedStyle(document.body).backgroundColor") == "rgb(90, 13, 13)"
    assert "good" not in page.one("#node").get_attribute("class")
