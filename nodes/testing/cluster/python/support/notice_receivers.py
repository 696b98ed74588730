"""Stand-ins on loopback for the providers and webhooks that receive notices."""

import base64
import hmac
import json
import queue
import re
import time
from contextlib import contextmanager
from hashlib import sha256
from http.server import BaseHTTPRequestHandler
from urllib.parse import parse_qsl, quote, urlencode, urlsplit

from plain_http import serving
from standardwebhooks import Webhook

SECRET, TOKEN, HOOK_KEY = "SECdummy+secret", "dummy-token", "whsec_" + "A" * 32


def mac(key, message):
    return hmac.digest(key.encode(), message.encode(), "sha256")


def check_aliyun_signature(request, query):
    proof = dict(part.split("=") for part in request.headers["authorization"].split()[1].split(","))
    lines = "".join(f"{name}:{request.headers[name]}\n" for name in proof["SignedHeaders"].split(";"))
    parts = [request.command, "/", urlencode(sorted(query.items()), quote_via=quote), lines, proof["SignedHeaders"],
             sha256(request.raw).hexdigest()]
    signed = "ACS3-HMAC-SHA256\n" + sha256("\n".join(parts).encode()).hexdigest()
    assert proof["Signature"] == mac(SECRET, signed).hex()


class Gateways(BaseHTTPRequestHandler):
    """Aliyun's SMS and calls, a robot with a keyword, and any other gateway. `sent` has what they have accepted,
    and `refusals` the codes for the next calls to a number."""

    def do_POST(self):
        url = urlsplit(self.path)
        self.raw = self.rfile.read(int(self.headers.get("content-length", 0)))
        query, fields = dict(parse_qsl(url.query)), json.loads(self.raw or "{}")
        refusal = "isv.PARAM_LENGTH_LIMIT"
        if url.path == "/":
            check_aliyun_signature(self, query)
            variables = json.loads(query.get("TemplateParam") or query.get("StartTtsParams") or "{}")
            is_taken = all(1 <= len(it) <= 35 for it in variables.values())
            is_taken &= re.fullmatch("[A-Za-z0-9]{1,8}", variables.get("code", "0")) is not None
            fields = {"action": self.headers["x-acs-action"], **query, **variables}
            if refusals := self.server.refusals.get(query.get("CalledNumber")):
                is_taken, refusal = False, refusals.pop(0)
        elif url.path == "/robot":
            text = fields["text"]["content"]
            is_taken, fields = "预警" in text, {"link": text.splitlines()[-1]}
        else:
            is_taken = True
        if is_taken:
            self.server.sent.append(fields)
        self.send_response(200)
        self.end_headers()
        answer = {"Code": "OK", "errcode": 0} if is_taken else {"Code": refusal, "errcode": 310000}
        self.wfile.write(json.dumps(answer).encode())

    def log_message(self, *_):
        pass


class Providers(BaseHTTPRequestHandler):
    """Also the proxy, which serves a tunnel itself and connects to nothing."""

    tunnel = False

    def do_CONNECT(self):
        assert self.headers["proxy-authorization"] == "Basic " + base64.b64encode(b"hearth:dummy").decode()
        self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
        self.tunnel, self.close_connection = True, False

    def do_POST(self):
        url = urlsplit(self.path)
        name, query = url.path[1:] or "aliyun", dict(parse_qsl(url.query))
        self.raw = self.rfile.read(int(self.headers.get("content-length", 0)))
        assert self.tunnel == (name != "webhook")
        answer, text = getattr(self, name)(query, json.loads(self.raw or "{}"))
        if text:
            self.server.taken[name].append(text)
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(answer).encode())

    def do_GET(self):
        self.do_POST()

    def wecom(self, query, body):
        assert (query["key"], body["msgtype"]) == (TOKEN, "text")
        if self.server.broken:
            return {"errcode": 93000, "errmsg": f"{self.path} {body}"}, None
        return {"errcode": 0}, f"{body['text']['mentioned_mobile_list']} {body['text']['content']}"

    def dingtalk(self, query, body):
        assert base64.b64decode(query["sign"]) == mac(SECRET, f"{query['timestamp']}\n{SECRET}")
        assert abs(int(query["timestamp"]) / 1000 - time.time()) < 3600
        return {"errcode": 0}, f"{body['at']['atMobiles']} {body['text']['content']}"

    def feishu(self, _, body):
        assert base64.b64decode(body["sign"]) == mac(f"{body['timestamp']}\n{SECRET}", "")
        assert abs(int(body["timestamp"]) - time.time()) < 3600
        return {"code": 0}, body["content"]["text"]

    def sms(self, _, body):
        assert self.headers["x-sign"] == mac(SECRET, f"{body['at']}{body['to']}{body['text']}").hex()
        return {"result": {"code": "OK"}}, f"{body['to']} {body['text']}"

    def aliyun(self, query, _):
        check_aliyun_signature(self, query)
        return {"Code": "OK"}, f"{query['PhoneNumbers']} {json.loads(query['TemplateParam'])['name']}"

    def blocked(self, query, _):
        assert (self.command, query["key"]) == ("GET", SECRET)
        return -4, query["to"]

    def webhook(self, _, body):
        Webhook(HOOK_KEY).verify(self.raw, dict(self.headers))
        assert "/" not in body["notice_id"] == self.headers["idempotency-key"]
        return {}, body


class Receiver(BaseHTTPRequestHandler):
    def do_POST(self):
        self.server.notices.put(json.loads(self.rfile.read(int(self.headers["content-length"]))))
        self.send_response(self.server.status)
        self.send_header("content-length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


@contextmanager
def webhook_flags(folder):
    """The flags of a cluster whose webhook takes every notice."""
    (folder / "webhook.key").write_text("a key that no receiver checks, of 32 bytes", "utf-8")
    with webhook_receiver() as server:
        yield "--webhook", server.url, "--webhook-secret", folder / "webhook.key"


def webhook_receiver(status=200):
    """A `Receiver` on a free port, which answers with `status` until that is changed."""
    return serving(Receiver, notices=queue.Queue(), status=status)
