"""No field of a request with an action is accepted and then ignored."""

import re

from api_client import POLICY, Api, load_district
from secure_cluster import secure_cluster
from test_bank_files import NOW, refused, step


def test_a_field_is_honoured_refused_or_warned_of(tmp_path):
    with secure_cluster(tmp_path) as office:
        api = Api(office)
        load_district(api, 1, 0)
        second = api.account("second", "owner")
        for policy in ("old_age", "heating"):
            digest = api("Subsidies/PushPolicy", text=POLICY.replace("old_age", policy)).digest
            second("Subsidies/ChangePolicy", action="approve", policy_id=policy, digest=digest)
            api("Subsidies/StepClaim", action="open", claim_id=policy, resident="r00", policy_id=policy)
            second("Subsidies/StepClaim", action="grant", claim_id=policy, reason="checked")
        assert step(api, "draft", "b", month=NOW).batch.lines == 2

        def withdraw(*words):
            return office.run("payout", "one", "withdraw", "r00", "--batch", "b", "--why", "disputed", *words).stderr

        def policies():
            return [it.policy_id for part in api("Subsidies/ReviewBatch", batch_id="b") for it in part.lines]

        assert "nothing was ever due" in withdraw("--policy", "heatng")
        assert withdraw("--policy", "heating") == ""
        refused("cancel takes no resident", step, api, "cancel", "b", resident="r00")
        refused("release takes no month", step, api, "release", resident="r00", policy_id="heating", month="2099-01")
        for action in ("resume", "annul", "recalculate"):
            ended = office.run("claim", "do", action, "heating", "--month", "2099-01", "--why", "later")
            assert ended.returncode and f"{action} takes no --month" in ended.stderr
        assert "needs a month" in office.run("claim", "do", "stop", "heating", "--why", "moved").stderr
        assert "no recovery" in office.run("payout", "recover", "drop", "r1", "--why", "wrong").stderr
        assert "ignores --reviewer" in office.run("score", "fall_risk", "r00", "--reviewer", "wang").stderr
        assert "takes no --yuan" in office.run("payout", "recover", "drop", "r1", "--yuan", "5").stderr
        assert "--by is ignored: you are signed in as" in withdraw("--policy", "heatng", "--by", "wang")
        refused("is drafted: approve it first", step, api, "seal", "b")
        refused("needs a month", step, api, "draft", "c")
        assert policies() == ["old_age"]
        assert withdraw("--year", "2026") == "warning: withdraw ignores --year\n"
        assert policies() == []
        assert "warning" not in office.run("audit", "who-saw", "--by", "second").stderr
        outcome = ("audit", "outcome", "--entity", "r00", "--model", "fall_risk", "--observed", "1")
        assert "warning" not in office.run(*outcome, "--source", "hospital").stderr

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
