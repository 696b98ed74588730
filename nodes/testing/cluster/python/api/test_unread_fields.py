"""No field of a request with an action is accepted and then ignored."""

import re

import pytest
from api_client import POLICY, Api, load_district, sos
from payout_steps import NOW, refused, step
from secure_cluster import secure_cluster


@pytest.fixture(scope="module")
def api(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("unread")) as office:
        api = Api(office)
        load_district(api, 1, 0)
        yield api


def test_a_field_is_honoured_refused_or_warned_of(api, tmp_path):
    office = api.secure
    second = api.account("second", "owner")
    for policy in ("old_age", "heating"):
        digest = api("Subsidies/PushPolicy", text=POLICY.replace("old_age", policy)).digest
        second("Subsidies/ChangePolicy", action="approve", policy_id=policy, digest=digest)
        api("Subsidies/StepClaim", action="open", claim_id=policy, resident="r00", policy_id=policy)
        second("Subsidies/StepClaim", action="grant", claim_id=policy, reason="checked")
    assert step(api, "draft", "b", month=NOW).batch.lines == 2

    def withdraw(*words):
        return office.run("payout", "one", "withdraw", "r00", "--batch", "b", "--reason", "disputed", *words).stderr

    def policies():
        return [it.policy_id for part in api("Subsidies/ReviewBatch", batch_id="b") for it in part.lines]

    assert "nothing was ever due" in withdraw("--policy", "heatng")
    assert withdraw("--policy", "heating") == ""
    refused("cancel takes no resident", step, api, "cancel", "b", resident="r00")
    refused("release takes no month", step, api, "release", resident="r00", policy_id="heating", month="2099-01")
    for action in ("resume", "annul", "recalculate"):
        ended = office.run("claim", "do", action, "heating", "--month", "2099-01", "--reason", "later")
        assert ended.returncode and f"{action} takes no --month" in ended.stderr
    assert "needs a month" in office.run("claim", "do", "stop", "heating", "--reason", "moved").stderr
    assert "no recovery" in office.run("payout", "recover", "drop", "r1", "--reason", "wrong").stderr
    assert "ignores --reviewer" in office.run("score", "fall_risk", "r00", "--reviewer", "wang").stderr
    assert "takes no --yuan" in office.run("payout", "recover", "drop", "r1", "--yuan", "5").stderr
    assert "--by is ignored: you are signed in as" in withdraw("--policy", "heatng", "--by", "wang")
    refused("is drafted: approve it first", step, api, "seal", "b")
    refused("needs a month", step, api, "draft", "c")
    assert policies() == ["old_age"]
    assert withdraw("--year", "2026") == "warning: withdraw ignores --year\n"
    assert policies() == []
    assert "warning" not in office.run("audit", "who-saw", "--by", "second").stderr

    feed = tmp_path / "feed.toml"
    feed.write_text('feed = "places"\nversion = 1\ndepartment = "civil"\ntable = "region"\n')
    office.done("feed", "push", feed)
    for name, rows, ignored in [
        ("a.csv", "code12,name\n330108000000,river\n", ["--sheet"]),
        ("a.ndjson", '{"time": "2026-01-01T00:00:00Z", "row": {"code12": "330108000000", "name": "river"}}',
         ["--sheet", "--day"]),
    ]:
        (tmp_path / name).write_text(rows)
        ended = office.run("feed", "load", "places", tmp_path / name, "--sheet", "all", "--day", "2026-11-30")
        assert (ended.returncode, re.findall(r"warning: (\S+) is ignored", ended.stderr)) == (0, ignored), ended


@pytest.mark.parametrize(("command", "message"), [
    ("payout recover write_off r1 --yuan 0", "takes no --yuan"),
    ("payout recover write_off r1 --to-month 2027-01", "takes no --to-month"),
    ("payout recover propose r1 --yuan 0", "0 proposes all that was paid"),
    ("claim do resume heating --yuan 20", "takes no --yuan"),
    ("claim letter heating/1 --format json", "--format is ignored"),
    ("account token gateway --label hall --right send_events --days 0", "--days is ignored"),
    ("policy match --resident r00 --policy heatng", "see `hearth policy list`"),
    ("model push missing.onnx --python python3", "--python is ignored"),
])
def test_an_option_that_does_not_fit_is_named(api, command, message):
    assert message in api.secure.run(*command.split()).stderr


def test_an_outcome_is_not_recorded_for_another_person_or_model(api):
    own = {"model": "fall_risk", "entity": "r00"}
    decision = api("Scores/Score", **own, record=True).decision_id
    for field in ("entity", "model", "version"):
        refused(f"another {field}", api, "Scores/RecordOutcome", decision_id=decision, **{field: "r01"})
    assert not api("Scores/GetDecision", decision_id=decision).outcomes
    api("Scores/RecordOutcome", decision_id=decision, **own)
    outcome = ("audit", "outcome", "--decision", decision, "--observed", 1)
    ended = api.secure.run(*outcome, "--source", "hospital")
    assert "hospital" in ended.stdout and "warning" not in ended.stderr
    assert "ignores --at" in api.secure.run(*outcome, "--at", "2020-01-01").stderr


def test_a_step_of_a_case_is_checked_over_grpc_and_http(api):
    api("Events/Append", events=[sos("d00")])
    (case,) = (it.alert_id for it in api("Alerts/List").alerts if it.kind == "sos")
    assert "takes no --to" in api.secure.run("alert", "act", case, "escalate", "--to", "wang").stderr
    api.http("POST /v1/alerts/act", {"alert_id": case, "action": "inform", "assignee": "wang"}, status=400)
    assert "inform ignores --minutes" in api.secure.run("alert", "act", case, "inform", "--minutes", 5).stderr
    sent = {"alert_id": case, "action": "ack", "silence_s": "60", "happened_us": "today", "备注": "x"}
    answer, headers = api.http("POST /v1/alerts/act", sent)
    assert answer["work"] == "l1_ack"
    named = [it.partition(" is ignored")[0] for it in headers.get_all("hearth-warning")]
    assert named == ["ack ignores silence_s", "happened_us", r"\u{5907}\u{6ce8}"]
