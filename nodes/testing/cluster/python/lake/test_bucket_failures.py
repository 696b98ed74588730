"""A bucket that is slow, refuses, loses or damages files. The stand-in checks each signature with botocore."""

import hashlib
import json
import re
from http.server import BaseHTTPRequestHandler
from pathlib import Path

import pytest
from botocore.auth import S3SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from launcher import until
from node import Node
from plain_http import serving
from secure_cluster import secure_cluster

COUNT = "SELECT count(*) AS n FROM sensor_event"
SLOW_DOWN = (503, "SlowDown", "Reduce your request rate.")
WRONG_REGION = (400, "AuthorizationHeaderMalformed", "The region is wrong.")


class Handler(BaseHTTPRequestHandler):
    def is_signed(self, body):
        names, signature = re.search(r"SignedHeaders=(.*), ?Signature=(.*)", self.headers["authorization"]).groups()
        headers = {name: self.headers[name] for name in names.split(";")}
        request = AWSRequest(self.command, f"http://{self.headers['host']}{self.path}", headers)
        request.context["timestamp"] = headers["x-amz-date"]
        auth = S3SigV4Auth(Credentials("dummy", "dummy-secret"), "s3", "us-east-1")
        expected = auth.signature(auth.string_to_sign(request, auth.canonical_request(request)), request)
        return signature == expected and headers["x-amz-content-sha256"] == hashlib.sha256(body).hexdigest()

    def answer(self):
        bucket, body = self.server, self.rfile.read(int(self.headers.get("content-length", 0)))
        fault = bucket.once.pop() if bucket.once and self.command == "GET" else bucket.always
        if not self.is_signed(body):
            fault = (403, "SignatureDoesNotMatch", "Check your key.")
        elif self.headers["x-amz-security-token"] != bucket.token:
            fault = (403, "ExpiredToken", "The token has expired.")
        elif not fault and self.command == "PUT":
            bucket.objects[self.path] = body
        elif not fault and self.path not in bucket.objects:
            fault = (404, "NoSuchKey", "No such key.")
        if isinstance(fault, tuple):
            status, out = fault[0], f"<Error><Code>{fault[1]}</Code><Message>{fault[2]}</Message></Error>".encode()
        else:
            status, out = 200, b"" if self.command == "PUT" else bucket.objects[self.path]
        self.send_response(status)
        self.send_header("content-length", str(len(out)))
        self.send_header("connection", "close")
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(out[:10] if fault == "cut" else out)

    do_GET = do_HEAD = do_PUT = answer

    def log_message(self, *_):
        pass


@pytest.fixture
def bucket():
    with serving(Handler, objects={}, once=[], always=None, token="first") as server:
        yield server


@pytest.fixture
def secure(bucket, tmp_path):
    with secure_cluster(tmp_path / "cluster", flags=("--bare",)) as secure:
        node = Node(Path(secure.cluster.nodes[0]["config"]))
    (tmp_path / "key").write_text("dummy\ndummy-secret\nfirst\n")
    with node.config.open("a", encoding="utf-8") as config:
        config.write(
            f'\n[lake]\nnear_months = 0\n[lake.bucket]\nendpoint = "http://127.0.0.1:{bucket.server_port}"\n'
            f'name = "bureau"\nprefix = "民政"\nregion = "us-east-1"\nkey_file = "{tmp_path / "key"}"\n'
        )
    node.start()
    try:
        until(lambda: secure.run("sql", "SELECT 1").returncode == 0, "the node answers", 60)
        yield secure
    finally:
        node.stop()


def send_old_reading(secure, name):
    event = {"event_id": name, "source": "gw", "device_id": "d", "kind": "door", "event_time_us": 1_768 * 10**12}
    (secure.folder / "old.ndjson").write_text(json.dumps(event) + "\n")
    secure.done("replay", secure.folder / "old.ndjson")


def test_four_failures_have_four_answers_and_short_ones_have_none(secure, bucket, tmp_path):
    operator = secure.person("zhou", "operator")

    def everybody_says(state, status, cause):
        verified = secure.run("lake", "verify", "--format", "json", login=operator)
        [row] = [row for row in json.loads(verified.stdout) if row["files"]]
        assert (verified.returncode, row["state"]) == (status, state) and cause in row["detail"]
        backup = ("cluster", "backup", "--open", "--out", tmp_path / "backup")
        for ended in (secure.run("sql", COUNT), secure.run(*backup)):
            assert ended.returncode == status and f"lake file {state}: " in ended.stderr and cause in ended.stderr

    send_old_reading(secure, "one")
    secure.done("lake", "seal", login=operator)
    [(path, content)] = bucket.objects.items()
    bucket.always = SLOW_DOWN
    everybody_says("unreachable", 4, "503 SlowDown: Reduce your request rate.")
    bucket.always, bucket.token = None, "second"
    everybody_says("forbidden", 3, "The token has expired.")
    (tmp_path / "key").write_text("dummy\ndummy-secret\nsecond\n")
    bucket.objects.clear()
    everybody_says("absent", 6, "NoSuchKey")
    bucket.objects[path] = content + b"\0"
    everybody_says("damaged", 5, "not the file that was sealed")

    bucket.objects[path], bucket.once = content, [SLOW_DOWN, "cut", (500, "InternalError", "")]
    assert secure.sql(COUNT) == [{"n": 1}] and not bucket.once

    send_old_reading(secure, "two")
    bucket.always = WRONG_REGION
    sealed = secure.run("lake", "seal", login=operator)
    assert sealed.returncode == 3 and "The region is wrong." in sealed.stderr
    bucket.always = None
    secure.done("lake", "seal", login=operator)
    assert len(bucket.objects) == 2 and secure.sql(COUNT) == [{"n": 2}]
