"""A check-in by every way to ask, and notices that fit their providers. Those are stand-ins on loopback."""

import json
import queue
import re
import signal
import subprocess
import threading
import time
from contextlib import ExitStack

import pytest
from api_client import Api, load_district, sos
from connected import WITHIN_S, logs, restarted
from launcher import until
from mosquitto import mosquitto
from notice_receivers import HOOK_KEY, SECRET, Gateways
from plain_http import serving
from secure_cluster import secure_cluster, token_of
from small_models import activate, stillness_model

TOKEN, STAFF, HOMES = "0123456789abcdef", "19900000099", 12
CHANNELS = """
    [[outbox.channels]]
    name = "ivr"
    regions = ["990201001001"]
    [outbox.channels.call]
    url = "URL"
    aliyun_ivr = { access_key_id = "dummy", caller = "4001", start_code = "T1", well_code = "T2", help_code = "T3" }
    secret_file = "FOLDER/secret"
    body = '{"name": "${residents}"}'
    code = "/Code"
    success = ["OK"]
    callback = { token_file = "FOLDER/token" }
    [[outbox.channels]]
    name = "voice"
    regions = ["990201002001"]
    [outbox.channels.call]
    url = "URL/voice"
    body = '{"to": "${phone}", "ref": "${reference}"}'
    success = []
    callback = { token_file = "FOLDER/token", reference = "/ref", key = "/digits", statuses = { "7" = "picked_up" } }
    [[outbox.channels]]
    name = "sms"
    [outbox.channels.sms]
    url = "URL"
    aliyun = { access_key_id = "dummy", sign_name = "区民政", template_code = "SMS_1" }
    secret_file = "FOLDER/secret"
    body = '{"kind": "${kind}", "name": "${residents}", "code": "${token}"}'
    code = "/Code"
    success = ["OK"]
    callback = { token_file = "FOLDER/token" }
    [[outbox.channels]]
    name = "chat"
    robot = { service = "wecom", url_file = "FOLDER/robot" }
    [[outbox.channels]]
    name = "watch"
    mqtt = { address = "127.0.0.1:PORT", topic = "watch/${device}/ask" }
"""


def own(home):
    return f"199000001{home}"


def son(home):
    return f"199000002{home}"


class Site:
    def __init__(self, secure, gateways, broker, nodes):
        self.secure, self.gateways, self.broker, self.nodes, self.api = secure, gateways, broker, nodes, Api(secure)

    def policy(self, resident_s=600, family_s=600, more=""):
        text = f"""version = {self.api("Alerts/GetLinkage").version + 1}
            [check_in]
            stillness = {{ resident_s = {resident_s}, family_s = {family_s} }}
            {more}"""
        self.api("Alerts/SetLinkage", toml=text)

    def send(self, device, kind, **more):
        self.api.http("POST /v1/events", sos(device) | {"kind": kind} | more)

    def still(self, home, score=0.9):
        """Has the model of stillness give a home this score."""
        self.send(f"d{home}", "humidity", value=100 * score)
        stored = f"SELECT arg_max(score, log_index) AS score FROM score WHERE entity = 'w{home}'"
        until(lambda: self.secure.sql(stored) == [{"score": pytest.approx(score)}], "it is scored", WITHIN_S)

    def case(self, home, is_so=lambda _: True):
        def find():
            found = (it for it in self.api("Alerts/List").alerts if it.dwelling_id == f"w{home}" and is_so(it))
            return next(found, None)

        case = until(find, f"the case of w{home}", WITHIN_S, lambda: f"{self.api('Alerts/List')} {logs(self.nodes)}")
        return self.api("Alerts/List", alert_id=case.alert_id).alerts[0]

    def sent(self, **fields):
        """The first request to a provider that has these fields."""
        found = lambda: next((it for it in self.gateways.sent if fields.items() <= it.items()), None)  # noqa: E731
        return until(found, str(fields), WITHIN_S, lambda: f"{self.gateways.sent} {logs(self.nodes)}")

    def post(self, path, body, node=0):
        """As a provider or a relative does, without signing in."""
        return self.secure.get(path, posted=body, node=node)

    def report(self, channel, body, node=0):
        status, answer = self.post(f"/v1/channels/{channel}?token={TOKEN}", body, node)
        assert (status, json.loads(answer)["code"]) == (200, 0)


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("check-in")
    homes = [f"{at:02}" for at in range(HOMES)]
    with secure_cluster(folder, nodes=3, flags=("--bare",)) as secure:
        api = Api(secure)
        load_district(api, HOMES - 1, 1)
        api.load(rescue_note=[{"resident_key": f"r{home}", "check_in": True} for home in homes],
                 address=[{"dwelling_id": "w08", "text": "很长" * 20 + "小区3栋101室"}],
                 resident=[{"resident_key": f"r08{at}", "household_id": "h08", "name_mask": "欧阳**",
                            "birth_ym": "1940-01"} for at in "abcde"])
        api.load(device=[{"device_id": f"watch{it}", "dwelling_id": f"w{it}", "kind": "wear"} for it in ("03", "06")])
        # The residents of w03 to w06 have no telephone, and neither have the sons of w05 and w06.
        phones = {f"r{it}": own(it) for it in homes if it not in ("03", "04", "05", "06")}
        phones |= {f"son{it}": son(it) for it in homes if it not in ("05", "06")} | {"centre": STAFF}
        for key, phone in phones.items():
            api("People/SetIdentity", key=key, phones=[phone])
        activate(secure, stillness_model(folder, "still"), api.account("sam", "data_scientist").login)
    with ExitStack() as stack:
        gateways = stack.enter_context(serving(Gateways, sent=[], refusals={}))
        broker, url = stack.enter_context(mosquitto(folder)), f"http://127.0.0.1:{gateways.server_port}"
        for name, text in {"secret": SECRET, "token": TOKEN, "robot": f"{url}/robot", "hook": HOOK_KEY}.items():
            (folder / name).write_text(text)
        channels = CHANNELS.replace("URL", url).replace("FOLDER", str(folder)).replace("PORT", str(broker.port))
        outbox = 'answer_url = "https://care.example"\nconsole_url = "https://desk.example/"'
        yield Site(secure, gateways, broker, stack.enter_context(restarted(secure, channels, outbox)))


def test_picking_up_is_no_answer_and_the_first_key_closes_the_case(site):
    site.policy()
    site.still("00")
    call = site.sent(action="IvrCall", CalledNumber=own("00"))
    assert (call["MenuKeyMap.1.Key"], call["MenuKeyMap.1.Code"], call["StartCode"]) == ("1", "T2", "T1")
    assert len(call["OutId"]) <= 15
    report = {"out_id": call["OutId"], "status_code": "200000", "duration": "9", "dtmf": ""}
    for wrong in ("/v1/channels/ivr", f"/v1/channels/ivr?token={TOKEN}0", f"/v1/channels/chat?token={TOKEN}"):
        assert site.post(wrong, [report | {"dtmf": "1"}])[0] == 401
    site.report("ivr", [report, report | {"out_id": "unknown"}], node=1)
    case = site.case("00")
    assert (case.check_in.asking, case.rings, case.told[0].receipt) == ("resident", False, "picked_up")
    site.report("ivr", [report | {"dtmf": "1"}], node=2)
    assert (site.case("00").closed_as, site.case("00").check_in.result) == ("false_alarm", "well")
    rows = site.secure.sql("SELECT result, actor, via FROM check_in WHERE resident_key = 'r00'")
    assert rows == [{"result": "well", "actor": "r00", "via": "ivr"}]
    assert not [it for it in site.gateways.sent if son("00") in it.values()]


def test_the_second_key_at_any_gateway_rings_at_once(site):
    site.policy()
    site.still("11")
    reference = site.sent(to=own("11"))["ref"]
    site.report("voice", {"ref": reference, "status": 7})
    assert site.case("11").told[0].receipt == "picked_up"
    site.report("voice", f"ref={reference}&digits=2".encode())
    case = site.case("11")
    assert (case.rings, case.severity, case.level) == (True, "critical", 3)


def test_a_number_over_its_limit_is_not_called(site):
    site.policy(more="call_limits = [{ calls = 1, within_s = 86400 }]")
    site.still("01")
    site.report("ivr", [{"out_id": site.sent(CalledNumber=own("01"))["OutId"], "dtmf": "1"}])
    site.still("01", score=0.0)
    site.still("01")
    site.case("01", lambda it: it.check_in.asking == "family")
    assert len([it for it in site.gateways.sent if it.get("CalledNumber") == own("01")]) == 1


def test_the_first_number_that_can_be_dialled_is_called_although_the_lines_are_busy(site):
    site.policy(more="call_limits = [{ calls = 1, within_s = 86400 }]")
    site.api("People/SetIdentity", key="r02", phones=["55550001", "057155550002", own("02")])
    refusals = {"057155550002": ["isv.MOBILE_NUMBER_ILLEGAL"] * 3, own("02"): ["isp.SYSTEM_ERROR"] * 2}
    site.gateways.refusals.update(refusals)
    site.still("02")
    site.sent(CalledNumber=own("02"))
    assert not any(refusals.values()) and "55550001" not in [it.get("CalledNumber") for it in site.gateways.sent]
    assert site.case("02").check_in.asking == "resident"


def test_a_watch_is_asked_by_mqtt_and_answers_with_an_event(site):
    site.policy()
    command = f"mosquitto_sub -h 127.0.0.1 -p {site.broker.port} -q 1 -t watch/watch03/ask".split()
    with subprocess.Popen(command, env=site.broker.environment, stdout=subprocess.PIPE, text=True) as watch:
        try:
            messages = queue.Queue()
            threading.Thread(target=lambda: [messages.put(it) for it in watch.stdout], daemon=True).start()
            until(lambda: site.api("Cluster/TestChannel", name="watch", to="watch03").delivered, "it has subscribed")
            messages.get(timeout=WITHIN_S)
            site.still("03")
            assert json.loads(messages.get(timeout=WITHIN_S))["kind"] == "inactivity"
        finally:
            watch.kill()
    site.send("watch03", "heartbeat", attributes={"check_in": "well"})
    assert site.case("03").outcome == "well"


def test_a_relative_answers_by_a_link_that_nobody_can_guess(site):
    site.policy()
    site.still("04")
    message = site.sent(PhoneNumbers=son("04"))
    assert message["kind"] == "长时间无活动（平安确认）"
    link = f"/check-in/{message['code']}"
    forged = link[:-1] + ("b" if link.endswith("a") else "a")
    assert site.post(forged, b"answer=well")[0] == site.post(forged, None)[0] == 404
    status, page = site.post(link, None)
    assert (status, "<form" in page, "王" in page) == (200, True, False)
    assert site.case("04").check_in.asking == "family"
    assert site.post(link, b"answer=well")[0] == 200
    assert site.case("04").outcome == "well"
    assert site.post(link, b"answer=help")[0] == 200
    site.case("04", lambda it: it.rings and it.closed_us == 0)


@pytest.mark.parametrize("home", ["05", "06"])
def test_where_nobody_can_be_asked_the_staff_hear_without_waiting(site, home):
    """The watch of w06 is not connected."""
    site.policy()
    site.still(home)
    case = site.case(home, lambda it: it.turn > 1)
    assert case.rings and case.check_in.result == "unreachable"
    site.sent(link=f"https://desk.example/#/desk/{case.alert_id}")


def test_an_sms_fits_says_step_and_place_and_has_its_receipt_on_the_case(site):
    site.send("d08", "sos")
    message = site.sent(PhoneNumbers=STAFF, kind="紧急呼叫")
    assert "3栋101室 王**" in message["name"]
    headers = site.api.http(f"GET /check-in/{message['code']}", status=303)[1]
    assert headers["location"] == f"https://desk.example/#/desk/{site.case('08').alert_id}"
    assert site.post(f"/check-in/{message['code']}", b"answer=well")[0] == 404
    status, page = site.post(f"/check-in/{site.sent(PhoneNumbers=son('08'))['code']}", None)
    assert status == 200 and "已转值班人员处理" in page
    site.report("sms", [{"out_id": message["OutId"], "success": True, "err_code": "DELIVERED"}])
    site.report("sms", [{"out_id": site.sent(PhoneNumbers=son("08"))["OutId"], "success": False}])
    case = site.case("08", lambda it: it.turn > 1 and all(told.reached_us for told in it.told))
    assert {it.person: it.receipt for it in case.told if it.receipt} == {"centre": "received", "son08": "failed"}
    for action, outcome in (("ack", ""), ("feedback", "test"), ("close", "")):
        site.api("Alerts/Act", alert_id=case.alert_id, action=action, outcome=outcome)
    site.sent(PhoneNumbers=son("08"), kind="紧急呼叫（办结）")


@pytest.mark.parametrize(("channel", "to"), [("sms", STAFF), ("ivr", STAFF), ("chat", "")])
def test_a_test_notice_passes_where_an_alarm_does(site, channel, to):
    answer = site.api("Cluster/TestChannel", name=channel, to=to)
    assert answer.delivered, answer.error


def test_the_case_shows_the_key_holder_and_hides_what_is_above_the_role(site):
    officer = site.api.account("officer", "duty_officer", program=True)
    site.api.load(health_summary=[{"resident_key": "r09", "hearing": 3}])
    site.api("FieldWork/SetRescueNote", resident_key="r09", medical="服用华法林")
    officer("FieldWork/SetRescueNote", resident_key="r09", key_holder="对门张阿姨 19900000077", advice="有狗")
    site.send("d09", "sos")
    case = site.case("09")
    (whole,), (seen,) = case.rescue, officer("Alerts/List", alert_id=case.alert_id).alerts[0].rescue
    assert (whole.medical, whole.health.hearing, whole.check_in) == ("服用华法林", 3, True)
    assert (seen.advice, seen.medical, seen.health.hearing, "health" in seen.hidden) == ("有狗", "服用华法林", 0, True)
    assert "medical" in officer("FieldWork/GetRescueNote", resident_key="r09").hidden
    assert re.fullmatch(r"对门张阿姨 \S*\*\S*", seen.key_holder)


def test_no_answer_rings_in_time_although_the_leader_dies(site):
    site.policy(resident_s=8, family_s=4)
    site.still("10")
    call = site.sent(CalledNumber=own("10"))
    case = site.case("10", lambda it: it.told[0].reached_us)
    leader = site.api("Cluster/Status").leader_id - 1
    site.nodes[leader].stop(signal.SIGKILL)
    other = (leader + 1) % 3

    def read():
        status, text = site.secure.get("/v1/alerts", token_of(site.secure.owner), node=other)
        return next(it for it in json.loads(text) if it["alert_id"] == case.alert_id) if status == 200 else {}

    until(lambda: read().get("rings"), "it rings", WITHIN_S)
    assert read()["check_in"]["result"] == "unanswered" and time.time() * 1e6 > case.check_in.asked_us + 8e6
    site.report("ivr", [{"out_id": call["OutId"], "dtmf": "1"}], node=other)
    until(lambda: read()["check_in"]["late_answer"] == "well", "the late answer shows", WITHIN_S)
    assert read()["rings"]
