"""A network between the browser and a node that a test can cut."""

import socket
import socketserver
import threading
from contextlib import contextmanager, suppress
from dataclasses import replace


class Relay(socketserver.ThreadingTCPServer):
    """Chromium's own offline mode leaves open streams and service workers connected."""

    daemon_threads = True

    def __init__(self, secure):
        super().__init__(("127.0.0.1", 0), None)
        self.node, self.is_up, self.open = ("127.0.0.1", int(secure.cluster.http[0].rpartition(":")[2])), True, []
        node = {**secure.cluster.nodes[0], "http": f"127.0.0.1:{self.server_address[1]}"}
        # Sign in to this one.
        self.secure = replace(secure, cluster=replace(secure.cluster, nodes=[node]))

    def finish_request(self, request, _):
        def pump(source, sink):
            with suppress(OSError):
                while data := source.recv(65536):
                    sink.sendall(data)
            with suppress(OSError):
                sink.shutdown(socket.SHUT_RDWR)

        self.open.append(request)
        if self.is_up:
            with socket.create_connection(self.node) as upstream:
                threading.Thread(target=pump, args=(request, upstream), daemon=True).start()
                pump(upstream, request)

    def cut(self):
        self.is_up = False
        while self.open:
            with suppress(OSError):
                self.open.pop().shutdown(socket.SHUT_RDWR)


@contextmanager
def relay(secure):
    with Relay(secure) as started:
        threading.Thread(target=started.serve_forever, daemon=True).start()
        try:
            yield started
        finally:
            started.shutdown()
            started.cut()
