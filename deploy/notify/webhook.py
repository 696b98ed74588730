#!/usr/bin/env python3
"""An example of what stands between hearth's outbox and the telephone.

Takes the signed POST of each notice, verifies it, and hands it to a command, or prints it. Each
notice is handed on once, however often it comes: its id is written down before it is answered.

    webhook.py --secret-file key --port 9100 --sent sent.ndjson --command ./send-sms

The command gets the notice as JSON on standard input; what it prints is the provider's message id.
A command that fails makes hearth try again later. Needs nothing but Python 3.9.
"""

import argparse
import base64
import hashlib
import hmac
import json
import os
import pathlib
import subprocess
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

BODY_BYTES_MAX = 64 * 1024
# How far the sender's clock may be from ours: what is older may be somebody's copy.
CLOCK_S = 300
COMMAND_S = 8


def key_from(text: str) -> list[bytes]:
    """The keys as hearth reads them: `whsec_` and base64, on a line each, or any text as one key."""
    text = text.strip()
    if text.startswith("whsec_"):
        return [base64.b64decode(line[len("whsec_"):] + "==") for line in text.split()]
    return [text.encode()]


def verified(keys, headers, body, now_s):
    """Whether a message is from who has one of the keys, and fresh. See https://www.standardwebhooks.com."""
    ident, stamp = headers.get("webhook-id", ""), headers.get("webhook-timestamp", "")
    if not ident or not stamp.isdigit() or abs(now_s - int(stamp)) > CLOCK_S:
        return False
    signed = f"{ident}.{stamp}.".encode() + body
    digests = [hmac.new(key, signed, hashlib.sha256).digest() for key in keys]
    wanted = ["v1," + base64.b64encode(digest).decode() for digest in digests]
    # Several signatures may come while a key is changed.
    given = headers.get("webhook-signature", "").split()
    return any(hmac.compare_digest(one, each) for one in wanted for each in given)


def name_of(notice: dict) -> str:
    """What a notice is called in hearth's table `notice`."""
    return notice.get("notice_id", notice["id"])


class Sent:
    """What was handed on, by the notice's id, on disk."""

    def __init__(self, path):
        self.lock = threading.Lock()
        self.message_ids = {}
        self.busy = set()
        path = pathlib.Path(path)
        if path.exists():
            for line in path.read_text().splitlines():
                try:
                    line = json.loads(line)
                except ValueError:
                    # Half a line of a power cut: that notice was not answered and comes again.
                    continue
                self.message_ids[line["id"]] = line["message_id"]
        self.file = open(path, "a", encoding="utf-8")
        if path.stat().st_size and not path.read_text().endswith("\n"):
            self.file.write("\n")

    def write(self, notice, message_id):
        self.message_ids[name_of(notice)] = message_id
        line = {"id": name_of(notice), "message_id": message_id, "notice": notice}
        self.file.write(json.dumps(line, ensure_ascii=False) + "\n")
        self.file.flush()
        os.fsync(self.file.fileno())


def hand_on(command, notice):
    """Gives the notice to whoever sends it; the provider's id of the message."""
    if not command:
        print(json.dumps(notice, ensure_ascii=False), flush=True)
        return f"printed-{name_of(notice)}"
    done = subprocess.run(
        command, shell=True, input=json.dumps(notice), text=True, capture_output=True, timeout=COMMAND_S
    )
    if done.returncode != 0:
        raise RuntimeError(f"the command ended with {done.returncode}: {done.stderr[:200]}")
    return done.stdout.strip() or name_of(notice)


def handler(keys, sent, command):
    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        # Head and body leave in one piece: of an answer that is cut between them hearth has no message id.
        wbufsize = -1

        def answer(self, status, said):
            body = json.dumps(said).encode()
            self.send_response(status)
            self.send_header("content-type", "application/json")
            self.send_header("content-length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def do_POST(self):
            length = int(self.headers.get("content-length") or 0)
            if length > BODY_BYTES_MAX:
                self.close_connection = True
                self.answer(413, {"error": f"at most {BODY_BYTES_MAX} bytes"})
                return
            body = self.rfile.read(length)
            if not verified(keys, self.headers, body, time.time()):
                self.answer(401, {"error": "the signature or its time is wrong"})
                return
            notice = json.loads(body)
            if notice["id"] != self.headers["webhook-id"]:
                self.answer(400, {"error": "the id of the body is another one than the header's"})
                return
            status, said = self.once(notice)
            self.answer(status, said)

        def once(self, notice):
            """Hands a notice on, unless that was done or is being done."""
            name = name_of(notice)
            with sent.lock:
                known = sent.message_ids.get(name)
                if known is not None:
                    return 200, {"message_id": known}
                if name in sent.busy:
                    return 409, {"error": "it is being sent"}
                sent.busy.add(name)
            try:
                message_id = hand_on(command, notice)
                with sent.lock:
                    sent.write(notice, message_id)
                return 200, {"message_id": message_id}
            except (RuntimeError, OSError, subprocess.TimeoutExpired) as error:
                print(error, file=sys.stderr, flush=True)
                return 503, {"error": str(error)}
            finally:
                with sent.lock:
                    sent.busy.discard(name)

        def log_message(self, *_):
            pass

    return Handler


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--host", default="127.0.0.1")
    parser.add_argument("--port", type=int, default=9100)
    parser.add_argument("--secret-file", required=True)
    parser.add_argument("--sent", default="sent.ndjson", help="what was handed on, kept over restarts")
    parser.add_argument("--command", help="sends one notice; without it notices are printed")
    args = parser.parse_args()
    keys = key_from(pathlib.Path(args.secret_file).read_text())
    server = ThreadingHTTPServer((args.host, args.port), handler(keys, Sent(args.sent), args.command))
    server.daemon_threads = True
    print(f"listening on {args.host}:{server.server_port}", file=sys.stderr, flush=True)
    server.serve_forever()


if __name__ == "__main__":
    main()
