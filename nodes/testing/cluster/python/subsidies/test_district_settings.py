"""The district and its holidays are settings, tested by their effect on entitlements and deadlines."""

import datetime
import json
import re

import pytest
from secure_cluster import secure_cluster


@pytest.fixture(scope="module")
def office(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("settings"), people=200, flags=("--bare",)) as secure:
        author = secure.person("li", "policy_officer")
        files = sorted((secure.folder / "district/policies").glob("*.toml"))
        local = [file for file in files if "户籍区 == 本区" in file.read_text("utf-8")]
        secure.done("policy", "push", *local, login=author)
        secure.done("policy", "approve", *(file.stem for file in local), "--actor", "owner")
        yield secure, author, local[0].stem


def test_a_neighbour_changes_no_entitlement_and_the_setting_does(office, tmp_path):
    secure, author, _ = office

    def entitled():
        return sum(row["entitled"] for row in json.loads(secure.done("policy", "list", "--format", "json")))

    before, own = entitled(), json.loads(secure.done("settings", "show", "--format", "json"))[0]
    assert before > 0 and own["set_by"] == "hearth"
    feed, rows = tmp_path / "feed.toml", tmp_path / "more.csv"
    feed.write_text('feed = "more"\nversion = 1\ndepartment = "民政局"\ntable = "region"\n', "utf-8")
    rows.write_text("区划代码,区划级别,名称\n330108000000,3,滨江区\n", "utf-8")
    secure.done("feed", "push", feed)
    secure.done("feed", "load", "more", rows, "--day", "2026-11-30")
    assert entitled() == before

    change = ("settings", "district", "330108")
    assert "--replace" in secure.run(*change, login=author).stderr
    assert secure.run(*change, "--replace", login=secure.person("zhou", "operator")).returncode == 3
    assert json.loads(secure.done(*change, "--replace", "--format", "json", login=author))[0]["set_by"] == "li"
    assert entitled() == 0
    secure.done("settings", "district", own["value"], "--replace", login=author)
    assert entitled() == before


@pytest.mark.parametrize("encoding", ["utf-8-sig", "gb18030"])
def test_loaded_holidays_move_the_deadline_of_an_open_application(office, tmp_path, encoding):
    secure, author, policy = office
    if "a-1" not in secure.done("claim", "list"):
        [row] = secure.sql("SELECT min(resident_key) AS who FROM resident")
        secure.done("claim", "open", "a-1", "--resident", row["who"], "--policy", policy, "--by", "li")

    def due():
        return datetime.date.fromisoformat(re.search(r"decide by ([-\d]{10})", secure.done("claim", "list"))[1])

    before, file = due(), tmp_path / "holidays.toml"
    text = f'[[year]]\nyear = {before.year}\nnotice = "区通知"\nwork = []\noff = [[{before.year}-01-01, {before}]]\n'
    file.write_text(text * 2, encoding)
    refused = secure.run("settings", "holidays", file, login=author)
    assert refused.returncode == 3 and "twice" in refused.stderr and due() == before
    file.write_text(text, encoding)
    assert "区通知" in secure.done("settings", "holidays", file, login=author)
    assert due() > before
