"""The screen Field work, on a telephone whose network comes and goes."""

import re
from datetime import datetime, timedelta, timezone

import pytest
from api_client import Api
from browser import TELEPHONE, rpc
from relay import relay
from secure_cluster import PASSWORD
from selenium.webdriver import Keys

NO_NETWORK = ["net::ERR_"]
LOSE_ONE_ANSWER = """(() => {
  const fetch = window.fetch;
  window.sent = 0;
  window.fetch = async (url, init) => {
    const answer = await fetch(url, init);
    if (String(url).endsWith("RecordVisit") && ++window.sent === 1) throw new TypeError("the answer was lost");
    return answer;
  };
})()"""
# The screen's code then arrives before the page knows who is signed in.
SLOW_SESSION = """{
  const fetch = window.fetch;
  window.fetch = (url, init) => new Promise((go) => setTimeout(go, url === "/sign-in/session" ? 1000 : 0))
    .then(() => fetch(url, init));
}"""
# The kept copies then look as if they had just been read.
CLOCK_PUT_BACK = """Object.entries(localStorage).filter(([key]) => key.startsWith("hearth.kept.")).forEach(
  ([key, text]) => localStorage.setItem(key, JSON.stringify({ ...JSON.parse(text), atMs: Date.now() + 600000 })))"""
# As when a list arrives between signing out and the end of the page.
KEEP_LATE = """addEventListener("beforeunload", () => localStorage.setItem("hearth.kept.field.worker/late", "{}"))"""


@pytest.fixture
def network(office):
    with relay(office) as started:
        yield started


def start(browser, network, name, region, **more):
    """Signs in as a caseworker through the relay, and waits until the page could open without it."""
    browser.sign_in(network.secure, name, f"caseworker@{region}", **more)
    browser.resize(TELEPHONE)
    files = (
        "['/', ...performance.getEntriesByType('resource').map((it) => it.name).filter((it) => /(js|css)$/.test(it))]"
    )
    browser.one(".field-work")
    browser.until(
        lambda: browser.script(
            f"Promise.all({files}.map((it) => caches.match(it, {{ignoreVary: true}})))"
            ".then((all) => all.every(Boolean) && Boolean(navigator.serviceWorker.controller))"
        ),
        "the page is kept",
    )


def stored(browser, prefix):
    return browser.script(
        "Object.entries(localStorage).filter(([key]) => key.startsWith(arguments[0])).flat().join()", prefix
    )


def doors(text):
    return [int(door) for door in re.findall(r"转移苑(\d+)室", text)]


def sign_in_again(browser, name):
    browser.driver.get(f"{browser.origin}/sign-in")
    browser.one("[name=name]").send_keys(name)
    browser.one("[name=password]").send_keys(PASSWORD + Keys.ENTER)
    browser.one(".shell main")


def test_visits_and_assessments_wait_offline_and_arrive_once(office, browser, network):
    # Other tests of this cluster add people without a home.
    due = [it["person"] for it in rpc(office, "FieldWork/ListVisits", {"limit": 500})["visits"]]
    regions = [it["home"]["region"][:9] for it in due if "home" in it]
    street = max(regions, key=regions.count)
    day = rpc(office, "Tasks/List", {"region": street, "role": "caseworker", "actor": "field.worker"})["tasks"]
    first, second, third = [it["person"] for it in day if it["action"] == "visit"][:3]
    office.person("field.other", f"caseworker@{street}")

    def recorded(table, column):
        by = "worker" if table == "visit" else "assessor"
        rows = office.sql(f"SELECT resident_key, {column} FROM {table} WHERE {by} LIKE 'field.%' ORDER BY as_of")
        return [tuple(row.values()) for row in rows]

    def open_visit(person):
        browser.go("/tasks")
        [task] = [it["task_id"] for it in day if it.get("resident_key") == person["resident_key"]][:1]
        link = browser.one(f"a[href$='/visit/{person['resident_key']}'], a[href$='/tasks/{task}']")
        is_task = "/tasks/" in link.get_attribute("href")
        link.click()
        if is_task:
            browser.click("记录上门走访")
        browser.see(person["name"][:2], "走访情况")

    start(browser, network, "field.worker", street, at="/tasks")
    browser.see(f"今天还有 {len(day)} 项", first["name"][:2])
    browser.check("field-visits")
    browser.script(LOSE_ONE_ANSWER)
    open_visit(first)
    browser.click("情况良好")
    browser.check("field-visit")
    browser.click("保存走访")
    browser.until(
        lambda: browser.script("window.sent") == 2 and not stored(browser, "hearth.outbox."), "it is sent again"
    )
    assert recorded("visit", "finding") == [(first["resident_key"], "well")]

    network.cut()
    browser.script(CLOCK_PUT_BACK)
    browser.reload()
    browser.see("无法更新", second["name"][:2])
    open_visit(second)
    browser.click("其他情况")
    browser.fill("具体情况", "<b>药快吃完了</b>")
    browser.click("保存走访")
    browser.see("已记录，待发送")
    browser.check("field-visits-offline", expected=NO_NETWORK)
    open_visit(third)
    browser.click("做评估")
    browser.click("衰弱筛查")
    browser.click("是", "疲乏")
    browser.click("是", "十级台阶")
    browser.click("还有 3 题没有答案")
    browser.check("field-assessment", expected=NO_NETWORK)
    browser.click("保存评估")
    browser.reload()
    browser.see("2 条待发", "<b>药快吃完了</b>")

    # Signing out takes the network, so until then only the records are held back.
    browser.driver.execute_cdp_cmd("Network.setBlockedURLs", {"urls": ["*/FieldWork/Record*"]})
    network.is_up = True
    browser.script(KEEP_LATE)
    browser.click("菜单")
    browser.click("退出")
    browser.one("[name=password]")
    browser.driver.execute_cdp_cmd("Network.setBlockedURLs", {"urls": []})
    # The old page may still be ending in another process.
    browser.until(lambda: stored(browser, "hearth.kept.") == "", "nothing is kept")
    assert "药快吃完了" in stored(browser, "hearth.outbox.")
    browser.until(lambda: browser.script("caches.keys()") == [], "the page is no longer kept")
    sign_in_again(browser, "field.other")
    browser.go("/field/outbox")
    browser.see("没有待发送的记录")
    browser.click("菜单")
    browser.click("退出")
    browser.one("[name=password]")
    assert len(recorded("visit", "finding")) == 1

    sign_in_again(browser, "field.worker")
    browser.click("本机有 1 条")
    browser.see("被退回", "得不出结论", "没有答案的题目：独自走几百米")
    assert recorded("visit", "finding, worker")[1:] == [(second["resident_key"], "<b>药快吃完了</b>", "field.worker")]
    assert recorded("assessment", "total") == []
    browser.check("field-outbox", expected=[*NO_NETWORK, "RecordAssessment", "status of 401"])
    browser.click("修改")
    browser.see("还有 3 题没有答案")
    for answer, question in ("是", "几百米"), ("否", "慢性病"), ("否", "减重"):
        browser.click(answer, question)
    browser.click("保存评估")
    browser.see("衰弱 · 3 分", "没有待发送的记录")
    assert recorded("assessment", "total") == [(third["resident_key"], 3)]
    assert "total" not in stored(browser, "hearth.kept.field.worker/receipts")


def test_an_evacuation_is_counted_by_everybody_and_an_old_count_says_so(office, browser, network):
    [place] = office.sql(
        "SELECT building_id, community FROM resident JOIN household USING (household_id) "
        "JOIN dwelling USING (dwelling_id) JOIN building USING (building_id) JOIN grid USING (grid_id) "
        "WHERE resident.status = 'living' GROUP BY ALL ORDER BY count(*) DESC LIMIT 1"
    )
    homes = office.sql(f"SELECT dwelling_id FROM dwelling WHERE building_id = '{place['building_id']}' ORDER BY 1 DESC")
    Api(office).load(address=[{**home, "text": f"转移苑{100 * at + 801}室"} for at, home in enumerate(homes)])
    start(browser, network, "field.warden", place["community"], language="en", at="/field/evacuations")
    browser.click("Start an evacuation")
    browser.fill("Occasion", "Gas main <i>burst</i>")
    browser.click(place["building_id"])
    browser.check("field-evacuation-new-en")
    browser.click("Start", double=True)
    browser.see("Gas main <i>burst</i>", "Safe 0 /")
    [started] = [
        it for it in rpc(office, "FieldWork/ListEvacuations")["evacuations"] if it["started_by"] == "field.warden"
    ]
    asked = {"evacuation_id": started["evacuation_id"]}
    entries = rpc(office, "FieldWork/GetRoll", asked)["entries"]
    people = [it["resident_key"] for it in sorted(entries, key=lambda it: doors(it["address"]))]
    shown = doors(browser.text(".field-work-list"))
    assert shown == sorted(shown) and len(set(shown)) > 1, "the roll is in the order of the doors"

    def tick(at, words):
        buttons = f"[...document.querySelectorAll('.field-work-list > li')[{at}].querySelectorAll('button')]"
        button = browser.script(f"{buttons}.find((it) => it.innerText === arguments[0])", words)
        browser.script("arguments[0].scrollIntoView({block: 'center', behavior: 'instant'})", button)
        button.click()

    def colleague(at, state):
        rpc(
            office,
            "FieldWork/MarkPerson",
            {**asked, "resident_key": people[at], "state": state, "action_id": f"{at}{state}"},
        )

    tick(0, "Safe")
    colleague(1, "safe")
    browser.see(f"Safe 2 / {len(people)}", "Live", css=".field-work-count")
    browser.see("Undo", css=".field-work-list > li:nth-child(2)")
    browser.check("field-roll-en")

    network.cut()
    tick(2, "Refuses")
    browser.reload()
    browser.see("Old: as at", "Safe 2 /", "which the count lacks: 1")
    assert "Live" not in browser.text(".field-work-count")
    tick(1, "Undo")
    tick(3, "Needs help")
    browser.check("field-roll-offline-en", expected=NO_NETWORK)
    # This is later than the mark that still waits on the telephone, so it stands.
    colleague(2, "safe")
    network.is_up = True
    browser.gone("which the count lacks")
    browser.see("Live", "Safe 2 /", "Needs help\n1", "Refuses\n0", css=".field-work-count")
    states = {it["resident_key"]: it["state"] for it in rpc(office, "FieldWork/GetRoll", asked)["entries"]}
    assert [states[key] for key in people[:4]] == ["safe", "waiting", "safe", "needs_help"]

    browser.click("Evacuation")
    browser.check("field-evacuations-en", expected=NO_NETWORK)
    browser.click("Gas main")
    browser.click("End the evacuation")
    browser.click("Confirm")
    browser.see("Ended", css=".field-work-count")
    assert rpc(office, "FieldWork/GetRoll", asked)["evacuation"]["ended_by"] == "field.warden"
    assert stored(browser, "hearth.kept.field.warden/roll") == ""


def test_the_list_narrows_to_a_grid_and_somebody_else_is_visited_afterwards(office, browser):
    due = [it["person"] for it in rpc(office, "FieldWork/ListVisits", {"limit": 500})["visits"]]
    home = due[0]["home"]
    in_grid = rpc(office, "Tasks/List", {"grid_id": home["grid_id"], "role": "caseworker"})["tasks"]
    living = rpc(office, "People/ListResidents", {"kind": "grid", "code": home["grid_id"], "limit": 200})["people"]
    other = next(
        it["resident_key"] for it in living if it["resident_key"] not in {each["resident_key"] for each in due}
    )
    browser.sign_in(office, "grid.worker", f"caseworker@{home['region']}", at="/tasks")
    browser.resize(TELEPHONE)
    browser.click("片区")
    browser.fill("网格", home["grid_id"])
    browser.check("field-area")
    browser.click("确定")
    browser.see("片区：", home["grid_id"], css="main button")
    assert "grid.worker" in stored(browser, "hearth.beat.")
    slow = browser.driver.execute_cdp_cmd("Page.addScriptToEvaluateOnNewDocument", {"source": SLOW_SESSION})
    browser.reload()
    browser.driver.execute_cdp_cmd("Page.removeScriptToEvaluateOnNewDocument", slow)
    browser.see(home["grid_id"], f"今天还有 {len(in_grid)} 项")

    browser.click("名单之外的人")
    browser.fill("查找居民", other)
    browser.one("[role=dialog] .list-group-item").click()
    yesterday = (datetime.now(timezone(timedelta(hours=8))) - timedelta(1)).replace(second=0, microsecond=0)
    browser.click("不在家")
    browser.fill("时间", f"{yesterday:%Y-%m-%dT%H:%M}")
    browser.click("保存走访")
    browser.see("今天还有")
    browser.go("/field/outbox")
    browser.see("已上报", f"{yesterday:%Y-%m-%d %H:%M}")
    visits = office.sql("SELECT resident_key, finding, epoch(done_ts) AS s FROM visit WHERE worker = 'grid.worker'")
    assert visits == [{"resident_key": other, "finding": "not_at_home", "s": yesterday.timestamp()}]
