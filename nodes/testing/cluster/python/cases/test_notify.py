"""The example adapter of `deploy/notify`, with messages signed by the Standard Webhooks library."""

import json
import queue
import re
import subprocess
import threading
import time
import urllib.error
import urllib.request
from datetime import datetime, timedelta, timezone
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from conftest import REPOSITORY, Dev
from plain_http import serving
from standardwebhooks import Webhook, WebhookVerificationError
from webhook_adapter import (
    KEY,
    adapter,
    post,
    serve,  # noqa: F401
    signed,
)


def test_a_signed_notice_is_handed_on_once(serve, tmp_path):
    calls = tmp_path / "calls"
    command = f"cat >> {calls}; echo >> {calls}; echo sms-1"
    message = signed({"id": "a1.2.wang", "kind": "smoke"})
    address = serve(command)
    assert post(address, *message) == (200, {"message_id": "sms-1"})
    assert post(address, *message) == (200, {"message_id": "sms-1"})
    assert post(serve("echo another"), *message) == (200, {"message_id": "sms-1"}), "known after a restart"
    assert calls.read_text().splitlines() == ['{"id": "a1.2.wang", "kind": "smoke"}']


def test_what_is_not_from_hearth_or_old_is_refused(serve):
    address = serve()
    notice = {"id": "a1.2.wang", "kind": "smoke"}
    body, headers = signed(notice)
    assert post(address, body.replace(b"smoke", b"water"), headers)[0] == 401
    assert post(address, body, {**headers, "webhook-id": "a1.2.li"})[0] == 401
    assert post(address, *signed(notice, key="whsec_" + "A" * 32))[0] == 401
    old = datetime.now(timezone.utc) - timedelta(minutes=6)
    assert post(address, *signed(notice, at=old))[0] == 401
    assert post(address, body, {})[0] == 401
    assert post(address, body, headers)[0] == 200


def test_a_command_that_fails_is_tried_again(serve, tmp_path):
    ready = tmp_path / "ready"
    address = serve(f"test -e {ready} && echo sms-2")
    message = signed({"id": "a1.3.wang"})
    assert post(address, *message)[0] == 503
    ready.touch()
    assert post(address, *message) == (200, {"message_id": "sms-2"})


def verifying(key_file: Path, taken: "queue.Queue[object]") -> ThreadingHTTPServer:
    """A receiver that knows nothing of hearth but the library and the key's file."""

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            body = self.rfile.read(int(self.headers["content-length"]))
            try:
                taken.put(Webhook(key_file.read_text().strip()).verify(body, dict(self.headers)))
                self.send_response(204)
            except WebhookVerificationError as error:
                taken.put(error)
                self.send_response(401)
            self.end_headers()

        def log_message(self, *_: object) -> None:
            pass

    return ThreadingHTTPServer(("127.0.0.1", 0), Handler)


def test_the_documented_key_verifies_in_the_library(tmp_path: Path) -> None:
    documented = (REPOSITORY / "docs/how-to/receive-notifications.md").read_text(encoding="utf-8")
    recipe = re.search(r"^.*openssl rand.*> notify.key$", documented, re.MULTILINE)
    assert recipe is not None
    subprocess.run(recipe[0], shell=True, check=True, cwd=tmp_path)
    taken: "queue.Queue[object]" = queue.Queue()
    server = verifying(tmp_path / "notify.key", taken)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    address = f"http://127.0.0.1:{server.server_port}/"
    words = ("--bare", "--webhook", address, "--webhook-secret", tmp_path / "notify.key")
    dev = Dev(tmp_path / "dev", *words, nodes=1)
    try:
        http = dev.ready().http[0]
        event = {"event_id": "1", "device_id": "button-1", "kind": "sos", "value": 1, "source": "gw",
                 "event_time_us": int(time.time() * 1e6)}
        request = urllib.request.Request(
            f"http://{http}/v1/events", json.dumps(event).encode(), {"content-type": "application/x-ndjson"})
        with urllib.request.urlopen(request, timeout=10) as answer:
            assert json.load(answer)["accepted"] == 1
        notice = taken.get(timeout=30)
        assert isinstance(notice, dict), notice
        assert (notice["kind"], notice["what"]) == ("sos", "raised")
    finally:
        dev.stop()
        server.shutdown()


def test_the_adapter_takes_either_key_while_it_is_changed(tmp_path: Path) -> None:
    other = "whsec_" + "B" * 32
    keys = adapter.key_from(f"{other}\n{KEY}\n")
    with serving(adapter.handler(keys, adapter.Sent(tmp_path / "s"), None)) as server:
        for number, key in enumerate((other, KEY)):
            assert post(server.url, *signed({"id": f"msg_{number}", "notice_id": f"a1.{number}.li"}, key=key))[0] == 200
