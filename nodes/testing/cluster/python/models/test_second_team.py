"""Tags, aliases, the activation of views and wide tables, as a data scientist and a model officer use them."""

from types import SimpleNamespace

import numpy as np
import pandas as pd
import pytest
from api_client import Api
from secure_cluster import secure_cluster
from sklearn.linear_model import LinearRegression

import hearth

pytestmark = pytest.mark.filterwarnings("ignore::hearth.HearthWarning")
NOW = pd.Timestamp.now("UTC")
ROWS = {"pump_id": range(20), "ts": [NOW] * 20}


def connect(api):
    return hearth.connect(api.secure.cluster.grpc, token=api.token, ca=api.secure.authority)


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    """Pump n has the power n and the age 100 + n."""
    with secure_cluster(tmp_path_factory.mktemp("team"), flags=("--bare",)) as secure:
        api = Api(secure)
        sam_api, officer_api = api.account("sam", "data_scientist"), api.account("officer", "model_officer")
        with connect(api) as owner, connect(sam_api) as sam, connect(officer_api) as officer:
            power = np.arange(20.0)
            pumps = owner.entity("pump", {"pump_id": range(20), "power": power, "age": power + 100}, key="pump_id")
            yield SimpleNamespace(secure=secure, sam_api=sam_api, owner=owner, sam=sam, officer=officer, pumps=pumps)


def push(h, view, name, factor, **options):
    X = view.at(ROWS)
    return h.push(LinearRegression().fit(X, X.x * factor), X, name=name, **options)


def test_an_alias_names_an_approved_version_and_tags_name_its_run(site):
    view = site.pumps.view("plain", x=site.pumps.power)
    with pytest.raises(hearth.HearthError, match="a key has"):
        push(site.owner, view, "wear", 9, tags={"a=b": 1})
    assert "wear" not in set(site.owner.models().name)
    push(site.owner, view, "wear", 1, tags={"run_id": "a1", "auc": 0.5})
    push(site.owner, view, "wear", 2)
    first, second = (site.officer.model("wear", version) for version in (1, 2))
    assert site.sam.model("wear", 1).set_tags({"auc": None, "team": "risk"}).tags == {"run_id": "a1", "team": "risk"}
    with pytest.raises(hearth.HearthError, match="only an approved version"):
        first.set_alias("champion")
    first.approve().set_alias("champion")
    service = site.sam.model("wear", "champion")
    assert service.score_one(3).score == pytest.approx(3, abs=1e-3)
    second.approve()
    with pytest.raises(hearth.HearthError):
        site.sam.model("wear", 2).set_alias("champion")
    with pytest.raises(hearth.HearthError, match="both an alias and a version"):
        push(site.owner, view, "wear", 3, version="champion")
    site.secure.done("model", "alias", "wear", "champion", 2, "--reason", "better")
    assert (service.version, service.score([3]).version[0], service.aliases) == ("2", "2", ["champion"])
    assert service.score_one(3).score == pytest.approx(6, abs=1e-3)
    assert "team=fraud" in site.secure.done("model", "tag", "wear", "champion", "team=fraud")
    assert site.secure.sql("SELECT alias, tag, value FROM model_alias JOIN model_tag USING (model, version)") == [
        {"alias": "champion", "tag": "team", "value": "fraud"}]
    moves = site.secure.sql("SELECT version, reason FROM model_history WHERE action = 'alias' ORDER BY seq")
    assert moves == [{"version": "1", "reason": "champion"}, {"version": "2", "reason": "champion better"}]
    second.remove_alias("champion")
    with pytest.raises(hearth.HearthError, match="no version champion"):
        service.score_one(3)


def test_a_changed_view_reaches_its_readers_when_an_officer_activates_it(site):
    def read():
        return site.owner.view("small").online([3]).x[0]

    site.pumps.view("small", x=site.pumps.power)
    changed = site.pumps.view("small", x=site.pumps.age)
    assert (read(), changed.online([3]).x[0]) == (3, 103)
    push(site.owner, changed, "aging", 1)
    site.officer.model("aging", 1).activate()
    assert site.owner.model("aging").score_one(3).score == pytest.approx(103, abs=1e-2)
    with pytest.raises(hearth.HearthError):
        site.sam.view("small@2").activate()
    assert read() == 3
    site.officer.view("small@2").activate(reason="agreed")
    assert read() == 103
    site.officer.model("aging", 1).retire()
    assert site.secure.run("view", "retire", "small", 2, login=site.sam_api.login).returncode and read() == 103
    site.secure.done("view", "activate", "small", 1)
    assert read() == 3
    activations = site.secure.sql("SELECT version, actor FROM view_activation WHERE view = 'small' ORDER BY seq")
    assert activations[0] == {"version": 2, "actor": "officer"} and activations[1]["version"] == 1


def test_a_model_reads_the_version_that_it_was_trained_on(site, tmp_path):
    def score(name, view):
        rows = "SELECT pump_id, now(), power + 100 AS y FROM pump"
        site.secure.done("train", "--view", view, "--rows", rows, "--label", "y", "--family", "linear", "--l2", 0,
                         "--holdout", 0, "--name", name, "--out", tmp_path)
        site.secure.done("model", "push", tmp_path)
        site.officer.model(name, 1).approve()
        return site.owner.model(name, 1).score_one(3).score

    site.pumps.view("twin", x=site.pumps.power.default(5))
    site.pumps.view("twin", x=site.pumps.age.default(105))
    scores = [score("on_waiting", "twin@2"), score("on_current", "twin")]
    site.officer.view("twin@2").activate()
    assert [*scores, score("on_replaced", "twin@1")] == pytest.approx([103] * 3, abs=0.1)


def test_a_wide_table_keeps_changes_and_clears_its_last_columns(site):
    columns = {f"c{at}": [float(at)] for at in range(70)}
    wide = site.owner.entity("wide", {"id": [1], **columns}, key="id")
    wide.load({"id": [1], "c67": [0.5], "c68": [None]})
    assert site.secure.sql("SELECT c0, c67, c68, c69 FROM wide") == [{"c0": 0, "c67": 0.5, "c69": 69}]
    view = wide.view(**{name: wide[name].default(-1) for name in columns})
    past = view.at({"id": [1, 1, 2], "ts": [NOW, *[pd.Timestamp.now("UTC")] * 2]})
    assert past.values[:2].tolist() == [list(range(70)), [*range(67), 0.5, -1, 69]]
    assert past.loc[2].isna().all()
