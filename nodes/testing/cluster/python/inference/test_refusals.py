"""A refusal is one short line at once, however long what was refused is; and reflection in both versions."""

import time

import grpc
import pytest
from conftest import hearth
from launcher import time_limit
from tensors import CALL_WITHIN_S, entities, refused

REFUSED = 3
AT_ONCE_S = time_limit(3)


@pytest.mark.parametrize("words", [
    ("no_such_model" * 2_000, "x"), ("fall_risk", "nobody" * 4_000), ("fall_risk", "张 三" * 9_000)],
    ids=["model", "resident", "spaces"])
def test_a_long_name_is_refused_in_one_short_line(address, district, words):
    begun = time.monotonic()
    ended = hearth("score", *words, address=address)
    assert time.monotonic() - begun < AT_ONCE_S
    said = ended.stderr.strip()
    assert ended.returncode == REFUSED, said
    assert "\n" not in said and "h2" not in said and len(said) < 400, said


def test_a_version_that_is_not_active_is_refused_at_once(run, district, zoo, tmp_path):
    package = tmp_path / "package"
    package.mkdir()
    for file in (zoo / "subsidy_triage").iterdir():
        (package / file.name).write_bytes(file.read_bytes())
    manifest = package / "manifest.toml"
    text = manifest.read_text(encoding="utf-8").replace('name = "subsidy_triage"', 'name = "not_active"', 1)
    manifest.write_text(text, encoding="utf-8")
    pushed = run("model", "push", package)
    assert pushed.returncode == 0, pushed.stderr
    begun = time.monotonic()
    ended = run("score", "not_active", "x")
    assert time.monotonic() - begun < AT_ONCE_S
    assert ended.returncode == REFUSED and "no active version" in ended.stderr, ended.stderr
    assert "no node answered" not in ended.stderr


def test_a_long_name_keeps_its_status(client):
    said = refused("NOT_FOUND", client.infer, "m" * 30_000, [entities(["x"])])
    assert "hearth model list" in said


@pytest.mark.parametrize("version", ["v1", "v1alpha"])
def test_reflection(cluster, version):
    list_services = b"\x3a\x01*"
    with grpc.insecure_channel(cluster.grpc[0]) as channel:
        ask = channel.stream_stream(f"/grpc.reflection.{version}.ServerReflection/ServerReflectionInfo")
        answer = next(ask(iter([list_services]), timeout=CALL_WITHIN_S))
    assert b"inference.GRPCInferenceService" in answer and b"hearth.v1.Scores" in answer
