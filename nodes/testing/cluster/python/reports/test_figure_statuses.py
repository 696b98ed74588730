"""A figure keeps its status. Of two streets, one has sent nothing but a bare roster."""

from datetime import datetime
from urllib.parse import urlencode

import pytest
from api_client import Api
from secure_cluster import secure_cluster, token_of

LISTED, BARE = "990101001000", "990101002000"
JUNE = "2025-06"
POLICIES = {"old": "高龄津贴", "orphan": "孤儿基本生活费", "care": "残疾人护理补贴", "dibao": "最低生活保障",
            "tekun": "特困供养", "relief": "临时救助"}


def payments(policy, month=JUNE):
    return [{"grant_id": f"{policy}{month}{at}", "resident_key": f"{LISTED}-{at}", "policy_id": policy,
             "period": month, "amount_fen": 10_000, "state": "paid", "paid_ts": datetime.fromisoformat(f"{month}-15")}
            for at in range(30)]


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    people = [(f"{street}-{at}", street, at) for street in (LISTED, BARE) for at in range(40)]
    with secure_cluster(tmp_path_factory.mktemp("statuses"), flags=("--bare",)) as site:
        site.api = Api(site)
        site.api.load(
            region=[{"code12": street[:9] + end, "name": name + kind}
                    for street, name in ((LISTED, "柳桥"), (BARE, "松岭"))
                    for end, kind in (("000", "街道"), ("001", "社区"))],
            building=[{"building_id": it, "grid_id": f"{it[:9]}001", "lon": 120.0, "lat": 30.0}
                      for it in (LISTED, BARE)],
            dwelling=[{"dwelling_id": key, "building_id": street} for key, street, _ in people],
            household=[{"household_id": key, "dwelling_id": key} for key, _, _ in people],
            resident=[{"resident_key": key, "household_id": key, "birth_ym": f"{1940 + at % 7}-01",
                       "as_of": datetime.fromisoformat("2025-01-01"), "sex": "F" if street == LISTED else None,
                       "living": None if street == BARE else "alone" if at < 20 else "with_children"}
                      for key, street, at in people],
            assessment=[{"assess_id": "a", "resident_key": f"{LISTED}-0", "level1_5": 4,
                         "date": datetime.fromisoformat("2025-01-01").date()}],
            organisation=[{"org_id": f"o{at}", "kind": kind, "street": street, "capacity": capacity}
                          for at, (kind, street, capacity) in enumerate([
                              ("institution", BARE, 35), ("social", BARE, None), ("canteen", BARE, None),
                              ("canteen", LISTED, 20)])],
            policy=[{"policy_id": key, "ver": 1, "name": name} for key, name in POLICIES.items()],
            subsidy=payments("old", "2025-05") + payments("old"),
        )
        site.planner = site.person("planner", "planner")
        site.wait_recorded()
        yield site


def by_street(site, measure, more="", login=None):
    """The figure and status of the listed street, the bare one and the district."""
    rows = site.sql(f"FROM metrics('{measure}', level := 'street', total := true, until := '{JUNE}'{more})",
                    login or site.owner)
    found = {row.get("region"): (row.get(measure), row[f"{measure}_status"]) for row in rows}
    return [found[region] for region in (LISTED, BARE, None)]


def page(site, report, login=None, form="md", **given):
    query = urlencode({"format": form, "language": "en"} | given)
    status, text = site.get(f"/v1/reports/{report}?{query}", token_of(login or site.owner))
    assert status == 200, text
    return text


@pytest.mark.parametrize(("measure", "more", "listed", "district"), [
    ("elders_alone", "", (20, "filled_50"), (20, "filled_50")),
    ("alone_share", "", (0.5, "filled_50"), (0.25, "filled_50")),
    ("women", "", (40, "filled_50"), (40, "filled_50")),
    ("elders", ", filter := 'lives_alone=true'", (20, "ok"), (20, "partial")),
    ("dependent_elders", "", (1, "ok"), (1, "partial")),
    ("canteen_seats", "", (20, "ok"), (20, "filled_50")),
])
def test_what_no_list_of_a_street_states_is_unknown_there(site, measure, more, listed, district):
    assert by_street(site, measure, more) == [listed, (None, "missing"), district]


def test_a_sum_is_complete_if_its_own_rows_are(site):
    assert by_street(site, "care_beds") == [(0, "ok"), (35, "ok"), (35, "ok")]


def test_a_comparison_has_its_own_status(site):
    (row,) = site.sql(f"FROM metrics('benefits_paid', until := '{JUNE}', compare := ['previous', 'last_year'])")
    assert [row[f"benefits_paid{it}_status"] for it in ("_previous", "_last_year")] == ["partial", "no_history"]


def test_a_page_marks_its_headline_and_its_chart(site):
    html = page(site, "living-alone-places", form="html", until=JUNE)
    assert "Some figures are incomplete" in html
    assert "25.0%<small>only 50–59% filled in" in html and "柳桥街道: only 50–59% filled in" in html
    assert "20 (only 50–59% filled in)" in page(site, "living-alone-places", until=JUNE)


def test_a_written_report_names_the_street_and_leaves_its_figures_empty(site):
    assert "incomplete for `松岭街道`" in page(site, "elder-pyramid").replace("\\", "")
    assert "松岭" not in page(site, "elder-pyramid", region=LISTED)
    alone = "SELECT sum(alone) AS n FROM planning.elder_pyramid(region := '{}')"
    assert [site.sql(alone.format(it))[0].get("n") for it in (LISTED, BARE)] == [20, None]
    rows = site.sql("SELECT code, alone, dependent FROM planning.region_rollup WHERE level = 'street'")
    assert rows == [{"code": LISTED, "alone": 20, "dependent": 1}, {"code": BARE}]


def test_nothing_is_hidden_for_the_sake_of_an_unknown_figure(site):
    listed, bare, _ = by_street(site, "benefits_paid", login=site.planner)
    assert listed[0] == pytest.approx(300_000, rel=0.2) and bare == (None, "missing")
    assert "| 柳桥社区 | 40 |" in page(site, "site-coverage", site.planner), "no site has coordinates"


def test_a_protected_mean_is_visibly_rounded(site):
    assert "≈82 " in page(site, "age-structure-places", site.planner, until=JUNE)


def test_a_total_is_partial_until_each_of_its_benefits_has_a_list(site):
    def statuses():
        site.wait_recorded()
        return [by_street(site, f"{it}_spending")[0][1] for it in ("dibao", "assistance", "civil")]

    assert statuses() == ["missing", "missing", "partial"]
    site.api.load(subsidy=payments("dibao"))
    assert statuses() == ["ok", "partial", "partial"]
    site.api.load(subsidy=[row for it in ("orphan", "care", "tekun", "relief") for row in payments(it)])
    assert statuses() == ["ok", "ok", "ok"]
