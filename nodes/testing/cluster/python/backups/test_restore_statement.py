"""An office goes on for a while, and is then restored to a moment before that."""

import json
import re
import shutil
import time
from contextlib import contextmanager

import pytest
from api_client import POLICY, Api, load_district, sos
from command_results import done
from conftest import hearth
from machines import Machines
from payout_steps import NEXT, NOW, file, refused, step
from scheduled_backups import archived, backup, configuration_and_keys, configure, empty_machine


class Office:
    def __init__(self, site):
        self.site, self.cli, self.config = site, site.at(1), site.dir(1) / "node.toml"
        self.cli.cluster.nodes[0]["flight"] = f"127.0.0.1:{site.port(1) + 1}"
        self.api = Api(self.cli)
        load_district(self.api, 8, 0)
        self.second = self.api.account("second", "owner")
        digest = self.api("Subsidies/PushPolicy", text=POLICY).digest
        self.second("Subsidies/ChangePolicy", action="approve", policy_id="old_age", digest=digest)
        self.grant("r00")
        self.grant("r01")

    def grant(self, key):
        self.api("Subsidies/StepClaim", action="open", claim_id=key, resident=key, policy_id="old_age")
        self.second("Subsidies/StepClaim", action="grant", claim_id=key, reason="checked")

    def seal(self, batch, month=NOW):
        step(self.api, "draft", batch, month=month)
        step(self.second, "approve", batch, over_budget="no budget yet")
        step(self.api, "seal", batch)

    def pay(self, batch):
        self.seal(batch)
        step(self.api, "send", batch)

    def answer(self, batch, *words):
        lines = [f"{batch}-{at:06},100.00,{word}" for at, word in enumerate(words, 1)]
        assert step(self.api, "answer", batch, answer="\n".join(["流水号,金额,状态", *lines])).taken == len(words)

    def restore(self, *words):
        """Returns the statement."""
        self.site.kill(*self.site.running)
        folder = self.config.parent
        empty_machine(self.site, 1, configuration_and_keys(self.site, 1))
        ran = hearth(*words, "--config", self.config, "--new-cluster-id", "again", address="127.0.0.1:1")
        done(ran)
        statement = (folder / "restore-statement.txt").read_text()
        assert statement in ran.stderr
        self.site.start(1)
        self.site.ready(1)
        self.api, self.second = Api(self.cli), Api(self.cli, self.second.login)
        return statement


@contextmanager
def running(folder):
    (folder / "backups").mkdir()
    with Machines(folder) as site:
        site.found()
        configure(site, 1, f'[backup]\ndir = "{folder}/backups"\nlog_seconds = 1\nverify_every_seconds = 0')
        site.ready(1)
        yield Office(site)


def test_nothing_is_paid_twice_and_nobody_is_left_unpaid(tmp_path):
    with running(tmp_path) as office:
        step(office.api, "draft", "first", month=NOW)
        moment = archived(office.config)
        office.pay("first")
        office.answer("first", "paid", "returned")
        office.grant("r02")
        office.pay("retry")
        office.seal("unsent", NEXT)
        sent, before = file(office.api, "retry"), list(office.api("Subsidies/ListBatches").batches)
        archived(office.config)

        statement = office.restore("backup", "restore", "--at", moment)
        assert f"batch retry of {NOW} was sent: 2 lines, 200.00 yuan" in statement
        assert "steps of applications and grants, stops included: 2" in statement
        assert "payouts are held" in office.cli.run("doctor").stdout
        api = office.api
        refused("first, retry, unsent", step, api, "draft", "again", month=NOW)
        refused("since a restore", step, office.second, "approve", "first", over_budget="x")
        refused("--at-bank unsent", step, api, "confirm_restore", at_bank=["first", "retry"])
        refused("has answered", step, api, "confirm_restore", not_at_bank=["first", "retry", "unsent"])
        refused("no seal of batch other", step, api, "confirm_restore", at_bank=["other"])
        office.cli.done("payout", "confirm-restore", "--at-bank", "first,retry", "--not-at-bank", "unsent",
                        "--reason", "call")

        assert list(map(str, api("Subsidies/ListBatches").batches)) == list(map(str, before[:2]))
        assert file(api, "retry") == sent
        office.grant("r02")
        refused("nothing is due", step, api, "draft", "again", month=NOW)
        office.answer("retry", "paid", "paid")
        assert step(api, "draft", "next", month=NEXT).batch.fen == 30_000
        balances = {it.account: it.fen for it in api("Subsidies/ListBatches").accounts}
        assert balances == {"paid": 30_000, f"budget old_age {NOW[:4]}": -30_000}
        refused("no restore waits", step, api, "confirm_restore")


@pytest.mark.parametrize("has_gap", [False, True])
def test_withdrawn_rights_stay_withdrawn(tmp_path, has_gap):
    with running(tmp_path) as office:
        api, cli = office.api, office.cli
        staff = {name: api.account(name, "duty_officer", program=True)
                 for name in ("gone", "shut", "ended", "less", "same")}
        cli.done("retention", "set", "scores", "30d")
        moment = archived(office.config)
        segments = set(tmp_path.glob("backups/*/log/*[0-9]"))
        cli.done("account", "remove", "gone")
        cli.done("account", "lock", "shut")
        cli.done("account", "end", staff["ended"].token.split("_")[1])
        cli.done("account", "set", "less", "--program", "--role", "monitor")
        staff["late"] = api.account("late", "duty_officer", program=True)
        api("Privacy/Erase", resident_key="r03", reason="request")
        api("Privacy/Restrict", resident_key="r04", reason="request")
        api("People/Forget", keys=["r05"], reason="request")
        api("Privacy/PlaceHold", resident_key="r06", reason="order 7")
        api.load(relation=[{"resident_key": "r07", "other_key": "son07", "kind": "child", "consent": False}])
        cli.done("retention", "set", "scores", "forever")
        office.pay("first")
        sent = file(api, "first")
        archived(office.config)
        if has_gap:
            done(backup("now", config=office.config))
            office.site.kill(1)
            for segment in set(tmp_path.glob("backups/*/log/*[0-9]")) - segments:
                segment.unlink()

        statement = office.restore("backup", "restore", "--at", moment)
        api = office.api
        assert ("NOT READ" in statement) == has_gap
        assert all(word in statement for word in ("gone", "shut", "less", "late", "r03", "r04", "r05", "r06", "son07"))
        assert [name for name, it in staff.items() if cli.get("/v1/alerts", it.token)[0] == 200] == ["same"]
        names = {it["resident_key"]: it.get("name_mask") for it in cli.sql("FROM resident")}
        assert not {"r03", "r04"} & set(names) and names["r05"] is None and names["r06"]
        refused("legal hold", api, "Privacy/Erase", resident_key="r06", reason="request")
        assert cli.sql("SELECT other_key FROM relation WHERE NOT consent") == [{"other_key": "son07"}]
        periods = json.loads(cli.done("retention", "show", "--format", "json"))["periods"]
        assert {it["keep"] for it in periods} == {"forever"}
        log = cli.sql("FROM access_log ORDER BY seq")
        assert [it["hash"] for it in log[:-1]] == [it["previous_hash"] for it in log[1:]]
        assert "carried over: account gone stays removed" in [it["detail"] for it in log]
        assert has_gap or ("owner", "remove") in [(it["who"], it["action"]) for it in log]
        step(api, "confirm_restore", at_bank=["first"])
        assert file(api, "first") == sent


def test_nobody_is_left_without_help_and_no_id_is_used_twice(tmp_path):
    def needs_help(key):
        office.api("FieldWork/RecordVisit", visit_id=key, resident_key=key, happened_us=time.time_ns() // 1000,
                   finding="needs_help", note="no heating")
        return office.api("Tasks/List", list="open", about=key, kind="needs_help").tasks[0]

    def correct():
        return office.api("People/Correct", resident_key="r01", values={"dwelling.floor": "4"}, reason="seen")

    with running(tmp_path) as office:
        api, cli = office.api, office.cli
        api("Cluster/SetChannel", name="wrong", settings='{"robot": {"service": "wecom", "url_file": "url"}}',
            secrets={"url": f"http://127.0.0.1:{office.site.port(1) + 3}/"})
        rules = json.loads(api("Rules/Get").text)
        no_gas = [it for it in rules["alerts"] if it["kind"] != "gas"]
        api("Rules/Push", text=json.dumps(rules | {"version": rules["version"] + 1, "alerts": no_gas}),
            accept_uncovered=True)
        moment = archived(office.config)
        api("Rules/Push", text=json.dumps(rules | {"version": rules["version"] + 2}))
        api("Cluster/SetChannel", name="wrong", accept_uncovered=True)
        api("Events/Append", events=[sos("d02")])
        (case,) = api("Alerts/List").alerts
        waiting, asked = needs_help("r03"), needs_help("r04")
        api("Tasks/Step", task_id=asked.task_id, step="done", note="repaired")
        api("Feeds/SetDevice", device_id="d05", resident_key="r06", is_worn=True)
        lost = correct().correction_id
        archived(office.config)

        statement = office.restore("backup", "restore", "--at", moment)
        api = office.api
        for line in (f"carried over: the open case {case.alert_id}, sos at w02", "channel wrong stays removed",
                     f"carried over: the request for help {waiting.task_id} of r03", "uncovered: gas_leak by gas",
                     "undone: device d05: dwelling_id is w05 again, not w06; wearer_key is empty again, not r06"):
            assert line in statement
        assert "wrong" not in str(api("Cluster/ListChannels"))
        assert [it.alert_id for it in api("Alerts/List").alerts] == [case.alert_id]
        assert cli.sql("SELECT alert_id FROM alert") == [{"alert_id": case.alert_id}]
        assert cli.sql("SELECT task_id, note FROM task") == [{"task_id": waiting.task_id, "note": "no heating"}]
        api("Alerts/Act", alert_id=case.alert_id, action="ack")
        assert needs_help("r07").task_id > asked.task_id and correct().correction_id > lost
        assert not cli.sql("FROM access_log WHERE action = 'restore' AND contains(detail, 'r03')")


def test_a_class_that_was_raised_stays_raised(tmp_path):
    with running(tmp_path) as office:
        declare = ("site", "column", "resident.psychosis", "--title", "精神障碍", "--type", "boolean", "--class")
        office.cli.done(*declare, "personal")
        moment = archived(office.config)
        office.cli.done(*declare, "sensitive")
        archived(office.config)
        statement = office.restore("backup", "restore", "--at", moment)
        assert "carried over: the class sensitive of resident.psychosis" in statement
        assert "sensitive" in office.cli.done("site", "list", "--format", "json")


def given_ids(office, held):
    """Makes one more of everything that has an id."""
    api = office.api
    office.grant("r02")
    api("Subsidies/StepClaim", action="hold", claim_id="r00", month=NEXT, reason="in hospital")
    api("Privacy/PlaceHold", resident_key=held, reason="order 7")
    correction = api("People/Correct", resident_key="r01", values={"dwelling.floor": "4"}, reason="seen")
    office.cli.wait_recorded()
    decisions = [it["decision_id"] for it in office.cli.sql("FROM benefit_decision ORDER BY seq DESC LIMIT 2")]
    letters = [re.search(r"〕(\d+)号", api("Subsidies/GetPaper", decision_id=it).text)[1] for it in decisions]
    hold = max(it.id for it in api("Privacy/GetRetention").holds)
    return {*decisions, *letters, ("hold", hold), ("import", correction.correction_id)}


@pytest.mark.parametrize("has_archive", [True, False])
def test_decisions_letters_holds_and_imports_get_new_ids(tmp_path, has_archive):
    with running(tmp_path) as office:
        keys = shutil.copy(office.site.keys(1), tmp_path)
        office.cli.done("cluster", "backup", "--out", tmp_path / "whole", "--keys", keys)
        moment = archived(office.config)
        lost, head = given_ids(office, "r06"), office.api("Scores/GetLedgerHead")
        archived(office.config)
        if has_archive:
            statement = office.restore("backup", "restore", "--at", moment)
            assert f"undone: entries 3 to {head.seq} of the ledger" in statement
        else:
            office.restore("cluster", "restore", tmp_path / "whole")

        new = given_ids(office, "r07")
        assert len(new) == len(lost) == 6 and not new & lost
        office.cli.done("audit", "verify", *(("--head", head.hash.hex()) if has_archive else ()))
        numbers = [it["seq"] for it in office.cli.sql("FROM benefit_decision ORDER BY seq")]
        assert numbers == ([1, 2, 5, 6] if has_archive else [1, 2, 3, 4])


def test_a_whole_backup_knows_no_later_batch_and_still_holds_payouts(tmp_path):
    with running(tmp_path) as office:
        keys = shutil.copy(office.site.keys(1), tmp_path)
        office.cli.done("cluster", "backup", "--out", tmp_path / "whole", "--keys", keys)
        assert "lost and unknown" in office.restore("cluster", "restore", tmp_path / "whole")
        assert "confirm-restore" in office.cli.run("payout", "list").stderr
        refused("since a restore", office.pay, "first")
        step(office.api, "confirm_restore")
        office.pay("first")
