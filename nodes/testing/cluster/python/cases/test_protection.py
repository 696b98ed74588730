"""A change that uncovers a danger names it and asks first, and the warning stays until somebody deals with it."""

import json
import os
import pty
import shutil
import socket
import subprocess
from concurrent.futures import ThreadPoolExecutor

import grpc
import pytest
from api_client import EAST, WEST, Api, load_district
from conftest import COMMAND_WITHIN_S, HEARTH, Dev, hearth
from launcher import until
from node import Node
from secure_cluster import secure_cluster, token_of

from hearth import connect
from hearth.refusals import WouldUncoverError

COLD = {"alert": "cold_home", "severity": "minor", "level": 1, "kind": "temperature", "threshold": 10, "below": True,
        "count": 3, "within_s": 3600}


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("protection"), nodes=3) as secure:
        yield secure


@pytest.fixture(scope="module")
def api(site):
    return Api(site)


@pytest.fixture
def rules(api):
    """The set in force, which comes back after the test."""
    first = json.loads(api("Rules/Get").text)
    yield first
    api("Rules/Push", text=following(api, first))
    assert not api("Cluster/GetProtection").uncovered


def following(api, rules):
    return json.dumps(rules | {"version": api("Rules/Get").version + 1})


def without(rules, *kinds):
    return rules | {"alerts": [it for it in rules["alerts"] if it["kind"] not in kinds]}


def lost(answer):
    return {(it.danger, it.means): list(it.lost) for it in answer.uncovered}


def findings(site, among="findings"):
    found = json.loads(site.run("doctor", "--format", "json").stdout)[among]
    return [it for it in found if it["check"] == "protection"]


def warned_of(site):
    return {it["summary"].partition(":")[0] for it in findings(site)}


def at_a_terminal(site, typed, *words):
    keyboard, terminal = pty.openpty()
    os.write(keyboard, typed.encode())
    ended = subprocess.run([HEARTH, *map(str, words)], env={**os.environ, "HEARTH_LOGIN": str(site.owner)}, check=False,
                           stdin=terminal, stderr=terminal, stdout=subprocess.PIPE, timeout=COMMAND_WITHIN_S)
    os.write(terminal, b"<end>")
    shown = b""
    while b"<end>" not in shown:
        shown += os.read(keyboard, 1 << 16)
    os.close(keyboard)
    os.close(terminal)
    return ended.returncode, shown.decode()


def test_a_new_cluster_warns_of_nothing(site, api):
    protection = api("Cluster/GetProtection")
    assert {"gas_leak", "smoke", "sos", "fall", "inactivity"} <= set(protection.covered) and not protection.uncovered
    assert not findings(site) and len(findings(site, "passed")) == 1


def test_a_script_that_pushes_one_rule_is_refused_until_it_says_yes(site, api, rules, tmp_path):
    file = tmp_path / "cold.json"
    file.write_text(following(api, rules | {"alerts": [COLD], "together": [], "inactivity": []}))
    version, refused = api("Rules/Get").version, site.run("rules", "push", file)
    assert refused.returncode == 3 and "sos: no rule" in refused.stderr and "--yes" in refused.stderr
    with pytest.raises(grpc.RpcError, match=r"would leave dangers uncovered .*gas_leak"):
        api("Rules/Push", text=file.read_text())
    status, text = site.get("/v1/rpc/Rules/Push", token_of(site.owner), {"text": file.read_text()})
    assert status == 409 and "would_uncover" in text
    assert api("Rules/Get").version == version and not warned_of(site)
    pushed = site.run("rules", "push", file, "--yes")
    assert pushed.returncode == 0 and "is in force" in pushed.stdout
    assert "gas_leak: no rule opens a case from gas\n" in pushed.stderr
    assert {"gas_leak", "carbon_monoxide", "smoke", "sos", "fall", "inactivity", "heart_low"} <= warned_of(site)
    assert not api("Rules/Push", text=following(api, json.loads(file.read_text()))).uncovered, "nothing more is lost"
    assert "gas_leak" in warned_of(site)


def test_a_terminal_asks_first(site, api, rules, tmp_path):
    file, version = tmp_path / "rules.json", api("Rules/Get").version
    file.write_text(following(api, without(rules, "gas")))
    code, shown = at_a_terminal(site, "\n", "rules", "push", file)
    assert code == 3 and "gas_leak" in shown and "Go ahead?" in shown
    assert api("Rules/Get").version == version and not warned_of(site)
    assert at_a_terminal(site, "y\n", "rules", "push", file)[0] == 0 and warned_of(site) == {"gas_leak"}
    file.write_text(following(api, without(rules, "gas", "co")))
    code, shown = at_a_terminal(site, "", "rules", "push", file, "--yes")
    assert code == 0 and "carbon_monoxide" in shown and "Go ahead?" not in shown
    file.write_text(following(api, rules))
    assert at_a_terminal(site, "", "rules", "push", file) == (0, "<end>")
    assert at_a_terminal(site, "n\n", "model", "kill", "fall_detect")[0] == 3 and not warned_of(site)


def test_what_counts_as_a_loss_of_a_rule(api, rules):
    def changed(kind, *changes):
        own = [it | change for it in rules["alerts"] if it["kind"] == kind for change in changes]
        return rules | {"alerts": without(rules, kind)["alerts"] + own}

    gas = {("gas_leak", "rule"): ["gas"]}
    for new, expected in [
        (without(rules, "gas"), gas),
        (changed("gas", {"when": "night"}), gas),
        (changed("gas", {"alert": "gas_trace", "severity": "minor"}), gas),
        (changed("gas", {"threshold": 500}), gas),
        (changed("gas", {"count": 1, "for_s": 86400, "for_cap_s": 0, "slope_per_min": None}), gas),
        (changed("gas", {"count": 21, "for_s": 0, "for_cap_s": 0}), gas),
        (changed("gas", {"count": 3, "for_s": 0, "for_cap_s": 0, "slope_per_min": 1}), gas),
        (changed("gas", {"below": True, "clear": None}), gas),
        (changed("gas", {"count": 3, "for_s": 0, "for_cap_s": 0, "debounce_ms": 600_000, "within_s": 60}), gas),
        (changed("gas", {"count": 20, "for_s": 0, "for_cap_s": 0, "within_s": 1}), gas),
        (changed("gas", {"paging_age_s": 1}), gas),
        (rules | {"flapping": [it | {"mute": True, "changes": 2} for it in rules["flapping"][:1]]}, gas),
        (changed("sos", {"count": 3}), {("sos", "rule"): ["sos"]}),
        (changed("fall", {"count": 30}), {("fall", "rule"): ["fall"]}),
        (changed("gas", {"threshold": 25}), {}),
        (changed("co", {"threshold": 5000}), {("carbon_monoxide", "rule"): ["co"]}),
        (changed("smoke", {"threshold": 500}), {("smoke", "rule"): ["smoke"]}),
        (changed("sos", {"threshold": 2}), {("sos", "rule"): ["sos"]}),
        (without(rules, "help"), {("sos", "rule"): ["help"]}),
        (changed("gas", {"when": "night"}, {"when": "day"}), {}),
        (rules | {"together": []}, {}),
        (without(rules, "water", "tamper"), {}),
    ]:
        version = api("Rules/Get").version
        assert lost(api("Rules/Push", text=following(api, new), ask_first=True)) == expected
        assert api("Rules/Get").version == version + (not expected)
        api("Rules/Push", text=following(api, rules))


def test_an_acknowledgement_names_its_danger_and_lapses(site, api, rules):
    manager, officer = api.account("li", "duty_manager"), api.account("wu", "duty_officer")
    api("Rules/Push", text=following(api, without(rules, "gas", "help")), accept_uncovered=True)
    assert officer.secure.run("protection", "acknowledge", "gas_leak", login=officer.login).returncode == 3
    for dangers in ([], ["smoke"], ["gas_leak", "gas"]):
        with pytest.raises(grpc.RpcError, match="is not an uncovered danger"):
            manager("Cluster/AcknowledgeUncovered", dangers=dangers)
    assert warned_of(site) == {"gas_leak", "sos"}
    assert "acknowledged" in site.done("protection", "acknowledge", "sos", login=manager.login)
    assert warned_of(site) == {"gas_leak"}
    assert "acknowledged by li" in findings(site, "passed")[0]["detail"]
    for node in range(3):
        _, text = site.get("/v1/rpc/Cluster/GetProtection", token_of(site.owner), {}, node)
        assert [it["acknowledged_by"] for it in json.loads(text)["uncovered"]] == ["", "li"]
    entries = api("Access/ReadAccessLog", name="li").entries
    assert [it.object for it in entries if it.action == "acknowledge_uncovered"] == ["sos"]

    api("Rules/Push", text=following(api, without(rules, "help", "sos")), accept_uncovered=True)
    assert [it["summary"] for it in findings(site)] == ["sos: no rule opens a case from sos"]
    api("Rules/Push", text=following(api, rules))
    api("Rules/Push", text=following(api, without(rules, "help")), accept_uncovered=True)
    assert warned_of(site) == {"sos"}


def test_a_safety_model_is_not_stopped_in_silence(site, api, zoo):
    falls = {("fall", "model"): ["fall_detect"]}
    active = next(it for it in api("Models/List", name="fall_detect").models if it.state == "active")
    for step in ({"action": "kill"}, {"action": "retire", "version": active.version}):
        assert lost(api("Models/Change", name="fall_detect", ask_first=True, **step)) == falls
    unload = "POST /v2/repository/models/{model}/unload"
    assert "fall: no model" in str(api.http(unload, {}, status=409, model="fall_detect")[0])
    for service in ("GRPCInferenceService", "ModelRepositoryService"):
        with pytest.raises(grpc.RpcError, match="hearth-accept-uncovered"):
            api(f"{service}/RepositoryModelUnload", model_name="fall_detect")
    assert site.run("model", "kill", "fall_detect").returncode == 3 and not warned_of(site)
    client = connect(site.cluster.grpc, token=token_of(site.owner), ca=site.authority)
    with client, pytest.raises(WouldUncoverError, match="fall: no model"):
        client.model("fall_detect", active.version).retire()
    assert not api("Models/Change", name="fall_risk", action="kill").uncovered, "its case is minor"
    assert "fall: no model" in site.run("model", "kill", "fall_detect", "--yes").stderr
    assert warned_of(site) == {"fall"}
    assert not api("Models/Change", name="fall_detect", action="revive").uncovered and not warned_of(site)
    _, headers = api.http(unload, {}, {"hearth-accept-uncovered": "true"}, model="fall_detect")
    assert "fall: no model" in headers["hearth-warning"] and warned_of(site) == {"fall"}
    api("Models/Change", name="fall_detect", action="revive")
    manifest = shutil.copytree(zoo / "fall_detect_4", site.folder / "fall_detect_5") / "manifest.toml"
    manifest.write_text(manifest.read_text("utf-8").replace('version = "4"', 'version = "5"'), "utf-8")
    site.done("model", "push", manifest.parent, login=site.person("author", "data_scientist"))
    site.done("model", "approve", "fall_detect", 5)
    site.done("model", "activate", "fall_detect", 5, "--force", "--reason", "to roll back from")
    assert not api("Models/Change", name="fall_detect", action="rollback").uncovered, "the other one alerts too"


def test_a_source_takes_the_dangers_of_its_mapping_with_it(site, api):
    add = ("source", "add", "telecom", "--profile", "ctwing", "--property", "g=gas.alarm", "--property", "s=smoke")
    site.done(*add)
    site.done("source", "add", "other", *add[3:])
    narrowed = site.run("source", "update", "telecom", "--property", "s=[]", "--yes")
    assert "smoke: nothing of it arrives from source telecom" in narrowed.stderr and "gas" not in narrowed.stderr
    assert lost(api("Sources/Remove", name="telecom", ask_first=True)) == {("gas_leak", "source"): ["telecom"]}
    assert site.run("source", "remove", "telecom").returncode == 3 and warned_of(site) == {"smoke"}
    assert "gas_leak" in site.run("source", "remove", "telecom", "--yes").stderr
    assert warned_of(site) == {"gas_leak", "smoke"}
    site.done(*add)
    assert not warned_of(site)


def test_a_measurement_does_not_replace_a_sources_alarm(site):
    site.done("source", "add", "both", "--profile", "ctwing", "--property", "g=gas.alarm", "--property", "lel=gas")
    refused = site.run("source", "update", "both", "--property", "g=heartbeat")
    assert refused.returncode == 3 and "from source both+gas.alarm" in refused.stderr


def test_a_bed_that_is_forgotten_at_once_uncovers_stopped_breathing(api, rules):
    asked = api("Rules/Push", text=following(api, rules | {"bed_word_s": 1}), ask_first=True)
    assert ("no_breath", "rule") in lost(asked)


def test_a_button_gets_another_kind_only_after_a_yes(api):
    load_district(api, 1, 0)
    assert lost(api("Feeds/SetDevice", device_id="d00", kind="motion", ask_first=True)) == {("sos", "device"): ["1"]}
    with pytest.raises(grpc.RpcError, match="would leave dangers uncovered"):
        api("Feeds/SetDevice", device_id="d00", kind="motion")
    assert api("Feeds/SetDevice", device_id="d00", kind="sos", room="bedroom").device.kind == "sos"
    for kind in ("motion", "sos"):
        assert api("Feeds/SetDevice", device_id="d00", kind=kind, accept_uncovered=True).device.kind == kind


def test_a_source_drops_a_topic_only_after_a_yes(site):
    with socket.create_server(("127.0.0.1", 0)) as broker:
        site.done("source", "add", "bridge", "--profile", "zigbee2mqtt",
                  "--mqtt", f"127.0.0.1:{broker.getsockname()[1]}")
        site.done("source", "update", "bridge", "--topic", "zigbee2mqtt/#", "--topic", "other/#")
        refused = site.run("source", "update", "bridge", "--topic", "other/#")
        assert refused.returncode == 3 and "smoke" in refused.stderr
        site.done("source", "update", "bridge", "--topic", "other/#", "--yes")
        assert not warned_of(site)


def test_a_channel_is_lost_only_for_those_whom_no_other_reaches(site, api):
    def set_up(name, ask_first=False, **limits):
        settings = json.dumps({"robot": {"service": "wecom", "url_file": "url"}} | limits)
        secrets = {"url": f"https://{site.cluster.http[0]}/robot"}
        return lost(api("Cluster/SetChannel", name=name, settings=settings, secrets=secrets, ask_first=ask_first))

    assert not set_up("duty", roles=["centre"]) and not set_up("spare", roles=["centre"], regions=[EAST, WEST])
    assert not api("Cluster/SetChannel", name="spare").uncovered
    centre = {("notices", "channel"): ["centre"]}
    assert set_up("duty", ask_first=True, roles=["centre"], regions=[EAST]) == centre and not warned_of(site)
    with pytest.raises(grpc.RpcError, match="no channel reaches centre"):
        api("Cluster/SetChannel", name="duty")
    assert lost(api("Cluster/SetChannel", name="duty", accept_uncovered=True)) == centre
    assert warned_of(site) == {"notices"}
    assert not set_up("all")
    until(lambda: not warned_of(site), "another channel has taken over", 30)


def test_of_two_changes_at_once_that_are_harmless_alone_one_is_refused(tmp_path):
    with secure_cluster(tmp_path, flags=("--bare",)) as site, ThreadPoolExecutor() as pool:
        api, settings = Api(site), json.dumps({"robot": {"service": "wecom", "url_file": "url"}})
        for name in "ab":
            api("Cluster/SetChannel", name=name, settings=settings,
                secrets={"url": f"https://{site.cluster.http[0]}/robot"})
        removals = [pool.submit(api, "Cluster/SetChannel", name=name) for name in "ab"]
        [refusal] = [it.exception() for it in removals if it.exception()]
        assert "no channel reaches" in str(refusal)


def test_an_undo_that_takes_alarm_devices_away_needs_a_yes(site, api, tmp_path):
    def loaded(table, *lines):
        (tmp_path / "rows.csv").write_text("\n".join(lines))
        (tmp_path / "feed.toml").write_text(f'feed = "{table}s"\nversion = 1\ndepartment = "x"\ntable = "{table}"')
        if f"{table}s" not in site.done("feed", "list"):
            site.done("feed", "push", tmp_path / "feed.toml")
        site.done("feed", "load", f"{table}s", tmp_path / "rows.csv", "--day", "2026-01-01")
        return api("Imports/List").imports[0].id

    load_district(api, 1, 0)
    building = site.sql("SELECT building_id FROM building LIMIT 1")[0]["building_id"]
    homes = loaded("dwelling", "dwelling_id,building_id", f"flat,{building}")
    devices = loaded("device", "device_id,dwelling_id,kind", "g1,flat,gas", "g2,flat,gas", "b1,flat,sos")
    thermometers = loaded("device", "device_id,dwelling_id,kind", "t1,flat,humidity")
    assert api("Imports/Undo", id=thermometers).state == "undone"
    both = {("gas_leak", "device"): ["2"], ("sos", "device"): ["1"]}
    for each in (homes, devices):
        asked = api("Imports/Undo", id=each, ask_first=True)
        assert (lost(asked), asked.state) == (both, "done")
        with pytest.raises(grpc.RpcError, match="gas_leak: 2 of its devices"):
            api("Imports/Undo", id=each)
        assert site.run("import", "undo", each).returncode == 3
    assert len(site.sql("FROM device WHERE dwelling_id = 'flat'")) == 3
    assert "is undone" in site.done("import", "undo", devices, "--yes")
    assert api("Imports/Undo", id=homes).state == "undone" and not site.sql("FROM device WHERE dwelling_id = 'flat'")


def test_a_webhook_that_leaves_the_configuration_is_missed_after_a_restart(tmp_path):
    def restarted():
        node.stop()
        node.start()
        node.wait_ready()
        listed = json.loads(hearth("protection", "list", "--format", "json", address=node.grpc).stdout)
        return {it["danger"]: it["state"] for it in listed if it["state"] != "covered"}

    dev = Dev(tmp_path, "--bare", nodes=1)
    dev.ready()
    dev.stop()
    node = Node(tmp_path / "node1/node.toml")
    bare, secret = node.config.read_text("utf-8"), tmp_path / "notify.key"
    secret.write_text("whsec_" + "a" * 32)
    secret.chmod(0o600)
    outbox = f'[outbox]\nwebhook = "http://{node.http}/notices"\nsecret_file = "{secret}"\n'
    node.config.write_text(bare.replace("[outbox]\n", outbox) if "[outbox]" in bare else bare + outbox, "utf-8")
    try:
        assert restarted() == {}
        # The leader notes what is covered every second, and an idle log has two entries a second.
        index = node.status()["applied_index"]
        until(lambda: node.status()["applied_index"] > index + 8, "the webhook is noted", 60)
        node.config.write_text(bare, "utf-8")
        assert restarted() == {"notices": "uncovered"}
        assert hearth("protection", "acknowledge", "notices", address=node.grpc).returncode == 0
        assert hearth("cluster", "snapshot", address=node.grpc).returncode == 0
        assert restarted() == {"notices": "acknowledged"}
    finally:
        node.stop()
