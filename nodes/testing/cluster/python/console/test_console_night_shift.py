"""From a vendor's list and real wrists to a desk that rings. `fall_detect` has learnt from none of these people."""

import json
import runpy

import numpy as np
import pytest
from browser import TELEPHONE, rpc
from bureau_files import BUREAU
from conftest import REPOSITORY
from secure_cluster import secure_cluster
from sensor_events import HOUR, SECOND, now_us, packet, send, wait_scored

LIFE = BUREAU.parent / "life"
pytestmark = pytest.mark.skipif(not (BUREAU.exists() and LIFE.exists()), reason="no bureau or life in HEARTH_DATA")

HIS, HERS, NEIGHBOURS = "860000090000001", "860000090000002", "860000090000003"
RATE_HZ = 20


def packets(watch, from_us, samples):
    """One a second."""
    parts = np.split(samples.astype(float).round(1), range(RATE_HZ, len(samples), RATE_HZ))
    return [packet(watch, from_us + at * SECOND, part, SECOND // RATE_HZ) for at, part in enumerate(parts)]


@pytest.fixture
def wrists(monkeypatch):
    """The first hour of two nurses' shifts, and the first fall that another laboratory recorded with a watch.

    This tests the path, and the model's card has the rates."""
    monkeypatch.setenv("HEARTH_DATA", str(LIFE.parent))
    data, hour = runpy.run_path(str(REPOSITORY / "benches/wrist_data.py")), 3_600 * RATE_HZ
    shifts = {row["subject"]: each[:hour] for row, each in data["life"]("nurses", held_out=True) if len(each) >= hour}
    fall = next(each for row, each in data["recordings"]("smartfallmm") if row["fall"] and row["device"] == "watch")
    return shifts[2001], shifts[2004], fall


def test_an_hour_of_a_couples_life_opens_no_case_and_her_fall_rings_with_her_name_first(tmp_path, browser, wrists):
    his_hour, her_hour, fall = wrists
    # He is the older, so he would be named first if the wearer were not known.
    he, she, neighbour = json.loads((BUREAU / "truth.json").read_text("utf-8"))[:3]
    assert he["address"] == she["address"] and he["born"] < she["born"] and he["name"][0] != she["name"][0]
    vendor = tmp_path / "手表发放清单.csv"
    worn = {HIS: he, HERS: she, NEIGHBOURS: neighbour}
    lines = [f"{watch},智能手表,{who['name']},{who['address']}" for watch, who in worn.items()]
    vendor.write_text("\n".join(["IMEI,设备类型,佩戴人,安装地址", *lines]), "gb18030")

    with secure_cluster(tmp_path / "cluster", nodes=3) as site:
        site.done("import", *sorted(it for it in BUREAU.iterdir() if it.suffix != ".json"))
        site.done("import", vendor)
        browser.listen()
        browser.sign_in(site, "wang", "duty_officer", at="/desk")
        browser.click("未办结")
        browser.see("静音 5 分钟")

        fell_us = now_us() - len(fall) * SECOND // RATE_HZ
        his, hers = packets(HIS, fell_us - HOUR, his_hour), packets(HERS, fell_us - HOUR, her_hour)
        for at in range(0, len(his), 60):
            send(site, his[at : at + 60] + hers[at : at + 60])
        # Watches are scored in the order of the log, so this one's first score comes after the couple's hour.
        send(site, packets(NEIGHBOURS, fell_us - 40 * SECOND, his_hour[: 40 * RATE_HZ]))
        for watch in worn:
            wait_scored(site, "fall_detect", watch)
        false = [(it["devices"], (it["event_us"] - fell_us) / SECOND, it["history"][0]["reason"])
                 for it in rpc(site, "Alerts/List")["alerts"]]
        assert not false and browser.script("tones") == 0, false

        # The second after the impact is lost. Nothing is added to the recording, so the watch then falls silent.
        falling = packets(HERS, fell_us, fall)
        del falling[np.linalg.norm(fall, axis=1).argmax() // RATE_HZ + 1]
        send(site, falling)
        browser.rings("1 险情")
        (case,) = rpc(site, "Alerts/List")["alerts"]
        assert (case["kind"], case["model"], case["devices"]) == ("fall", "fall_detect", [HERS])
        assert case["event_us"] > fell_us

        her_name, his_name = (f"{who['name'][0]}*" for who in (she, he))
        assert browser.text(".alarm-place").startswith(her_name)
        browser.one(".alarm-bar [data-alert]").click()
        browser.see("跌倒", css=".desk-head")
        for css in (".desk-row .desk-rest", ".desk-address"):
            assert browser.text(css).startswith(her_name) and f"同住：{his_name}" in browser.text(css)
        browser.click("显示姓名电话")
        browser.see(she["name"], he["name"], she["contact"])
        assert browser.text().index(she["name"]) < browser.text().index(he["name"])
        browser.check("night-shift")
        browser.resize(TELEPHONE)
        browser.check("night-shift-telephone")
        browser.driver.get("about:blank")

        # The score of her watch is found again, so the case counts at the model's thresholds.
        for step in ({"action": "ack"}, {"action": "feedback", "outcome": "settled_by_telephone", "note": "up again"},
                     {"action": "close"}):
            rpc(site, "Alerts/Act", {"alert_id": case["alert_id"], **step})
        first, *_ = site.sql("SELECT model, real_cases, real_lost FROM planning.case_thresholds()")
        assert first == {"model": "fall_detect", "real_cases": 1, "real_lost": 0}
