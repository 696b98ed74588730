"""Requests to the HTTP port of a cluster without TLS."""

import json
import urllib.error
import urllib.request

WITHIN_S = 15


def call(address, path, body=None, headers=None):
    request = urllib.request.Request(f"http://{address}{path}", body, headers or {})
    try:
        with urllib.request.urlopen(request, timeout=WITHIN_S) as answer:
            return answer.status, answer.headers, answer.read()
    except urllib.error.HTTPError as error:
        return error.code, error.headers, error.read()


def post(address, body, content_type, **headers):
    if not isinstance(body, bytes):
        body = body.encode() if isinstance(body, str) else json.dumps(body).encode()
    named = {name.replace("_", "-"): value for name, value in headers.items()}
    status, _, answer = call(address, "/v1/events", body, {"content-type": content_type, **named})
    return status, json.loads(answer)


def lines(*events):
    return "\n".join(json.dumps(each) for each in events)
