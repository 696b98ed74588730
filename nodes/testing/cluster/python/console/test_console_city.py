"""The console at a city endpoint."""

import shutil

from browser import TELEPHONE
from cities import CODES, WITHIN_S, following, full, members
from console_widgets import ranking, tile
from launcher import until

SILENT = "990109"


def test_the_overview_goes_from_the_city_to_a_community_and_names_a_missing_district(city, browser, tmp_path):
    copy = shutil.copytree(city.bucket, tmp_path / "bucket")
    section = following(f'dir = "{copy}"', [*CODES, SILENT])
    with members(tmp_path, {"city": section}) as clusters:
        endpoint = clusters["city"]
        until(lambda: len(endpoint.sql("FROM district_status WHERE state = 'fresh'")) == 3, "three are shown", WITHIN_S)
        elders = {row["region_name"].split()[0]: row["elders"]
                  for row in endpoint.sql("FROM metrics('elders', level := 'district')")}
        browser.sign_in(endpoint, "analyst", "analyst")
        browser.see("报表目录")
        browser.click("驾驶舱")
        browser.see("驾驶舱 · 全市", f"合计不含：区县 {SILENT}")
        largest_first = sorted(elders.items(), key=lambda each: -each[1])
        assert ranking(browser, "") == [*([name, str(count)] for name, count in largest_first),
                                        [f"区县 {SILENT}", "缺报"]]
        assert f"{sum(elders.values())} 人" in tile(browser, "elders")
        assert browser.text(".overview-publications .tag").split() == ["缺报", "正常", "正常", "正常"]
        assert "不代表实际位置" not in browser.text(".overview-map")
        assert browser.text(".sidebar a").split() == ["驾驶舱", "报表"]
        browser.check("overview-city")

        browser.click("炉边区")
        [[street, count]] = ranking(browser, full(CODES[0]))
        assert count == str(elders["炉边区"])
        assert browser.text(".overview-publications .tag") == "正常"
        browser.click(street)
        [[community, _]] = ranking(browser, f"{CODES[0]}001000")
        browser.click(community)
        assert ranking(browser, f"{CODES[0]}001001") == [[community, count]]
        browser.check("overview-city-community")
        browser.click("全市")
        assert len(ranking(browser, "")) == 4
        browser.resize(TELEPHONE)
        browser.check("overview-city-telephone")
        browser.go("/people")
        browser.see("此页面在各区的控制台")
