"""Opens the encrypted cluster that release 5e8836c stored."""

import json
from contextlib import contextmanager

from conftest import READY_WITHIN_S, REPOSITORY, Cluster
from launcher import until
from released_data import stored_nodes, unpacked
from secure_cluster import Secure

KIT = REPOSITORY / "nodes/testing/released/5e8836c/encrypted"
ANSWERS = json.loads((KIT / "answers.json").read_text("utf-8"))
CREDENTIALS = json.loads((KIT / "test-credentials.json").read_text("utf-8"))


def from_folder(folder):
    return next(stored_nodes(KIT, folder))


class Site(Secure):
    def run(self, *words, login=None):
        """Always names the node, because its log and a login file hold the address that it had when it was written."""
        return super().run(*words, "--addr", self.cluster.grpc[0], login=login)


def sign_in(site, name, password=None):
    """Signs in by the line that `hearth new` printed, which pins the cluster's authority."""
    login, file = site.owner if name == "owner" else site.folder / f"{name}.toml", site.folder / "password"
    file.write_text(password or CREDENTIALS["passwords"][name], "utf-8")
    cluster = f"{CREDENTIALS['authority']}@{site.cluster.grpc[0]}"
    return login, site.run("login", cluster, "--name", name, "--password-file", file, login=login)


@contextmanager
def opened_site(folder, way):
    unpacked(KIT / "nodes.tar.zst", folder)
    node = way(folder)
    site = Site(Cluster(1, [{"grpc": node.grpc, "flight": node.flight, "http": node.http}]), folder)
    node.start()
    try:
        until(lambda: sign_in(site, "owner")[1].returncode == 0, "the owner signs in", READY_WITHIN_S, node.last_word)
        yield site
    finally:
        node.stop()
