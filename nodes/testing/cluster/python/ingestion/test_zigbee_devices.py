"""The Zigbee2MQTT profile against every detector and emergency button that the bridge's own library defines."""

import json
import re
import subprocess

import pytest
from api_client import Api, load_district
from conftest import REPOSITORY
from secure_cluster import secure_cluster

DEFINITIONS = """
const { prepareDefinition } = require("zigbee-herdsman-converters");
const all = require("zigbee-herdsman-converters/devices/index").default.map(prepareDefinition);
const exposes = (it) => (typeof it.exposes === "function" ? it.exposes({ isDummyDevice: true }, {}) : it.exposes);
console.log(JSON.stringify(all.map((it) => ({ model: it.model, description: it.description, exposes: exposes(it) }))));
"""
# By the kind in the register: the words of a description, the property that gives it away, and the case.
DANGERS = {
    "smoke": (r"smoke|heat (alarm|detect|sensor)", r"smoke(_alarm_\d|_state|_sensor_state)?|heat", "smoke"),
    "co": (r"monoxide|\bco (alarm|sensor|detect)", r"carbon_monoxide(_alarm_\d)?|co_state", "carbon_monoxide"),
    "gas": (r"gas (alarm|sensor|detect|leak)", r"gas(_alarm_\d|_sensor_state)?", "gas_leak"),
    "water": (r"water leak|flood (sensor|detect|alarm)|leak(age)? (sensor|detect|alarm)", r"water_leak(_alarm_\d)?",
              "water_leak"),
    "fall": (r"\bfall\b", r"fall(_down)?_status", "fall"),
    "sos": (r"\bsos\b|panic|emergency button", r"sos(_alarm)?", "sos"),
}
QUIET = ["normal", "none", "ok", "Ok", "safe", "unoccupied", "inactive", "stop", "water_leakage_no", "high"]
SOUNDING = {"alarm", "fall", "fall_alarm", "falling", "sos", "emergency", "panic", "single", "water_leakage_yes"}
PUBLISHED = 1


@pytest.fixture(scope="module")
def devices():
    """Each danger device's model, kind and published properties."""
    printed = subprocess.check_output(["node", "-e", DEFINITIONS], cwd=REPOSITORY / ".ci/js")
    found = []
    for device in json.loads(printed):
        fields = [it for it in device["exposes"] if it.get("access", 0) & PUBLISHED and "property" in it]
        states = [it["property"] for it in fields if it["type"] in ("binary", "enum")]
        named = [kind for kind, (_, name, _) in DANGERS.items() if any(re.fullmatch(name, it) for it in states)]
        described = [kind for kind, (words, *_) in DANGERS.items() if re.search(words, device["description"], re.I)]
        found += [(device["model"], kind, fields) for kind in named or described[:1]]
    assert len(found) > 200 and {kind for _, kind, _ in found} == set(DANGERS)
    return found


@pytest.fixture(scope="module")
def preview(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("zigbee"), flags=("--bare",)) as secure:
        load_district(api := Api(secure), 1, 0)
        api.load(device=[{"device_id": kind, "dwelling_id": "w00", "kind": kind} for kind in DANGERS])

        def read(kind, message):
            shown = api("Sources/Preview", settings={"profile": "zigbee2mqtt"}, topic=f"zigbee2mqtt/{kind}",
                        message=json.dumps(message))
            return {case.kind for case in shown.cases}, list(shown.problems)

        yield read


def at_rest(fields):
    """The state of a healthy device. What can be set is switched on, and what is measured is a little above 0."""
    message = {"linkquality": 90}
    for it in fields:
        name, is_setting = it["property"], it["access"] & 2
        if it["type"] == "binary":
            is_on = is_setting and not re.search(r"test|^alarm$", name)
            message[name] = it["value_on" if is_on else "value_off"]
        elif it["type"] == "numeric":
            message[name] = 90 if "battery" in name else 2
        elif it["type"] == "enum" and name != "action":
            message[name] = next((word for word in QUIET if word in it["values"]), None)
    return message


def alarms(fields):
    """Each property and value by which a device may say that it sounds."""
    for it in fields:
        if it["type"] == "binary" and not it["access"] & 2:
            yield it["property"], it["value_on"]
        elif it["type"] == "enum" and not it["access"] & 2:
            yield from ((it["property"], word) for word in it["values"] if word in SOUNDING)


def test_no_healthy_device_opens_a_case_or_is_not_understood(devices, preview):
    found = {model: preview(kind, at_rest(fields)) for model, kind, fields in devices}
    assert {model: it for model, it in found.items() if it != (set(), [])} == {}


def test_the_alarm_of_every_device_opens_its_case(devices, preview):
    missed = []
    for model, kind, fields in devices:
        _, own_name, case = DANGERS[kind]
        own = [it for it in alarms(fields) if re.fullmatch(own_name, it[0])]
        others = [it for it in alarms(fields) if re.search(r"alarm|action|status|water|leak", it[0])]
        opens = (case in preview(kind, at_rest(fields) | {name: value})[0] for name, value in own or others)
        if not (all(opens) if own else any(opens)):
            missed.append((model, kind, own or others))
    assert missed == []


def test_the_register_decides_what_a_bare_number_and_a_click_are(preview):
    assert preview("gas", {"gas": 45}) == preview("gas", {"gas": True}) == ({"gas_leak"}, [])
    assert preview("sos", {"click": "single"}) == ({"sos"}, [])
    assert not preview("water", {"gas": 4711.2})[0] | preview("sos", {"click": ""})[0] | preview("gas", {"gas": 2})[0]
