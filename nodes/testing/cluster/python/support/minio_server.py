"""MinIO, a real S3 server, and a gateway that makes its bucket write-once."""

import http.client
import os
import threading
import time
from contextlib import contextmanager
from datetime import UTC, datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import unquote, urlsplit

import boto3
import botocore.auth
from botocore.config import Config
from botocore.exceptions import BotoCoreError, ClientError
from conda_programs import fetched
from conftest import free_base_port
from lakes import BUCKET
from launcher import spawn, stop, until
from shim import OFFSET_S

USER, SECRET = "dummy-user", "dummy-secret"


@contextmanager
def minio(folder, monkeypatch, **bucket):
    """Gives a client. MinIO keeps the real clock and checks signatures by it, so the test and its nodes use it too."""
    shifted = time.time
    monkeypatch.delenv("CLOCK_OFFSET_S", raising=False)
    monkeypatch.setattr(time, "time", lambda: shifted() - OFFSET_S)
    monkeypatch.setattr(botocore.auth, "get_current_datetime", lambda: datetime.fromtimestamp(time.time(), UTC))
    address = f"127.0.0.1:{free_base_port(1)}"
    settings = {"MINIO_ROOT_USER": USER, "MINIO_ROOT_PASSWORD": SECRET, "MINIO_BROWSER": "off", "MINIO_UPDATE": "off",
                "MINIO_CI_CD": "on", "HOME": str(folder), "PATH": os.environ["PATH"]}
    program = fetched("minio", "minio-server=2025.01.20.14.49.07")
    server = spawn([program, "server", folder / "minio", "--address", address], folder / "minio.log", env=settings)
    try:
        client = boto3.client("s3", endpoint_url=f"http://{address}", region_name="us-east-1", aws_access_key_id=USER,
                              aws_secret_access_key=SECRET, config=Config(proxies={}))
        until(lambda: client.create_bucket(Bucket=BUCKET, **bucket), ignoring=(BotoCoreError, ClientError))
        yield client
    finally:
        stop(server)


class WriteOnce(ThreadingHTTPServer):
    """Refuses as Aliyun OSS does under a retention policy, which MinIO lacks, for the keys in `retained`."""

    def __init__(self, endpoint):
        super().__init__(("127.0.0.1", 0), Gateway)
        self.behind, self.retained = urlsplit(endpoint).netloc, set()
        self.endpoint = f"http://127.0.0.1:{self.server_port}"


class Gateway(BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def forward(self):
        content = self.rfile.read(int(self.headers.get("content-length", 0)))
        key = unquote(urlsplit(self.path).path).removeprefix(f"/{BUCKET}/")
        if self.command in ("PUT", "DELETE") and key in self.server.retained:
            status, headers, body = 409, [], b"<Error><Code>FileImmutable</Code></Error>"
        else:
            upstream = http.client.HTTPConnection(self.server.behind)
            upstream.request(self.command, self.path, content, dict(self.headers))
            response = upstream.getresponse()
            status, headers, body = response.status, response.getheaders(), response.read()
            upstream.close()
            if self.command == "PUT" and status == 200:
                self.server.retained.add(key)
        self.send_response_only(status)
        for name, value in headers:
            if name.lower() != "transfer-encoding":
                self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_HEAD = do_PUT = do_DELETE = forward


@contextmanager
def write_once(client):
    with WriteOnce(client.meta.endpoint_url) as gateway:
        threading.Thread(target=gateway.serve_forever, daemon=True).start()
        try:
            yield gateway
        finally:
            gateway.shutdown()
