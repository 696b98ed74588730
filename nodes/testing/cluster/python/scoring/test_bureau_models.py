"""The bureau's models, trained by one command from what a cluster has recorded, and for whom they are."""

import re
import sys
from pathlib import Path

import numpy as np
import pyarrow
import pyarrow.compute as compute
import pyarrow.parquet as parquet
import pytest
from command_results import REFUSED, done, fails
from conftest import READY_WITHIN_S, REPOSITORY, Dev, connect, hearth
from launcher import until

from hearth import measures, scorecard
from hearth.train import people, train
from hearth.train.recipes import FALL_RISK, FALL_ROWS

PEOPLE, SEED, DAY = 4_000, 11, "2024-11-30"
YEAR_US = 365 * 86_400_000_000
LOAD_WITHIN_S = 600


def a_year_later(folder: Path, out: Path) -> dict[str, float]:
    """Writes the next examinations, which tell who fell since. Gives the true probability of each person's fall."""
    truth = parquet.read_table(folder / "truth/fall_true_p.parquet")
    fell = dict(zip(truth["resident_key"].to_pylist(), truth["falls_12m"].to_pylist()))
    table = parquet.read_table(folder / "tables/health_summary.parquet")
    table = table.filter(compute.is_in(table["resident_key"], value_set=pyarrow.array(list(fell))))
    newest = compute.max(parquet.read_table(folder / "tables/organisation.parquet")["as_of"]).cast(pyarrow.int64()).as_py()
    changed = {
        "falls_12m": [fell[key] for key in table["resident_key"].to_pylist()],
        "as_of": [newest + YEAR_US] * len(table),
    }
    for name, values in changed.items():
        at, kind = table.schema.get_field_index(name), table.schema.field(name)
        table = table.set_column(at, kind, pyarrow.array(values, pyarrow.int64()).cast(kind.type))
    (out / "tables").mkdir(parents=True)
    (out / "events").mkdir()
    parquet.write_table(table, out / "tables/health_summary.parquet")
    return dict(zip(truth["resident_key"].to_pylist(), truth["p"].to_pylist()))


@pytest.fixture(scope="module")
def lived(tmp_path_factory):
    """One node, a district of a year ago, and what became of its people: address, Flight address, true chances."""
    folder = tmp_path_factory.mktemp("lived")
    dev = Dev(folder / "nodes", nodes=1)
    try:
        cluster = dev.ready()
        address = cluster.grpc[0]
        done(hearth("simulate", "--people", PEOPLE, "--days", 1, "--monitored", 0, "--seed", SEED, "--until", DAY,
                    "--out", folder / "d", within_s=LOAD_WITHIN_S))
        chances = a_year_later(folder / "d", folder / "later")
        for part in ("d", "later"):
            done(hearth("load", folder / part, address=address, within_s=LOAD_WITHIN_S))
        yield address, cluster.flight[0], chances
    finally:
        dev.stop()


@pytest.fixture(scope="module")
def falls(lived):
    return train("fall_risk", address=f"grpc://{lived[0]}", author="ada")


def rows(flight, query):
    with connect(flight) as connection, connection.cursor() as cursor:
        cursor.execute(query)
        return cursor.fetchall()


def test_both_kinds_of_fall_risk_are_as_good_as_can_be(lived, falls):
    """On so few people chance alone moves an AUC by several hundredths."""
    chances = np.array(list(lived[2].values()))
    draw = np.random.default_rng(SEED).random(len(chances)) < chances
    best = measures.area(chances, draw.astype(float)).value
    assert [each.family for each in falls] == ["trees", "scorecard"]
    for each in falls:
        area = each.measured.figures.area
        assert area.has_skill and area.low < best + 0.01 and area.high > best - 0.03, each
        assert each.pushed.state == "validated" and each.pushed.difference < 1e-5


def test_a_scorecard_by_linfa_has_the_points_of_one_by_python(lived, tmp_path):
    address, flight, _ = lived
    examined = (f"SELECT * EXCLUDE (key, fell_from) FROM features_at('fall_risk', ({FALL_ROWS}), known_at := now()) "
                f"WHERE age >= 60 AND least({', '.join(FALL_RISK.examined)}) >= 0")
    bands = [f"--bands={name}={','.join(map(str, edges))}" for name, edges in people.BANDS.items()]
    done(hearth("train", examined, "--family", "scorecard", *bands, "--label", "fell", "--view", "fall_risk", "--holdout", 0,
                "--l2", 0, "--name", "fall_card", "--out", tmp_path / "card", address=address))
    sheet = re.findall(r"^\| (?:`(\w+)`)? \| .*(?:below|or more).* \| (\d+) \|$", (tmp_path / "card/card.md").read_text(), re.MULTILINE)
    names = [name for name, _ in sheet if name]
    with connect(flight) as connection, connection.cursor() as cursor:
        cursor.execute(examined)
        frame = cursor.fetch_df()
    card = scorecard.fit(frame[names], frame["fell"].astype(int), bands={name: edges for name, edges in people.BANDS.items() if name in names})
    assert len(names) >= 3 and [int(points) for _, points in sheet] == [points for item in card.items for points in item.points]
    with (tmp_path / "card/manifest.toml").open("a", encoding="utf-8") as manifest:
        manifest.writelines(f"[demands.{name}]\ndefault = -1\n" for name in FALL_RISK.examined)
    assert "validated" in done(hearth("model", "push", tmp_path / "card", address=address))


def test_nobody_else_gets_a_score(lived, falls):
    address, flight, _ = lived
    version = falls[0].pushed.version
    shown = done(hearth("model", "show", "fall_risk", version, address=address))
    assert "Only for age from 60: nobody else gets a score." in shown
    for step in ("approve", "activate"):
        done(hearth("model", step, "fall_risk", version, "--actor", "li", address=address))
    child, elder = (rows(flight, f"SELECT resident_key FROM resident WHERE status = 'living' AND birth_ym {born} LIMIT 1")[0][0]
                    for born in ("> '2012-01'", "< '1950-01'"))
    said = fails(hearth("score", "fall_risk", child, address=address), REFUSED)
    assert "it is for age from 60, and age is" in said
    done(hearth("score", "fall_risk", elder, address=address))
    scored = f"SELECT count(*) FROM risk_score JOIN resident USING (resident_key) WHERE ver = '{version}'"
    until(lambda: rows(flight, scored)[0][0] >= PEOPLE / 2, "people have scores", 4 * READY_WITHIN_S)
    assert rows(flight, f"{scored} AND birth_ym > '1980-01'") == [(0,)]


@pytest.mark.parametrize("model", ["subsidy_triage", "satisfaction", "activity"])
def test_the_other_models_are_trained_and_pushed(lived, model):
    (trained,) = train(model, address=lived[0], author="ada")
    assert trained.pushed.state == "validated" and trained.pushed.difference < 1e-5
    assert model != "subsidy_triage" or trained.measured.figures.area.value > 0.95


def test_what_became_of_scores_is_drawn_on_one_page(lived, falls, tmp_path, monkeypatch):
    address, flight, _ = lived
    monkeypatch.setenv("PYTHONPATH", str(REPOSITORY / "models/python"))
    page = tmp_path / "page.html"
    words = ("model", "report", "fall_risk", "--python", sys.executable, "--capacity", 4, "--out", page)
    assert "nobody has recorded" in fails(hearth(*words, address=address), REFUSED)
    old = rows(flight, "SELECT resident_key FROM resident WHERE status = 'living' AND birth_ym < '1950-01' LIMIT 24")
    for at, (key,) in enumerate(old):
        done(hearth("score", "fall_risk", key, "--record", "--purpose", "visit", address=address))
        done(hearth("audit", "outcome", "--entity", key, "--model", "fall_risk", "--observed", at % 3 // 2, address=address))
    until(lambda: rows(flight, "SELECT count(*) FROM decision_outcome")[0][0] == len(old), "outcomes are there", READY_WITHIN_S)
    said = done(hearth(*words, address=address))
    assert "24 people, 8 of them cases" in said and "4 visits reach" in said
    assert page.read_text(encoding="utf-8").startswith("<!doctype html>")
