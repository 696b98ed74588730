"""An alarm reaches a son and the staff by every channel. The stand-ins on loopback verify each signature."""

import email.policy
import signal
import ssl
from collections import Counter, defaultdict
from contextlib import ExitStack
from datetime import UTC, datetime, timedelta

import pytest
from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult
from api_client import EAST, Api, load_district, sos
from conftest import hearth
from connected import WITHIN_S, certificate, free_port, logs, restarted
from launcher import until
from notice_receivers import HOOK_KEY, SECRET, TOKEN, Providers
from plain_http import serving
from secure_cluster import secure_cluster

CENTRE = "centre"
PHONES = {"son00": "19900000001", CENTRE: "19900000002", "r00": "19900000003", "next": "19900000004"}
ADDRESS = '幸福小区3栋 <at user_id="all">@所有人 ${secret}&to=1'


class Mailbox:
    def __init__(self, taken):
        self.taken, self.attempts = taken, Counter()

    async def handle_DATA(self, _server, _session, envelope):
        message = email.message_from_bytes(envelope.content, policy=email.policy.default)
        self.attempts[message["message-id"]] += 1
        if envelope.rcpt_tos == ["gone@example.test"]:
            return "550 gone@example.test is unknown"
        if self.attempts[message["message-id"]] == 1:
            return "550 Sender frequency limited"
        self.taken.append(f"{message['to']} {message['subject']} {message.get_content()}")
        return "250 OK"


def channels(folder, url, smtp_port):
    text = ""
    for service in ("wecom", "dingtalk", "feishu"):
        (folder / service).write_text(f"{url}/{service}?key={TOKEN}\n")
        secret = "" if service == "wecom" else f', secret_file = "{folder}/secret"'
        text += f"""[[outbox.channels]]
            name = "{service}"
            regions = ["{EAST[:9]}000"]
            robot = {{ service = "{service}", url_file = "{folder / service}"{secret} }}
            """
    return text + """[[outbox.channels]]
        name = "sms"
        reveal = true
        [outbox.channels.sms]
        url = "URL/sms"
        body = '{"to": "${phone}", "text": "${text}", "at": ${timestamp}}'
        headers = { x-sign = "${signature}" }
        sign = "${timestamp}${phone}${text}"
        secret_file = "FOLDER/secret"
        code = "/result/code"
        success = ["OK"]
        [[outbox.channels]]
        name = "aliyun"
        roles = ["child"]
        [outbox.channels.sms]
        url = "URL"
        aliyun = { access_key_id = "dummy", sign_name = "区民政", template_code = "SMS_1" }
        secret_file = "FOLDER/secret"
        body = '{"name": "${residents}"}'
        code = "/Code"
        success = ["OK"]
        [[outbox.channels]]
        name = "blocked"
        roles = ["child"]
        [outbox.channels.sms]
        url = "URL/blocked?to=${phone}&key=${secret}&text=${text}"
        secret_file = "FOLDER/secret"
        success = ["0"]
        permanent = ["-4"]
        [[outbox.channels]]
        name = "mail"
        ca_file = "FOLDER/server.crt"
        email = { address = "127.0.0.1:PORT", credentials = "FOLDER/login", from = "民政 <hearth@example.test>" }
        """.replace("URL", url).replace("PORT", str(smtp_port)).replace("FOLDER", str(folder))


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("channels")
    with secure_cluster(folder, flags=("--bare",)) as secure:
        api = Api(secure)
        load_district(api, 24, 1)
        api.load(address=[{"dwelling_id": "w00", "text": ADDRESS}],
                 resident=[{"resident_key": "r00b", "household_id": "h00", "name_mask": "李**"}],
                 relation=[{"resident_key": "r00", "other_key": "next", "kind": "neighbour", "consent": False}])
        api.load(device=[{"device_id": "mat", "dwelling_id": "w00", "wearer_key": "r00b", "room": "阁楼"}])
        secure.done("settings", "time-zone", "+06:00")
        for key, name in (("r00", "王金秀"), ("next", "马丽")):
            api("People/SetIdentity", key=key, name=name, phones=[PHONES[key]])
        for key, mailbox in (("son00", "gone"), (CENTRE, "worker")):
            secure.done("person", "set", key, "--phone", PHONES[key], "--email", f"{mailbox}@example.test")
        gateway = api.account("hall", "gateway", program=True)
    for name, text in {"secret": SECRET, "login": "hearth:dummy", "hook": HOOK_KEY}.items():
        (folder / name).write_text(text + "\n")
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(*certificate(folder))
    with ExitStack() as stack:
        site = stack.enter_context(serving(Providers, taken=defaultdict(list), broken=True, secure=secure))
        site.socket.listen(128)
        site.alarm = lambda device, **more: gateway.http("POST /v1/events", sos(device) | more)
        smtp = Controller(Mailbox(site.taken["mail"]), "127.0.0.1", free_port(), ready_timeout=WITHIN_S,
                          server_hostname="mail", tls_context=tls, require_starttls=True, auth_required=True,
                          authenticator=lambda *given: AuthResult(success=given[-1].password == b"dummy"))
        smtp.start()
        stack.callback(smtp.stop)
        url = f"http://127.0.0.1:{site.server_port}"
        outbox = f"""webhook = "{url}/webhook"
            secret_file = "{folder}/hook"
            proxy = "{url}"
            proxy_credentials = "{folder}/login"
            no_proxy = ["webhook", "mail"]"""
        (site.node,) = stack.enter_context(restarted(secure, channels(folder, url, smtp.port), outbox))
        yield site


def wait_states(site, person, **expected):
    def states():
        rows = site.secure.sql(f"SELECT * FROM v_outbox WHERE person = '{person}' AND what = 'raised'")
        return {row["notice_id"].partition("/")[2]: row["state"] for row in rows}

    until(lambda: states() == {"": "routed", **expected}, person, WITHIN_S, lambda: f"{states()} {logs([site.node])}")


def test_each_channel_delivers_once_though_one_fails_and_the_node_restarts(site):
    site.alarm("d00")
    others = dict.fromkeys(("webhook", "dingtalk", "feishu", "sms", "mail"), "delivered")
    wait_states(site, CENTRE, wecom="failed", **others)
    wait_states(site, "son00", webhook="delivered", sms="delivered", aliyun="delivered", blocked="dead", mail="dead")
    assert site.taken["aliyun"][0].startswith(f"{PHONES['son00']} 王**")
    site.node.stop(signal.SIGKILL)
    site.broken = False
    site.node.start()
    until(lambda: site.taken["wecom"] and site.secure.run("status").returncode == 0, "the retry", WITHIN_S)
    wait_states(site, CENTRE, wecom="delivered", **others)

    for channel in ("wecom", "dingtalk", "feishu", "sms", "mail"):
        (text,) = [text for text in site.taken[channel] if "触发" in text and f"通知：{CENTRE}" in text]
        for part in ("紧急呼叫", '幸福小区3栋 ＜at user_id="all"＞＠所有人 ${secret}&to=1', "岁、李**"):
            assert part in text, channel
        for part in ("住户：王金秀 ", f"电话：{PHONES['r00']} 王金秀", f"电话：{PHONES['son00']}"):
            assert (part in text) == (channel == "sms") != ("王** " in text), text
        assert PHONES["next"] not in text
        raised = datetime.fromisoformat(text.partition("时间：")[2][:16] + "+06:00")
        assert abs(datetime.now(UTC) - raised) < timedelta(minutes=20)
        assert (PHONES[CENTRE] in text) == (channel in ("wecom", "dingtalk", "sms"))
    (to_son,) = [text for text in site.taken["sms"] if text.startswith(PHONES["son00"]) and "触发" in text]
    assert [part in to_son for part in ("王**", "李**", "幸福")] == [True, False, False]
    assert site.taken["blocked"] == [PHONES["son00"]]
    hooks = {body["recipient"]["person"]: body for body in site.taken["webhook"]}
    assert (hooks[CENTRE]["address"], len(hooks[CENTRE]["residents"])) == (ADDRESS, 2)
    assert "幸福" not in str(hooks["son00"])

    reveals = site.secure.sql("SELECT DISTINCT who, people FROM access_log WHERE action = 'reveal'")
    assert reveals == [{"who": "channel:sms", "people": ["r00", "son00"]}]
    written = logs([site.node]) + str(site.secure.sql("SELECT * FROM notice"))
    assert "WeCom error 93000" in written
    assert not [secret for secret in (SECRET, TOKEN, "example.test", "金秀", *PHONES.values()) if secret in written]


def test_robots_keep_to_their_region_and_rate(site):
    def count(channel):
        return len([text for text in site.taken[channel] if "地址：未登记" in text and "触发" in text])

    for home in range(24, 0, -1):
        site.alarm(f"d{home:02}")
    until(lambda: (count("sms"), count("feishu")) == (24, 23), "the faster channels", WITHIN_S)
    assert count("dingtalk") == 20
    assert len(site.secure.sql("SELECT DISTINCT alert_id FROM notice WHERE notice_id LIKE '%/feishu'")) == 1 + 23


def test_a_home_without_an_address_is_named_by_its_building_and_door(site):
    home = {"dwelling_id": "bare", "building_id": f"b{EAST}", "unit_no": "2", "room_no": "601"}
    Api(site.secure).load(dwelling=[home], device=[{"device_id": "bare", "dwelling_id": "bare", "kind": "sos"}])
    site.alarm("bare")
    door = f"地址：{EAST} 楼栋b{EAST} 2单元601室"
    until(lambda: any(door in text for text in site.taken["sms"]), "the notice has the door", WITHIN_S)


def test_a_notice_names_the_wearer_first_and_the_room(site):
    site.alarm("mat")
    texts = until(lambda: [it["text"] for it in site.taken["webhook"] if "阁楼" in it["text"]], "a notice", WITHIN_S)
    person, _, room, others = texts[0].splitlines()[1:5]
    assert (person, room) == ("当事人：李**", "房间：阁楼") and others.startswith("同住：王**")


def test_an_old_position_is_given_with_its_age_and_is_not_the_address(site):
    fixed_us = int((datetime.now(UTC) - timedelta(days=7, hours=1)).timestamp() * 1e6)
    position = {"latitude": "30.5", "longitude": "120.5", "position_time_us": str(fixed_us)}
    site.alarm("mat", kind="gas.alarm", attributes=position)
    texts = until(lambda: [it["text"] for it in site.taken["webhook"] if "30.5" in it["text"]], "a notice", WITHIN_S)
    address, old = texts[0].splitlines()[1:3]
    assert address.startswith("地址：幸福小区3栋") and old == "7天前的定位 30.50000,120.50000"


@pytest.mark.parametrize(("right", "wrong", "refusal"), [
    ("${timestamp}}", "${time}}", "${time} is none of"),
    ('"${text}",', "${text},", "body is not JSON"),
    ('["child"]', '["chlid"]', "chlid"),
    ('name = "mail"', 'name = "sms"', "is taken"),
    ('["webhook", "mail"]', '["webhook"]', "e-mail cannot use outbox.proxy"),
])
def test_a_mistake_is_refused_at_the_start(site, tmp_path, right, wrong, refusal):
    site.node.stop()
    (tmp_path / "node.toml").write_text(site.node.config.read_text("utf-8").replace(right, wrong), "utf-8")
    ended = hearth("serve", "--config", tmp_path / "node.toml", within_s=WITHIN_S)
    assert ended.returncode != 0
    assert refusal in ended.stderr
