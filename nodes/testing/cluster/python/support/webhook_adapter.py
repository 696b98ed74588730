"""Runs the example adapter of `deploy/notify`, and posts signed messages to it."""

import importlib.util
import json
import urllib.error
import urllib.request
from contextlib import ExitStack
from datetime import UTC, datetime

import pytest
from conftest import REPOSITORY
from plain_http import serving
from standardwebhooks import Webhook

KEY = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"
spec = importlib.util.spec_from_file_location("webhook", REPOSITORY / "deploy/notify/webhook.py")
adapter = importlib.util.module_from_spec(spec)
spec.loader.exec_module(adapter)


@pytest.fixture
def serve(tmp_path):
    """Starts the adapter with a command; gives its address. What it sent stays over restarts."""
    with ExitStack() as stack:
        def start(command=None):
            handler = adapter.handler(adapter.key_from(KEY), adapter.Sent(tmp_path / "sent.ndjson"), command)
            return stack.enter_context(serving(handler)).url

        yield start


def signed(notice, at=None, key=KEY):
    body = json.dumps(notice)
    at = at or datetime.now(UTC)
    return body.encode(), {
        "webhook-id": notice["id"],
        "webhook-timestamp": str(int(at.timestamp())),
        "webhook-signature": Webhook(key).sign(notice["id"], at, body),
    }


def post(address, body, headers):
    try:
        with urllib.request.urlopen(urllib.request.Request(address, body, headers), timeout=10) as answer:
            return answer.status, json.load(answer)
    except urllib.error.HTTPError as refused:
        return refused.code, json.load(refused)
