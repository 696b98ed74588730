"""An OpenID Connect provider with its cluster, a client that keeps cookies, and an authenticator app."""

import base64
import hmac
import http.cookiejar
import re
import ssl
import threading
import time
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Iterator

import oidc_provider_mock
import pytest
from conftest import Dev
from flask import Flask
from launcher import until
from node import Node
from secure_cluster import Secure
from werkzeug.serving import BaseWSGIServer, make_server

PEOPLE = {
    "7": {"preferred_username": "Wang.Fang", "name": "王芳", "groups": ["/duty", "/chess"]},
    "8": {"preferred_username": "lu", "groups": ["/analysts"]},
    "9": {"preferred_username": "stranger", "groups": ["<b>chess</b>"]},
    "10": {"preferred_username": "owner", "groups": ["/duty"]},
    "11": {"preferred_username": "李秀英", "groups": ["/duty"]},
}
SETTINGS = """
[security.oidc]
issuer = "{issuer}"
client_id = "hearth"
secret_file = "{secret}"
groups = {{ "/duty" = ["duty_officer"], "/analysts" = ["analyst@990101001"] }}
"""


def with_new_key() -> Flask:
    users = [oidc_provider_mock.User(sub=subject, claims=claims) for subject, claims in PEOPLE.items()]
    return oidc_provider_mock.app(require_nonce=True, user_claims=users)


@pytest.fixture(scope="module")
def provider() -> Iterator[BaseWSGIServer]:
    server = make_server("127.0.0.1", 0, with_new_key(), threaded=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("AUTHLIB_INSECURE_TRANSPORT", "1")
        yield server
    server.shutdown()


@pytest.fixture(scope="module")
def secure(tmp_path_factory: pytest.TempPathFactory, provider: BaseWSGIServer) -> Iterator[Secure]:
    folder, issuer = tmp_path_factory.mktemp("provider"), f"http://127.0.0.1:{provider.server_port}"
    dev = Dev(folder, "--secure", "--bare", nodes=1)
    try:
        secure = Secure(dev.ready(), folder)
    finally:
        dev.stop()
    (folder / "secret").write_text("s3cr:et\n", "utf-8")
    config = folder / "node1/node.toml"
    config.write_text(config.read_text("utf-8") + SETTINGS.format(issuer=issuer, secret=folder / "secret"), "utf-8")
    node = Node(config)
    node.start()
    try:
        until(lambda: secure.run("status").returncode == 0, "the node is back", 30)
        yield secure
    finally:
        node.stop()


class Browser:
    """Keeps cookies and follows redirects."""

    def __init__(self, secure: Secure):
        self.home = f"https://{secure.cluster.http[0]}"
        self.cookies = http.cookiejar.CookieJar()
        self.opener = urllib.request.build_opener(
            urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor(self.cookies),
            urllib.request.HTTPSHandler(context=ssl.create_default_context(cadata=secure.authority)))

    def open(self, url: str, **form: str) -> tuple[int, str, str]:
        try:
            answer = self.opener.open(
                urllib.parse.urljoin(self.home, url), urllib.parse.urlencode(form).encode() or None, 20
            )
        except urllib.error.HTTPError as refused:
            answer = refused
        with answer:
            return answer.status, answer.url, answer.read().decode()

    def sign_in(self, subject: str, query: str = "") -> tuple[int, str, str]:
        return self.open(self.open(f"/sign-in/provider{query}")[1], sub=subject)

    def id_token(self, subject: str) -> str:
        return re.findall("<textarea readonly>(.+)</textarea>", self.sign_in(subject, "?tools=1")[2])[0]


class App:
    """An authenticator. It can give two codes without waiting, since the next period's is accepted too."""

    def __init__(self, secret):
        self.secret, self.period = secret, 0

    def code(self):
        self.period = max(self.period + 1, int(time.time()) // 30)
        tag = hmac.digest(base64.b32decode(self.secret), self.period.to_bytes(8, "big"), "sha1")
        return f"{int.from_bytes(tag[tag[-1] & 15:][:4], 'big') % 2**31 % 10**6:06}"
