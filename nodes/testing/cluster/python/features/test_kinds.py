"""Two thousand kinds of events, declared in two calls, read by a view, and retired, across a restart."""

import pandas as pd
import pytest
from connected import restarted
from launcher import until
from secure_cluster import secure_cluster, token_of

import hearth

pytestmark = pytest.mark.filterwarnings("ignore::hearth.HearthWarning")
NOW = pd.Timestamp.now("UTC").floor("s")
IN_FILE, IN_FRAME, IN_VIEW = 1_700, 300, range(220, 300)


def connect(secure):
    return hearth.connect(secure.cluster.grpc, token=token_of(secure.owner), ca=secure.authority)


def readings(minutes_ago, columns=range(IN_FRAME)):
    return {"id": [1], "ts": [NOW - pd.Timedelta(minutes=minutes_ago)], **{f"c{n}": [n] for n in columns}}


def wait_for_sums(view, times):
    wanted = [n * times for n in IN_VIEW]
    until(lambda: view.online([1])[[f"f{n}" for n in IN_VIEW]].iloc[0].tolist() == wanted, "the sums are served", 60)


def test_two_thousand_kinds_are_served_and_one_is_retired_across_a_restart(tmp_path):
    file = tmp_path / "kinds.toml"
    listed = (f'[[kind]]\nname = "k{n}"\nunit = "1"\nmin = 0\nmax = 9\n' for n in range(IN_FILE))
    file.write_text("".join(listed), "utf-8")
    with secure_cluster(tmp_path / "site", flags=("--bare",)) as secure, connect(secure) as h:
        secure.done("kind", "push", file)
        pumps = h.entity("pump", {"id": [1], **{f"p{n}": [n] for n in range(20)}}, key="id")
        sensors = pumps.events(readings(30))
        wait_for_sums(pumps.view("wide", **{f"f{n}": sensors[f"c{n}"].sum("1d") for n in IN_VIEW}), times=1)
        with pytest.raises(hearth.HearthError, match="still read by view wide 1"):
            h.retire_kind("pump__c299")
        h.retire_kind("pump__c7")

    with restarted(secure, ""), connect(secure) as h:
        sensors = h.entity("pump").events()
        assert sensors.send(readings(20, IN_VIEW), key="id").added == len(IN_VIEW)
        wait_for_sums(h.view("wide"), times=2)
        with pytest.raises(hearth.HearthError, match="pump__c7 is retired"):
            sensors.send(readings(20, [7]), key="id")
        assert h.sql("SELECT value FROM sensor_event WHERE kind = 'pump__c7'")["value"].tolist() == [7]
        assert len(h.sql("FROM event_kind")) == IN_FILE + IN_FRAME
        assert h.sql("SELECT p19 FROM pump")["p19"].tolist() == [19]

        secure.done("kind", "declare", "pump__c7", "--unit", "1", "--min", 0, "--max", 9)
        assert sensors.send(readings(20, [7]), key="id").added == 1
        secure.done("kind", "retire", "k0")
        assert "no declared kind" in secure.run("kind", "retire", "gas").stderr
