"""The console on three nodes with sign-in, while they die one after another."""

import os
import signal
import time

from api_client import Api, load_district
from browser import raise_alarms, rpc
from launcher import time_limit, until
from secure_cluster import secure_cluster
from selenium.webdriver import Keys

# Five seconds are promised; the rest is for a busy machine.
RED_WITHIN_S = time_limit(10)


def test_the_page_goes_on_at_another_node_and_says_when_no_alarm_can_arrive(tmp_path, browser):
    with secure_cluster(tmp_path, nodes=3, flags=("--bare",)) as secure:
        load_district(Api(secure), 4, 0)
        nodes = secure.cluster.nodes
        own = next(at for at, node in enumerate(nodes) if node["id"] != secure.cluster.leader)
        raise_alarms(secure, "sos", "d00")
        (first,) = rpc(secure, "Alerts/List")["alerts"]
        browser.sign_in(secure, "night", "duty_officer", language="en", at=f"/desk/{first['alert_id']}", node=own)
        browser.fill("Note", "half a no")
        browser.until(lambda: "/sign-in/standby" in browser.script(
            "performance.getEntriesByType('resource').map((it) => it.name).join()"), "the standbys are known")
        browser.script("window.isSamePage = true")

        os.kill(nodes[own]["pid"], signal.SIGKILL)
        living = [at for at in range(3) if at != own]
        raise_alarms(secure, "sos", "d01", node=living[0])
        browser.see("standby node", css=".connection")
        browser.until(lambda: len(browser.script("document.querySelectorAll('.desk-row[data-alert]')")) == 2,
                      "the case that was raised meanwhile is shown")
        assert browser.script("[window.isSamePage, document.activeElement.value]") == [True, "half a no"]

        browser.click("中文")
        browser.see("Keep the page open")
        browser.press(Keys.ESCAPE)
        browser.see("standby node", css=".connection")
        assert browser.script("window.isSamePage")

        used = browser.text(".connection").split("standby node ")[1].split()[0]
        (other,) = (at for at in living if str(nodes[at]["id"]) != used)
        os.kill(nodes[other]["pid"], signal.SIGKILL)
        killed = time.monotonic()
        until(lambda: "cannot take alarms" in browser.text(".outage"), "the page is red", RED_WITHIN_S)
        print(f"red after {time.monotonic() - killed:.1f} s")
        browser.see("Not live", "This page shows how things were at")
