"""A site's false cases by rule and model, and what higher thresholds would have given. They are of last month."""

import time
from collections.abc import Iterator
from datetime import datetime, timedelta, timezone
from pathlib import Path
from typing import Any

import pytest
from api_client import EAST, WEST, Api, load_district
from browser import DESK, TELEPHONE, Browser
from launcher import until
from notice_receivers import webhook_flags
from secure_cluster import Secure, secure_cluster
from shim import DAY_S, shifted_clock
from small_models import activate, event, stillness_model

MODEL = "still"
POLICY = "version = 1\ncheck_in = { webhook = true, stillness = { resident_s = 900, family_s = 0 } }"
# The scores of homes in which nobody can be asked, and how the desk closes their cases. The last home is in WEST.
CLOSED = [(82, "false_alarm")] * 12 + [(91, "false_alarm")] * 11 + [(82, "handled")] + [(93, "handled")] * 11
ASKED, UNREACHABLE, TOO_LOW, OPEN, BUTTON = "00", "01", "02", "03", "04"
FIRST_CLOSED = 5
HOMES = FIRST_CLOSED + len(CLOSED)


def raise_cases(api: Api, folder: Path, ago_s: int) -> None:
    def send(home: str, kind: str, value: float) -> None:
        api("Events/Append", events=[event(f"d{home}", kind, value, ago_s)])

    def case_of(home: str, state: str) -> Any:
        def found() -> list[Any]:
            cases = api("Alerts/List", limit=100).alerts
            return [it for it in cases if (it.dwelling_id, it.work) == (f"w{home}", state)]
        return until(found, f"w{home} has a case that is {state}", 60)[0]

    def close(home: str, outcome: str) -> None:
        case = case_of(home, "l1_notified").alert_id
        api("Alerts/Act", alert_id=case, action="ack")
        api("Alerts/Act", alert_id=case, action="feedback", outcome=outcome, note="called")
        api("Alerts/Act", alert_id=case, action="close")

    load_district(api, HOMES - 1, 1)
    api.load(rescue_note=[{"resident_key": f"r{home}", "check_in": True} for home in (ASKED, UNREACHABLE)])
    activate(api.secure, stillness_model(folder, MODEL), api.account("sam", "data_scientist").login)
    send(UNREACHABLE, "humidity", 45)
    case_of(UNREACHABLE, "closed")
    api("Alerts/SetLinkage", toml=POLICY)
    send(ASKED, "humidity", 45)
    case_of(ASKED, "new")
    send(ASKED, "motion", 1)
    case_of(ASKED, "closed")
    send(TOO_LOW, "humidity", 45)
    send(OPEN, "humidity", 99)
    send(BUTTON, "sos", 1)
    close(BUTTON, "false_alarm")
    homes = {f"{at:02}": it for at, it in enumerate(CLOSED, FIRST_CLOSED)}
    # A case counts with the highest score that it has had, not with its first.
    for home in homes:
        send(home, "humidity", 81)
    for home, (score, _) in homes.items():
        case_of(home, "l1_notified")
        send(home, "humidity", score)
    rose = f"SELECT DISTINCT entity FROM score WHERE model = '{MODEL}' AND score BETWEEN 0.815 AND 0.95"
    until(lambda: len(api.secure.sql(rose)) == len(homes), "the scores have risen", 60)
    for home, (_, outcome) in homes.items():
        close(home, "settled_by_telephone" if outcome == "handled" else outcome)


@pytest.fixture(scope="module")
def day() -> datetime:
    today = datetime.now(timezone(timedelta(hours=8)))
    return today - timedelta(today.day)


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory, browser: Browser, day: datetime) -> Iterator[Secure]:
    folder, days_ago = tmp_path_factory.mktemp("false-cases"), round((time.time() - day.timestamp()) / DAY_S)
    with pytest.MonkeyPatch.context() as patch, webhook_flags(folder) as hook:
        shifted_clock(folder, patch)(-days_ago)
        with secure_cluster(folder / "nodes", flags=("--bare", *hook)) as secure:
            raise_cases(Api(secure), folder, days_ago * DAY_S)
    with secure_cluster(folder / "nodes", flags=("--bare",)) as secure:
        secure.wait_recorded()
        yield secure
        browser.driver.get("about:blank")


def rows(browser: Browser, table: int) -> list[list[str]]:
    cells = "[...document.querySelectorAll('main table')[arguments[0]]?.tBodies[0].rows ?? []]"
    return list(browser.script(f"{cells}.map((row) => [...row.cells].map((it) => it.innerText))", table))


def test_a_duty_manager_sees_false_cases_and_what_higher_thresholds_would_have_given(
    site: Secure, browser: Browser, day: datetime
) -> None:
    browser.resize(DESK)
    browser.sign_in(site, "duty", "duty_manager", at="/admin/rules")
    browser.click("误报与阈值")
    for label in ("起始日期", "结束日期"):
        browser.fill(label, f"{day:%F}")
    browser.click("查询")
    browser.see("0.3 起询问本人，0.8 起报警", "当时所设", "无从得知", "23")
    expected = [
        ["长时间无活动", MODEL, "1", "36", "23", "12", "1", "65.7%", "1", "1", "36", "23", "1"],
        ["紧急呼叫", "规则", "", "1", "1", "0", "0", "100%", "0", "0", "1", "1", "0"],
    ]
    browser.until(lambda: rows(browser, 0) == expected, "a row for the model and one for the rule")
    browser.until(lambda: [row[2:] for row in rows(browser, 1)] == [
        ["无法询问本人", "当时所设", "23", "23", "12", "0", "0"],
        ["无法询问本人", "0.85", "11", "11", "11", "1", "0"],
        ["无法询问本人", "0.9", "11", "11", "11", "1", "0"],
        ["无法询问本人", "0.92", "0", "0", "11", "1", "0"],
        ["无法询问本人", "0.94", "0", "0", "0", "12", "0"],
        ["先询问了本人", "当时所设", "0", "0", "0", "0", "1"],
        ["先询问了本人", "0.5", "0", "0", "0", "0", "0"],
    ], "a row for each threshold")
    browser.script("document.querySelector('main table').scrollIntoView()")
    browser.check("false-cases")
    browser.resize(TELEPHONE)
    browser.check("false-cases-telephone")
    browser.resize(DESK)
    browser.click("打印或导出", "如果模型的阈值更高")
    browser.one("main iframe")
    browser.check("false-cases-page")


def test_a_model_officer_sees_no_small_group(site: Secure, browser: Browser) -> None:
    browser.sign_in(site, "officer", "model_officer", language="en", at=f"/models/{MODEL}")
    browser.see("asks from 0.3, rings from 0.8")
    browser.check("false-cases-model")
    browser.click("False cases")
    browser.see("as it was set", "rounded down", "Reached the desk")
    browser.script("document.querySelector('main table').scrollIntoView()")
    browser.check("false-cases-protected")
    assert [row[:6] for row in rows(browser, 0)] == [["inactivity", MODEL, "1", "30", "20", "10"]]
    first_rows = [row[3:7] for row in rows(browser, 1)[:2]]
    assert first_rows == [["as it was set", "20", "10", "hidden"], ["0.85", "10", "10", "hidden"]]
    browser.click("Backtest")
    browser.see("Run the backtest")


def test_a_community_has_only_its_own_cases(site: Secure, day: datetime) -> None:
    for region, real in ((EAST, 11), (WEST, 1)):
        login = site.person(f"manager{region}", f"duty_manager@{region}")
        for report in ("false-cases", "case-thresholds"):
            asked = {"report_id": report, "parameters": {"since": f"{day:%F}"}}
            answer = Api(site, login)("Reports/Query", **asked)
            assert answer.rows[0].cells[list(answer.columns).index("real_cases")].integer == real, (region, report)
