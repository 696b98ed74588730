"""The Helm chart and the compose file. No container engine is used: what they render runs as processes on loopback."""

import base64
import functools
import json
import os
import re
import shutil
import socket
import ssl
import subprocess
import tomllib
from pathlib import Path

import pytest
import yaml
from conda_programs import fetched
from conftest import HEARTH, REPOSITORY, hearth
from machines import Machines, event, until
from services import wait_for_voters

CHART = REPOSITORY / "deploy/helm/hearth"
PAGE = (REPOSITORY / "docs/how-to/deploy-in-containers.md").read_text("utf-8")
MONITORED = {"serviceMonitor": {"enabled": True}, "prometheusRule": {"enabled": True, "labels": {"release": "kp"}}}
BUCKET = {"endpoint": "https://s3.example", "name": "b", "prefix": "p", "region": "r", "existingSecret": "s3"}
EVERYTHING = MONITORED | {
    "replicas": 5, "group": '"east"', "keys": {"clusterPem": "keys"}, "names": ["hearth.example"],
    "backup": {"bucket": BUCKET, "settings": {"every_seconds": 8_640_000}}, "config": "[limits]\nquery_ms = 5000",
    "restore": {"from": "old", "at": "2026-11-22 03:00"}, "antiAffinity": "preferred", "priorityClassName": "high",
    "persistence": {"storageClass": "ssd"}, "tolerations": [{"operator": "Exists"}], "nodeSelector": {"disk": "ssd"},
    "imagePullSecrets": [{"name": "pull"}], "podAnnotations": {"a": "b"}, "extraEnv": [{"name": "A", "value": "b"}],
    "extraVolumes": [{"name": "x", "emptyDir": {}}], "extraVolumeMounts": [{"name": "x", "mountPath": "/x"}],
    "service": {"type": "LoadBalancer", "annotations": {"a": "b"}}, "networkPolicy": {"clients": []},
}


def helm(*words, values):
    return subprocess.run([fetched("helm", "kubernetes-helm=4.2.0"), *words, CHART, "--values", "-"], text=True,
                          input=json.dumps(values), capture_output=True, check=False,
                          env={**os.environ, "KUBECONFIG": os.devnull})


def render(values, release="hearth"):
    """The chart's objects by kind. Of the two Services, the one for clients."""
    ran = helm("template", release, "--namespace", "care", values=values)
    assert ran.returncode == 0, ran.stderr
    return {each["kind"] + each["metadata"]["labels"].get("app.kubernetes.io/component", ""): each
            for each in yaml.safe_load_all(ran.stdout) if each}


class Containers(Machines):
    """`hosts` gives the node that stands for each host name."""

    def __init__(self, folder, hosts):
        super().__init__(folder)
        self.hosts, self.mounts, self.variables = hosts, {}, {}
        (folder / "bin").mkdir()
        (folder / "bin/hearth").symlink_to(HEARTH)

    def port(self, node):
        return self.base + 5 * (node - 1)

    def localise(self, text, node):
        hosts = self.hosts | {"0.0.0.0": node, "localhost": node}
        text = re.sub(r"([\w.-]+):740(\d)", lambda m: f"127.0.0.1:{self.port(hosts[m[1]]) + int(m[2])}", text)
        mounts = self.mounts[node]
        return re.sub(rf"(?<![\w/])({'|'.join(map(re.escape, mounts))})\b", lambda m: str(mounts[m[1]]), text)

    def create(self, node, mounts, variables):
        self.mounts[node], self.variables[node] = mounts, variables
        for folder in mounts.values():
            folder.mkdir(parents=True, exist_ok=True)

    def process(self, node, command):
        path = f"{self.folder}/bin:{os.environ['PATH']}"
        variables = {"PATH": path, "HEARTH_LOGIN": str(self.folder / "login.toml"), **self.variables[node]}
        return {"args": [self.localise(word, node) for word in command], "env": os.environ | variables}

    def launch(self, node, command):
        self.spawn(node, **self.process(node, command))

    def execute(self, node, command, typed=""):
        return subprocess.run(**self.process(node, command), input=typed, capture_output=True, text=True, check=False)

    def sign_in_as_the_page_says(self, prefix):
        files = [self.dir(node) / "first-password" for node in self.running]
        self.password = until(lambda: "".join(file.read_text() for file in files if file.exists()))
        self.login = re.search(rf"{prefix} (hearth login .*)", PAGE)[1].split()
        self.sign_in(1)
        change = re.search(rf"{prefix} (hearth account password)", PAGE)[1].split()
        assert "must differ" in self.execute(1, change, self.password).stderr
        self.password = "seven grey herons stand still"
        assert self.execute(1, change, self.password).returncode == 0
        self.sign_in(1)

    def sign_in(self, node):
        until(lambda: self.execute(node, self.login, self.password).returncode == 0)

    def holds(self, node, *names):
        self.sign_in(node)
        query = "SELECT event_id FROM sensor_event ORDER BY 1"
        until(lambda: [row["event_id"] for row in self.at(node).sql(query)] == sorted(names))


class Pods(Containers):
    """Does what a kubelet does with the rendered StatefulSet."""

    def __init__(self, folder):
        hosts = {f"hearth-{ordinal}.hearth-nodes.care.svc": ordinal + 1 for ordinal in range(5)}
        super().__init__(folder, hosts | {"hearth.care.svc": 2})

    def apply(self, values):
        self.objects = render(values)
        spec = self.objects["StatefulSet"]["spec"]
        (container,) = spec["template"]["spec"]["containers"]
        nodes = range(1, spec["replicas"] + 1)
        for node in set(nodes) - set(self.running):
            volumes = {volume["name"]: self.provide(volume, node) for volume in spec["template"]["spec"]["volumes"]}
            volumes[spec["volumeClaimTemplates"][0]["metadata"]["name"]] = self.dir(node)
            mounts = {mount["mountPath"]: volumes[mount["name"]] for mount in container["volumeMounts"]}
            self.create(node, mounts, {container["env"][0]["name"]: f"hearth-{node - 1}"})
            (self.dir(node) / "lost+found").mkdir(exist_ok=True)
            for name, text in self.objects["ConfigMap"]["data"].items():
                (volumes["config"] / name).write_text(self.localise(text, node), "utf-8")
            self.launch(node, container["command"])
        for node in nodes:
            for probe in ("startupProbe", "livenessProbe", "readinessProbe"):
                until(functools.partial(self.answers, node, container, container[probe]["httpGet"]))

    def provide(self, volume, node):
        if claim := volume.get("persistentVolumeClaim"):
            return self.folder / claim["claimName"]
        folder = self.folder / f"pod{node}" / volume["name"]
        folder.mkdir(parents=True, exist_ok=True)
        if secret := volume.get("secret"):
            assert secret["secretName"] == self.objects["Secret"]["metadata"]["name"]
            for name, content in self.objects["Secret"]["data"].items():
                (folder / name).unlink(missing_ok=True)
                (folder / name).write_bytes(base64.b64decode(content))
                (folder / name).chmod(secret["defaultMode"])
        return folder

    def answers(self, node, container, probe):
        if self.running[node].poll() is not None:
            self.launch(node, container["command"])
        port = next(port["containerPort"] for port in container["ports"] if port["name"] == probe["port"])
        url = f"{probe['scheme'].lower()}://localhost:{port}{probe['path']}"
        # A kubelet does not verify the certificate either.
        return self.execute(node, ["curl", "--fail", "--insecure", "--noproxy", "*", url]).returncode == 0

    def lose(self, *nodes):
        self.kill(*nodes)
        for node in nodes:
            shutil.rmtree(self.dir(node))


@pytest.mark.parametrize("values", [{}, EVERYTHING], ids=["defaults", "everything"])
def test_the_chart_renders_what_kubernetes_accepts(values):
    from kubernetes import client

    linted = helm("lint", "--strict", values=values)
    assert linted.returncode == 0, linted.stdout
    objects = render(values, release="east")
    for each in objects.values():
        if not each["apiVersion"].startswith("monitoring.coreos.com"):
            getattr(client, f"V1{each['kind']}").model_validate(each)
    files = objects["ConfigMap"]["data"]
    for ordinal in range(objects["StatefulSet"]["spec"]["replicas"]):
        config = tomllib.loads(files[f"east-hearth-{ordinal}.toml"])
        assert (config["security"]["tls"], config["security"]["sign_in"]) == ("on", True)
        assert config["node"]["group"] == values.get("group", "main") and "insecure" not in config["node"]
    labels = objects["StatefulSet"]["spec"]["template"]["metadata"]["labels"].items()
    assert objects["PodDisruptionBudget"]["spec"]["selector"]["matchLabels"].items() <= labels
    assert all(objects[name]["spec"]["selector"].items() <= labels for name in ("Service", "Servicenodes"))
    assert all(rule["from"] for rule in objects["NetworkPolicy"]["spec"]["ingress"])


def test_the_chart_has_the_shipped_rules():
    rules = yaml.safe_load((REPOSITORY / "deploy/prometheus/alerts.yml").read_text("utf-8"))
    assert render(MONITORED)["PrometheusRule"]["spec"] == rules


@pytest.mark.parametrize(("values", "problem"), [
    ({"replicas": 4}, "replicas"),
    ({"group": "上城"}, "group"),
    ({"replica": 5}, "replica"),
    ({"backup": {"existingClaim": "b", "bucket": BUCKET}}, "not both"),
    ({"backup": {"bucket": BUCKET | {"existingSecret": ""}}}, "existingSecret is missing"),
    ({"restore": {"from": "old"}}, "need backup.existingClaim"),
    ({"backup": {"existingClaim": "b"}, "restore": {"from": "hearth"}}, "other than restore.from"),
])
def test_the_chart_refuses_wrong_values(values, problem):
    ran = helm("template", "hearth", values=values)
    assert ran.returncode != 0 and problem in ran.stderr


def scrape(pods):
    """Reads the metrics as the ServiceMonitor says, with a token made as the page says."""
    (endpoint,) = pods.objects["ServiceMonitor"]["spec"]["endpoints"]
    for line in re.findall(r"hearth account .*prometheus[^>\n]*", PAGE):
        token = pods.at(1).done(*line.split()[1:]).strip()
    context = ssl.create_default_context(cadata=pods.at(1).authority)
    with socket.create_connection(("127.0.0.1", pods.port(1) + 3)) as plain:
        context.wrap_socket(plain, server_hostname=endpoint["tlsConfig"]["serverName"]).close()
    return pods.at(1).get(endpoint["path"], token)[1]


def test_the_chart_founds_heals_grows_and_restores_a_cluster(tmp_path):
    assert hearth("keys", "create", "--cluster-id", "hearth", "--out", tmp_path / "cluster.pem").returncode == 0
    keys = (tmp_path / "cluster.pem").read_text()
    backup = {"existingClaim": "b", "settings": {"log_seconds": 1}}
    values = MONITORED | {"keys": {"clusterPem": keys}, "backup": backup}
    with Pods(tmp_path) as pods:
        pods.apply(values)
        pods.sign_in_as_the_page_says("hearth-0 --")
        assert pods.post(1, event("first")) == 200
        assert "hearth_has_majority" in scrape(pods)
        assert pods.at(1).get("/v1/events", posted=event("stranger"))[0] == 401

        # The rebuilt node takes id 4, which the next pod has in its configuration.
        values["bootstrap"] = False
        pods.lose(1)
        pods.apply(values)
        wait_for_voters(pods, 3)
        pods.apply(values | {"replicas": 5})
        wait_for_voters(pods, 5)
        pods.holds(5, "first")
        assert {file.read_text() for file in tmp_path.glob("pod*/keys/*")} == {keys}, "a Secret is read-only"

        pods.lose(1, 2, 3, 4, 5)
        restoring = values | {"clusterId": "hearth-2", "restore": {"from": "hearth"}}
        pods.apply(restoring)
        pods.holds(3, "first")
        wait_for_voters(pods, 3)
        assert pods.post(3, event("second")) == 200
        pods.lose(1)
        pods.apply(restoring)
        pods.holds(1, "first", "second")


def test_compose_starts_a_cluster_with_tls_and_sign_in(tmp_path):
    compose = [fetched("docker-compose", "docker-compose=5.5.1"), "--file", REPOSITORY / "deploy/docker/compose.yaml"]
    # `config` checks the file against the Compose Specification's schema, and needs no engine.
    rendered = subprocess.check_output([*compose, "config", "--format", "json"], text=True)
    project = json.loads(rendered.replace("$$", "$"))
    services = {int(name.removeprefix("node").replace("keys", "0")): it for name, it in project["services"].items()}
    with Containers(tmp_path, {f"node{node}": node for node in (1, 2, 3)}) as site:
        for node, service in sorted(services.items()):
            mounts = {each["target"]: tmp_path / each["source"].replace("node", "n") for each in service["volumes"]}
            mounts |= {path: tmp_path / f"container{node}{path}" for path in [*service["tmpfs"], "/etc/hearth"]}
            site.create(node, mounts, service.get("environment", {}))
            for config in service.get("configs", []):
                text = Path(project["configs"][config["source"]]["file"]).read_text("utf-8")
                Path(site.localise(config["target"], node)).write_text(site.localise(text, node), "utf-8")
            if "depends_on" in service:
                site.launch(node, service["entrypoint"])
            else:
                assert [site.execute(node, service["entrypoint"]).returncode for _ in ("up", "again")] == [0, 0]
        until(lambda: all(site.execute(n, services[n]["healthcheck"]["test"][1:]).returncode == 0 for n in (1, 2, 3)))
        site.sign_in_as_the_page_says("exec node1")
        assert site.at(1).get("/v1/events", posted=event("stranger"))[0] == 401
        assert site.post(1, event("first")) == 200
        site.holds(3, "first")
        until(lambda: any((tmp_path / "backups").iterdir()))


def test_no_shipped_deployment_is_insecure():
    found = subprocess.run(["git", "grep", "--untracked", "-E", r"insecure *= *true", "deploy"], cwd=REPOSITORY,
                           capture_output=True, text=True, check=False)
    assert (found.returncode, found.stdout) == (1, "")


def test_browsers_outside_are_admitted_with_their_own_addresses():
    objects = render({"image": {"repository": "registry.example/hearth"}, "backup": {"existingClaim": "backups"},
                      "service": {"type": "LoadBalancer"}, "networkPolicy": {"clientNetworks": ["192.0.2.0/24"]},
                      "updateStrategy": "OnDelete"})
    assert objects["Service"]["spec"]["externalTrafficPolicy"] == "Local"
    assert objects["StatefulSet"]["spec"]["updateStrategy"] == {"type": "OnDelete"}
    [rule] = [it for it in objects["NetworkPolicy"]["spec"]["ingress"] if "ipBlock" in it["from"][0]]
    assert [it["port"] for it in rule["ports"]] == [7400, 7401, 7403]
