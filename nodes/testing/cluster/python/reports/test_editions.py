"""A scheduled report reaches a folder, a bucket, a mailbox, a webhook and a chat once, with its recipient's rights."""

import base64
import email.policy
import json
import signal
from collections import defaultdict
from contextlib import ExitStack
from datetime import datetime, timedelta, timezone
from http.server import BaseHTTPRequestHandler

from aiosmtpd.controller import Controller
from api_client import WEST, Api, load_district
from connected import WITHIN_S, free_port, logs, restarted
from launcher import until
from plain_http import serving
from secure_cluster import secure_cluster, token_of

WORDS = "{ zh = '在册人员', en = 'Residents' }"
REPORT = f"""id = "roll"\ntitle = {WORDS}\nquestion = {WORDS}\ndomain = "population"
sql = "SELECT resident_key FROM v_population WHERE gone_since IS NULL ORDER BY 1"
columns = [{{ name = "resident_key", title = {WORDS} }}]"""


class Receiver(BaseHTTPRequestHandler):
    def do_POST(self):
        self.server.taken[self.path.split("/")[1]].append(self.rfile.read(int(self.headers["content-length"])))
        self.send_response(200)
        self.send_header("etag", '"1"')
        self.end_headers()
        self.wfile.write(b'{"errcode": 0}')

    do_PUT = do_POST


class Mailbox(list):
    async def handle_DATA(self, _server, _session, envelope):
        if "gone@example.test" in envelope.rcpt_tos:
            return "550 5.1.1 no such user"
        self.append(email.message_from_bytes(envelope.content, policy=email.policy.default))
        return "250 OK"


def local_now():
    return datetime.now(timezone(timedelta(hours=8)))


def configuration(folder, url, smtp_port):
    for name, text in {"robot": f"{url}/robot", "key": "dummy\ndummy", "secret": "whsec_" + "A" * 32}.items():
        (folder / name).write_text(text)
    targets = {
        "share": f'folder = "{folder}/share"',
        "mail": 'channel = "mail"\nto = ["gone@example.test", "director@example.test"]',
        "hook": 'channel = "webhook"',
        "chat": 'channel = "chat"',
        "store": f'bucket = {{ endpoint = "{url}", name = "bucket", region = "r", key_file = "{folder}/key" }}',
        "typo": 'channel = "chat"\nschedule = "monthly 1 07:00"\nparameters = { min_ag = "80" }',
    }
    return f"""[[outbox.channels]]
        name = "mail"
        email = {{ address = "127.0.0.1:{smtp_port}", security = "none", from = "hearth@example.test" }}
        [[outbox.channels]]
        name = "chat"
        robot = {{ service = "wecom", url_file = "{folder}/robot" }}
        [[outbox.reports]]
        name = "generated"
        report = "meals-summary"
        schedule = "daily {local_now() + timedelta(hours=12):%H:%M}"
        format = "pdf"
        token_file = "{folder}/token"
        channel = "chat"
        """ + "".join(f"""[[outbox.reports]]
        name = "{name}"
        report = "own.roll"
        format = "csv"
        token_file = "{folder}/token"
        {target}
        """ for name, target in targets.items())


def test_an_edition_is_delivered_once_though_a_share_is_missing_and_the_leader_dies(tmp_path):
    with secure_cluster(tmp_path / "cluster", nodes=3, flags=("--bare",)) as secure:
        load_district(Api(secure), 2, 3)
        Api(secure).load(resident=[{"resident_key": "r04", "household_id": "h04", "status": "moved"}])
        secure.done("account", "set", "west", "--program", "--role", f"caseworker@{WEST}")
        (tmp_path / "token").write_text(
            secure.done("account", "token", "west", "--label", "editions", "--right", "see_figures"))
        (tmp_path / "roll.toml").write_text(REPORT, "utf-8")
        secure.done("report", "push", tmp_path / "roll.toml")

    def status(node=0):
        return json.loads(secure.get("/v1/status", token_of(secure.owner), node=node)[1])

    def deliveries(node=0):
        return {each["name"].removeprefix("report:"): each for each in status(node).get("sources", [])}

    def schedule():
        due = local_now().replace(microsecond=0) + timedelta(seconds=4)
        secure.done("report", "push", tmp_path / "roll.toml", "--schedule", f"daily {due:%H:%M:%S}")
        return local_now() < due and due

    with ExitStack() as stack:
        taken, mails = defaultdict(list), Mailbox()
        server = stack.enter_context(serving(Receiver, taken=taken))
        smtp, url = Controller(mails, hostname="127.0.0.1", port=free_port()), f"http://127.0.0.1:{server.server_port}"
        smtp.start()
        stack.callback(smtp.stop)
        webhook = f'webhook = "{url}/hook"\nsecret_file = "{tmp_path}/secret"'
        nodes = stack.enter_context(restarted(secure, configuration(tmp_path, url, smtp.port), webhook))

        def wait(condition, what):
            return until(condition, what, WITHIN_S, lambda: logs(nodes))

        wait(lambda: "min_ag" in secure.run("status").stdout, "a mistyped parameter is named before it is due")
        due = wait(schedule, "a schedule that is still to come")
        wait(lambda: sum(each["watermark"] == due.isoformat() for each in deliveries().values()) == 4, "four are sent")
        wait(lambda: "No such file" in deliveries()["share"]["error"], "the missing share is named")
        assert deliveries()["generated"]["error"] == ""
        assert "gone@example.test" in deliveries()["mail"]["error"] and "预警" in taken["robot"][0].decode()
        # The edition that is delivered late must not know of this death.
        Api(secure).load(resident=[{"resident_key": "r03", "household_id": "h03", "status": "deceased"}])
        leader = wait(lambda: status()["leader_id"], "a leader") - 1
        nodes[leader].stop(signal.SIGKILL)
        (tmp_path / "share").mkdir()
        wait(lambda: deliveries((leader + 1) % 3)["share"]["watermark"] == due.isoformat(), "the successor delivers")

    (file,), (mail,), (hook,), (chat,) = (tmp_path / "share").iterdir(), mails, taken["hook"], taken["robot"]
    assert file.name == f"share-{due:%Y-%m-%dT%H%M%S}.csv"
    assert file.read_text("utf-8").split()[1:] == ["r02", "r03"]
    assert taken["bucket"] == [file.read_bytes()] == [base64.b64decode(json.loads(hook)["content_base64"])]
    assert [part.get_payload(decode=True) for part in mail.iter_attachments()] == taken["bucket"]
    assert "在册人员" in mail["subject"] and "在册人员" in chat.decode() and b"r02" not in chat
