"""Subsidies from the text of a policy to the bank's answer, by the command line, held against the district's truth."""

import csv
import io
import json
from datetime import datetime, timedelta, timezone

import pyarrow.parquet as parquet
import pytest
from command_results import REFUSED, done, fails
from conftest import Dev, hearth

PEOPLE = 600
MONTH = datetime.now(timezone(timedelta(hours=8))).strftime("%Y-%m")
POLICY = "p18"


def rows(finished):
    return list(csv.DictReader(io.StringIO(done(finished))))


@pytest.fixture(scope="module")
def office(tmp_path_factory):
    """Three nodes and a district of today, with its 41 policies in force: how to ask it, and its folder."""
    folder = tmp_path_factory.mktemp("office")
    dev = Dev(folder / "nodes")
    try:
        address = ",".join(dev.ready().grpc)
        district = folder / "district"
        done(hearth("simulate", "--people", PEOPLE, "--days", 0, "--seed", 5, "--out", district))
        done(hearth("load", district, address=address))
        files = sorted((district / "policies").glob("*.toml"))
        assert len(files) == 41

        def ask(*words):
            return hearth(*words, address=address)

        done(ask("policy", "push", *files, "--author", "li"))
        assert "wrote the text" in fails(ask("policy", "approve", POLICY, "--actor", "li"), REFUSED)
        done(ask("policy", "approve", *[file.stem for file in files], "--actor", "wang"))
        yield ask, district
    finally:
        dev.stop()


def test_whom_the_policies_find_is_entitled(office):
    ask, district = office
    listed = {row["policy"]: row for row in rows(ask("policy", "list", "--format", "csv"))}
    assert len(listed) == 41 and {row["state"] for row in listed.values()} == {"in_force"}
    found = {row["resident"] for row in rows(ask("policy", "match", "--policy", POLICY, "--format", "csv"))}
    assert len(found) == int(listed[POLICY]["entitled"]) > 5
    truth = parquet.read_table(district / "truth/eligible_true.parquet").to_pylist()
    entitled = {row["resident_key"] for row in truth if row["policy_id"] == POLICY}
    # Registers are late: they know of some deaths and moves only after weeks.
    assert len(found & entitled) >= 0.8 * len(found | entitled)
    one = json.loads(done(ask("policy", "match", "--resident", min(found), "--format", "json")))
    allowance = next(match for match in one if match["policy"] == POLICY)
    assert allowance["state"] == "full" and "年满80周岁" in allowance["reasons"]


def test_a_text_is_tried_on_everybody(office, tmp_path):
    ask, district = office
    text = (district / f"policies/{POLICY}.toml").read_text(encoding="utf-8")
    (tmp_path / "next.toml").write_text(text.replace("180元", "210元"), encoding="utf-8")
    found = json.loads(done(ask("policy", "try", tmp_path / "next.toml", "--month", MONTH, "--format", "json")))
    assert found["gain"]["people"] > 5 and found["lose"]["people"] == 0
    assert found["gain"]["fen"] == 3_000 * found["gain"]["people"]
    assert found["then"]["least_fen"] == found["now"]["least_fen"] + found["gain"]["fen"]
    assert {group["name"] for group in found["by"]["sex"]} >= {"F", "M"}


def test_an_application_is_decided_by_a_person_and_paid_once(office, tmp_path):
    ask, _ = office
    who = [row["resident"] for row in rows(ask("policy", "match", "--policy", POLICY, "--format", "csv"))][:2]
    for at, resident in enumerate(who):
        done(ask("claim", "open", f"a-{at}", "--resident", resident, "--policy", POLICY, "--by", "li"))
        assert "needs a reason" in fails(ask("claim", "do", "grant", f"a-{at}", "--by", "wang"), REFUSED)
        done(ask("claim", "do", "grant", f"a-{at}", "--by", "wang", "--reason", "已核对"))
    letter = done(ask("claim", "letter", "a-0/1", "--to", "<b>王</b>", "--html"))
    assert "每月可以领180元" in letter and "<b>王" not in letter

    done(ask("payout", "fund", POLICY, "--year", MONTH[:4], "--to", "1000", "--reason", "budget", "--by", "zhao"))
    done(ask("payout", "draft", "b-1", "--month", MONTH, "--by", "li"))
    done(ask("payout", "listed", "pay_anyway", "b-1", "--by", "li", "--reason", "the list is simulated"))
    fails(ask("payout", "do", "approve", "b-1", "--by", "li"), REFUSED)
    for step, by in [("approve", "wang"), ("seal", "li"), ("send", "li")]:
        done(ask("payout", "do", step, "b-1", "--by", by))
    file = done(ask("payout", "file", "b-1")).splitlines()
    assert len(file) == 3
    answer = "\n".join([f"{file[0]},状态,原因", f"{file[1]},成功,", f"{file[2]},退票,账号不符"]) + "\n"
    (tmp_path / "answer.csv").write_bytes(answer.encode("gb18030"))
    for _ in range(2):
        batch = rows(ask("payout", "answer", "b-1", tmp_path / "answer.csv", "--format", "csv"))[0]
        assert (batch["state"], batch["paid"], batch["returned"]) == ("answered", "1", "1")
    # What came back is paid by the next batch, and nothing else is.
    again = rows(ask("payout", "draft", "b-2", "--month", MONTH, "--by", "li", "--format", "csv"))[0]
    assert (again["lines"], again["yuan"]) == ("1", "180.00")
    accounts = {row["account"]: float(row["yuan"]) for row in rows(ask("payout", "list", "--accounts", "--format", "csv"))}
    assert accounts["paid"] == 180 and sum(accounts.values()) == 0


def test_without_sign_in_more_than_the_policy_gives_is_only_proposed(office):
    ask, _ = office
    who = rows(ask("policy", "match", "--policy", POLICY, "--format", "csv"))[-1]["resident"]
    done(ask("claim", "open", "much", "--resident", who, "--policy", POLICY, "--by", "li"))
    (claim,) = rows(ask("claim", "do", "grant", "much", "--yuan", 999, "--by", "wang", "--reason", "x", "--format", "csv"))
    assert claim["state"] == "waiting" and "999元" in claim["proposal"]
    fails(ask("claim", "do", "confirm", "much", "--by", "WANG"), REFUSED)


def test_a_meal_is_decided_at_once(office):
    ask, _ = office
    who = rows(ask("policy", "match", "--policy", POLICY, "--format", "csv"))[0]["resident"]
    assert "no_such_person" in done(ask("payout", "meal", "nobody", "--canteen", "c-1", "--price", "15"))
    said = done(ask("payout", "meal", who, "--canteen", "c-1", "--price", "15"))
    assert said.startswith("pays 1")
