"""Every shipped measure and dimension, on a district of two streets with a year of deaths, services and payments."""

import json
import re
import statistics
import tomllib
from collections import Counter, defaultdict
from datetime import UTC, date, datetime, timedelta
from functools import cache
from time import time_ns
from urllib.parse import urlencode

import pytest
from api_client import POLICY, Api, sos
from conftest import REPOSITORY
from launcher import until
from pyarrow import parquet
from secure_cluster import secure_cluster

PACKS = [REPOSITORY / "reports/packs" / name for name in ("marriage", "institutions", "relief")]
FILES = [*sorted(REPOSITORY.glob("reports/definitions/*.toml")), *(pack / "definitions.toml" for pack in PACKS)]
FACTS, DIMENSIONS, MEASURES, FAMILIES = (
    {name: each for file in FILES for name, each in tomllib.loads(file.read_text("utf-8")).get(kind, {}).items()}
    for kind in ("fact", "dimension", "measure", "family"))
STREET, TOWN = "990101001000", "990101002000"
COMMUNITIES = ("990101001001", "990101001002", "990101002201")
VILLAGE = COMMUNITIES[2]
FIRST, LAST = date(2025, 6, 1), date(2025, 6, 30)
# A zone in which it is about noon, so that the day does not change during the tests.
OFFSET = timedelta(hours=12 - datetime.now(UTC).hour)
BATCH = 32
UNLISTED_BENEFITS = (r"(nursing|combined|disability_living)_recipients"
                     r"|(child_welfare|orphan|unsupported_child|temporary)_spending")


def facts_of(measure):
    parts = MEASURES[measure].get("of")
    return {fact for part in parts for fact in facts_of(part)} if parts else {MEASURES[measure]["fact"]}


def batches():
    """Measures of the same facts, which one query computes together."""
    groups = defaultdict(list)
    for name in MEASURES:
        groups["+".join(sorted(facts_of(name)))].append(name)
    return [pytest.param(names[at:at + BATCH], id=f"{facts}-{at}")
            for facts, names in groups.items() for at in range(0, len(names), BATCH)]


def ask(api, measures, **arguments):
    return api.http(f"GET /v1/metrics?{urlencode({'measures': ','.join(measures), **arguments})}")[0]["rows"]


def whole_span(measures):
    """From before the simulated year, up to today unless a fact would be stale by then."""
    expires = any("stale_after_days" in FACTS[fact] for name in measures for fact in facts_of(name))
    return {"since": "2024-01-01"} | ({"until": LAST} if expires else {})


def feed(api, table, heading, *lines):
    api("Feeds/Push", spec=f'feed = "{table}"\nversion = 1\ndepartment = "民政局"\ntable = "{table}"')
    rows = ({name: cell for name, cell in zip(heading.split(","), line.split(","), strict=True) if cell}
            for line in lines)
    sent = [json.dumps({"seq": at, "time": "2025-07-02T00:00:00Z", "row": row}) for at, row in enumerate(rows, 1)]
    answer = api("Feeds/AppendRows", feed=table, lines=sent)
    assert answer.applied == len(lines), answer


def load_registers(api, folder):
    """Spreads a simulated community over three. One resident has left, one has no age, one is paid when dead."""
    api.secure.done("simulate", "--people", 400, "--days", 0, "--until", LAST + timedelta(1), "--out", folder)
    files = {file.stem: file for file in folder.glob("tables/*.parquet")}
    tables = {name: parquet.read_table(file).to_pylist() for name, file in files.items()}
    added = {TOWN: ("山前镇", "990101000000"), COMMUNITIES[1]: ("桥西社区", STREET), VILLAGE: ("山前村", TOWN)}
    tables["region"] += [{"code12": code, "name": name, "parent": parent, "level1_5": 4 if code == TOWN else 5}
                         for code, (name, parent) in added.items()]
    tables["grid"] += [{"grid_id": f"g{code}", "community": code, "households": 100} for code in COMMUNITIES]
    for at, building in enumerate(tables["building"]):
        building["grid_id"] = f"g{COMMUNITIES[at % 3]}"
    in_town = (("home", "institution", "active"), ("club", "social", "active"), ("shut", "institution", "closed"))
    tables["organisation"] += [{"org_id": key, "kind": kind, "street": TOWN, "capacity": 40, "status": status}
                               for key, kind, status in in_town]
    left, undated, *_ = (each for each in tables["resident"] if each["birth_ym"] > "1980")
    left["status"], undated["birth_ym"] = "moved", None
    # Lists name only those who have a certificate.
    for each in tables["resident"]:
        each["disab_level"] = each["disab_level"] or None
    dead = min(tables["death_case"], key=lambda each: each["died"])
    tables["subsidy"] += [{"grant_id": month, "resident_key": dead["resident_key"], "policy_id": "p04", "period": month,
                           "amount_fen": 700, "state": "paid", "paid_ts": datetime.fromisoformat("2025-06-15")}
                          for month in (f"{dead['died']:%Y-%m}", "2025-06")]
    for name in ("region", "grid", "building", "organisation", "resident", "subsidy"):
        simulated = parquet.read_table(files[name])
        parquet.write_table(simulated.from_pylist(tables[name], simulated.schema), files[name])
    api.secure.done("load", folder)
    return tables


def load_other_registers(api):
    feed(api, "case_event", "case_id,seq,stage,ts,grid_id,unit,cat,deadline", *(
        f"c{code},{seq},{stage},2025-06-1{seq} 08:00,g{code},城管,噪声,2025-06-11 20:00"
        for code in COMMUNITIES for seq, stage in ((1, "filed"), (2, "closed"))))
    feed(api, "hardship", "household_id,ym,idx,overlap_n",
         *(f"{each['household_id']},2025-06,0.5,2" for each in api.tables["household"][::20]))
    feed(api, "supervision_event", "org_id,check_id,kind,ts,due,score,finding",
         "home,1,消防,2025-06-10 08:00,2025-06-01,70,通道堵塞", "club,1,财务,2025-06-10 08:00,2025-06-20,90,")
    feed(api, "marriage_registration", "registration_id,community,registered,kind,husband_age,wife_age",
         f"1,{VILLAGE},2025-05-20,结婚,30,28", f"2,{COMMUNITIES[0]},2025-06-30,结婚,40,",
         f"3,{VILLAGE},2025-06-02,离婚,50,50", f"4,{VILLAGE},2025-06-03,结昏,,", f"5,{VILLAGE},2025-07-01,结婚,,")
    feed(api, "relief", "relief_id,community,given,kind,yuan",
         f"1,{VILLAGE},2025-06-02,临时救助,800.10", f"2,{COMMUNITIES[0]},2025-06-03,流浪乞讨,50")
    feed(api, "bed_census", "org_id,counted,occupied", "home,2025-05-31,25", "home,2025-06-20,30", "shut,2025-06-20,5")
    feed(api, "organisation", "org_id,statistical_class,volunteers,cremators", "club,社会团体,12,0")


def work_a_day(api):
    """In each community, somebody very old calls for help, eats, is scored, and is granted an allowance."""
    colleague, month = api.account("li", "owner"), f"{datetime.now(UTC) + OFFSET:%Y-%m}"
    digest = api("Subsidies/PushPolicy", text=POLICY).digest
    colleague("Subsidies/ChangePolicy", policy_id="old_age", digest=digest, action="approve")
    people = api.secure.sql("""SELECT DISTINCT ON (community) resident_key, dwelling_id FROM v_person
                               WHERE lives_here AND born < '1944-01-01' ORDER BY resident_key""")
    for key, home in ((each["resident_key"], each["dwelling_id"]) for each in people):
        api.load(device=[{"device_id": home, "dwelling_id": home, "kind": "sos"}])
        api("Events/Append", events=[sos(home)])
        api("Subsidies/DecideMeal", meal_id=key, canteen="c1", resident=key, price_fen=1_500, time_us=time_ns() // 1000)
        api("Subsidies/StepClaim", claim_id=key, action="open", resident=key, policy_id="old_age")
        colleague("Subsidies/StepClaim", claim_id=key, action="grant", reason="已核对")
        scored = api("Scores/Score", model="fall_risk", entity=key, record=True, purpose="visit")
        api("Scores/RecordReview", decision_id=scored.decision_id, verdict="overturn", reason="visited")
    api("Subsidies/StepPayout", action="draft", batch_id="b1", month=month)
    colleague("Subsidies/StepPayout", action="approve", batch_id="b1", over_budget="no budget yet")
    for action in ("seal", "send"):
        api("Subsidies/StepPayout", action=action, batch_id="b1")
    lines = api("Subsidies/ReadBatchFile", batch_id="b1")[0].data.decode().splitlines()
    answer = api.secure.folder / "answer.csv"
    answer.write_text(f"流水号,金额,状态,原因\n{lines[1].split(',')[0]},100.00,退票,销户\n", "utf-8")
    api.secure.done("payout", "answer", "b1", answer)
    until(lambda: api.secure.sql("FROM risk_score LIMIT 1"), "a score is stored", 60)
    for model in {each.name for each in api("Models/List").models}:
        api("Models/Change", name=model, action="kill", reason="figures must hold still", accept_uncovered=True)
    for alert in api("Alerts/List").alerts:
        api("Alerts/Act", alert_id=alert.alert_id, action="ack")
        api("Alerts/Act", alert_id=alert.alert_id, action="feedback", outcome="false_alarm")
        api("Alerts/Act", alert_id=alert.alert_id, action="close")


@pytest.fixture(scope="module")
def office(tmp_path_factory):
    folder = tmp_path_factory.mktemp("shipped")
    with secure_cluster(folder) as secure:
        api = Api(secure)
        secure.done("settings", "time-zone", "--", f"{OFFSET // timedelta(hours=1):+03}:00")
        api.shipped = api.http("GET /v1/reports")[0]
        for pack in PACKS:
            secure.done("pack", "install", pack)
        api.tables = load_registers(api, folder / "district")
        load_other_registers(api)
        work_a_day(api)
        api.reader, api.planner = api.account("district", "data_scientist"), api.account("planner", "planner")
        api.town_reader = api.account("town", f"data_scientist@{TOWN[:9]}")
        secure.wait_recorded()
        yield api


def assert_parts_make_whole(name, parts, whole):
    values, kind = [part[name] for part in parts if part[name] is not None], MEASURES[name]["is"]
    if not values:
        assert not whole[name], name
    elif kind in {"count", "sum"}:
        assert sum(values) == pytest.approx(whole[name]), name
    elif kind == "distinct":
        assert max(values) <= whole[name] <= sum(values), name
    elif kind == "mean":
        assert min(values) - 1e-6 <= whole[name] <= max(values) + 1e-6, name
    elif kind == "ratio" and set(MEASURES[name]["of"]) <= whole.keys():
        part, base = (whole[each] for each in MEASURES[name]["of"])
        assert whole[name] == pytest.approx(MEASURES[name].get("times", 1) * part / base), name


def split(rows):
    (total,) = (row for row in rows if row["is_total"])
    return [row for row in rows if not row["is_total"]], total


def test_500_different_reports_cover_nine_domains_and_use_every_definition(office):
    generated = [each for each in office.shipped if each["family"]]
    assert len(generated) >= 500 and len({each["domain"] for each in generated}) == 9
    assert office.secure.sql("FROM planning.duplicates") == []
    for definitions in (MEASURES, FAMILIES):
        titles = Counter(title for each in definitions.values() for title in each["title"].values())
        assert [title for title, times in titles.items() if times > 1] == []
    assert {name for each in FAMILIES.values() for name in each.get("by", [])} == DIMENSIONS.keys()


@pytest.mark.parametrize("measures", batches())
def test_regions_add_up_and_a_street_reads_only_its_own(office, measures):
    span = whole_span(measures)
    if not all("region" in FACTS[fact] for fact in facts_of(measures[0])):
        (whole,), (local,) = ask(office.reader, measures, **span), ask(office.town_reader, measures, **span)
        assert all(whole[name] is not None and local[name] is None for name in measures)
        return
    streets, district = split(ask(office.reader, measures, level="street", total="true", **span))
    communities = ask(office.reader, measures, level="community", **span)
    seen, own = split(ask(office.town_reader, measures, level="street", total="true", **span))
    assert [row["region"] for row in seen] == [TOWN]
    streets = {row["region"]: row for row in streets}
    for name in measures:
        # Nobody has been asked to repay anything here, and some benefits have no list of payments.
        is_unlisted = facts_of(name) == {"recovery_step"} or re.match(UNLISTED_BENEFITS, name)
        expected = {"missing"} if is_unlisted else {"ok", "partial", "filled"}
        assert district[f"{name}_status"].split("_")[0] in expected, name
        assert_parts_make_whole(name, streets.values(), district)
        for code in (STREET, TOWN):
            inside = [row for row in communities if (row["region"] or "").startswith(code[:9])]
            assert_parts_make_whole(name, inside, streets[code])
        assert (own[name] or 0) == pytest.approx(streets[TOWN][name] or 0), name


def breakdowns():
    """For each fact, a count and the dimensions by which its families break it down, six to a query."""
    wanted = defaultdict(set)
    for family in FAMILIES.values():
        for fact in facts_of(family["measures"][0]):
            wanted[fact].update(family.get("by", []))
    for fact, names in wanted.items():
        own = (name for name, each in MEASURES.items() if each.get("fact") == fact)
        measure = min(own, key=lambda name: MEASURES[name]["is"] not in {"count", "sum"})
        yield from ((measure, ",".join(sorted(names)[at:at + 6])) for at in range(0, len(names), 6))


@pytest.mark.parametrize(("measure", "by"), list(breakdowns()))
def test_no_breakdown_loses_or_repeats_a_row(office, measure, by):
    span = whole_span([measure])
    (whole,) = ask(office.reader, [measure], **span)
    assert_parts_make_whole(measure, ask(office.reader, [measure], by=by, **span), whole)


def local_day(instant):
    return instant and (instant + OFFSET).date()


def in_june(day):
    return day is not None and FIRST <= day <= LAST


@cache
def people_of(office):
    """Each resident's row with what holds on the last day of June, from the files alone."""
    def keyed(table):
        return {each[f"{table}_id"]: each for each in office.tables[table]}

    households, homes, buildings = map(keyed, ("household", "dwelling", "building"))
    deaths = {each["resident_key"]: each["died"] for each in office.tables["death_case"]}
    assessed = {each["resident_key"]: each for each in sorted(office.tables["assessment"], key=lambda it: it["date"])
                if each["level1_5"] and each["date"] <= LAST}
    people = {}
    for each in office.tables["resident"]:
        key, household, born = each["resident_key"], households[each["household_id"]], each["birth_ym"]
        died, ability = deaths.get(key, each["death_date"]), assessed.get(key)
        people[key] = each | {
            "died": died, "here": each["status"] != "moved" and not (died and died <= LAST),
            "age": LAST.year - int(born[:4]) - (int(born[5:]) > LAST.month) if born else -1,
            "aid": household["assist_class"], "level": ability and ability["valid_to"] >= LAST and ability["level1_5"],
            "community": buildings[homes[household["dwelling_id"]]["building_id"]]["grid_id"][1:],
        }
    return people


def recomputed(office, street):
    people = {key: each for key, each in people_of(office).items() if each["community"][:9] == street[:9]}
    here = [each for each in people.values() if each["here"]]
    elders = [each for each in here if each["age"] >= 60]
    members = Counter(each["household_id"] for each in here)

    def june(table, time):
        return [it for it in office.tables[table] if it["resident_key"] in people and in_june(local_day(it[time]))]

    services, meals, payments = june("service_record", "ts"), june("meal", "ts"), june("subsidy", "paid_ts")
    visits = [each for each in june("visit", "done_ts") if each["finding"] != "not_at_home"]
    beds = sum(each["capacity"] for each in office.tables["organisation"]
               if (each["kind"], each["street"]) == ("institution", street) and each["status"] != "closed")

    def paid(*policies):
        return sum(each["amount_fen"] for each in payments if each["policy_id"] in policies)

    return {
        "residents": len(here), "elders": len(elders), "elder_share": len(elders) / len(here),
        "elders_80": sum(each["age"] >= 80 for each in here), "minors": sum(0 <= each["age"] < 18 for each in here),
        "without_birth_date": sum(each["age"] < 0 for each in here),
        "elders_alone": sum(each["living"] == "alone"
                            or (each["living"], members[each["household_id"]]) == ("couple", 1) for each in elders),
        "households": len(members),
        "dependent_elders": sum((each["level"] or 0) >= 3 for each in elders),
        "disabled_people": sum(bool(each["disab_level"]) for each in here),
        "dibao_people": sum(each["aid"] == "dibao" for each in here),
        "rural_dibao_people": sum((each["aid"], each["community"]) == ("dibao", VILLAGE) for each in here),
        "deaths": sum(in_june(each["died"]) for each in people.values()),
        "services": len(services), "service_users": len({each["resident_key"] for each in services}),
        "service_satisfaction": statistics.mean(each["score1_5"] >= 4 for each in services if each["score1_5"]),
        "service_wait_p50": statistics.median(each["wait_minutes"] for each in services),
        "meals": len(meals), "meal_subsidy": sum(each["subsidy_fen"] for each in meals),
        "visits": len(visits), "people_visited": len({each["resident_key"] for each in visits}),
        "benefits_paid": sum(each["amount_fen"] for each in payments),
        "old_age_paid": paid("p01", "p02", "p03"), "dibao_spending": paid("p04"),
        "disability_spending": paid("p13", "p14"), "assistance_spending": paid(*(f"p0{at}" for at in range(4, 10))),
        "paid_after_death": sum(each["amount_fen"] for each in payments
                                if each["period"] > f"{people[each['resident_key']]['died'] or date.max:%Y-%m}"),
        "care_beds": beds, "beds_per_1000": 1000 * beds / len(elders),
    }


def test_a_sample_agrees_with_plain_loops_over_the_files(office):
    expected = {street: recomputed(office, street) for street in (STREET, TOWN)}
    rows = {row["region"]: row for row in ask(office.reader, expected[TOWN], level="street", until=LAST)}
    for street, figures in expected.items():
        assert {name: rows[street][name] for name in figures} == pytest.approx(figures)


def test_the_work_that_the_fixture_did_is_counted(office):
    today = {"claims_opened": 3, "claims_granted": 3, "claims_refused": 0, "till_meals": 3, "decisions_overturned": 3,
             "transfers_returned": 1, "amount_returned": 10_000, "sensor_events": 3}
    june = {"marriages": 1, "divorces": 1, "other_registrations": 1, "groom_age": 40, "bride_age": None,
            "relief_amount": 85_010, "free_beds": 10, "bed_occupancy": 0.75, "cases_closed_late": 3,
            "case_hours_p50": 24, "inspections_with_findings": 1, "late_inspections": 1, "inspection_score": 80}
    for figures, when in ((today, {}), (june, {"until": LAST})):
        (row,) = ask(office.reader, figures, **when)
        assert {name: row[name] for name in figures} == figures


def test_the_quarterly_form_fills_itself_and_leaves_the_unknown_empty(office):
    rows = office.secure.sql(f"FROM planning.civil_quarterly(until := '{LAST}')", office.reader.login)
    by_code, by_name = ({row[key]: row.get("value") for row in rows} for key in ("code", "indicator"))
    assert [by_code[f"JZH01111{at}000"] for at in range(4)] == [2, 1, 0, 1]
    dibao_fen = sum(each["amount_fen"] for each in office.tables["subsidy"]
                    if each["policy_id"] == "p04" and each["paid_ts"] and local_day(each["paid_ts"]).year == LAST.year)
    assert by_code["JZH011212100"] == pytest.approx(dibao_fen / 1e6) and dibao_fen
    assert by_code["JZH011310000"] == pytest.approx(by_code["JZH011211000"] + by_code["JZH011212000"])
    assert [by_name[name] for name in ("marriages", "occupied_beds", "associations")] == [2, 30, 1]
    # Administration, the three numbers of children, and the benefits without a list of payments.
    assert [row.get("value") for row in rows if row.get("data_status") == "missing"] == [None] * 11


def test_a_planner_gets_every_shape_of_a_family(office):
    reports = office.planner.http("GET /v1/reports?family=living_alone")[0]
    assert len(reports) == 4 + len(FAMILIES["living_alone"]["by"])
    for shape in ("summary", "places", "series", "ranking", "by-sex"):
        assert "独居老年人" in office.planner.http(f"GET /v1/reports/living-alone-{shape}?until=2025-06&language=zh")[0]


def test_a_change_of_assistance_or_disability_leaves_earlier_months_as_they_were(office):
    def months():
        office.secure.wait_recorded()
        rows = ask(office.reader, ["dibao_households", "disabled_people"], until="2025-09", periods=2)
        return [(row["dibao_households"], row["disabled_people"]) for row in rows]

    person = next(each for each in people_of(office).values()
                  if each["here"] and each["aid"] == "none" and not each["disab_level"])
    august, (households, disabled) = months()
    for table, key, change in (("household", "household_id", {"assist_class": "dibao"}),
                               ("resident", "resident_key", {"disab_level": 2})):
        row = next(each for each in office.tables[table] if each[key] == person[key])
        office.load(**{table: [row | change | {"as_of": datetime.fromisoformat("2025-09-15")}]})
    assert months() == [august, (households + 1, disabled + 1)]


@pytest.mark.parametrize(("table", "time", "column", "word"), [
    ("service_record", "ts", None, None), ("meal", "ts", None, None), ("visit", "done_ts", "finding", "敲门无人应答"),
    ("subsidy", "paid_ts", "state", "发放失败")])
def test_no_figure_differs_and_is_complete_without_a_month_a_street_or_a_word(office, table, time, column, word):
    """A quarter's lists come one by one. A figure that is called complete at any step must be the final one."""
    facts = {name for name, it in FACTS.items() if it.get("lists", {}).get("table") == table}
    readers = [name for name in MEASURES if facts_of(name) & facts]
    models = [row for row in office.tables[table] if row[time]][:20]
    key = next(iter(models[0]))

    def listed(month, street):
        people = [it for it in people_of(office).values() if it["here"] and it["community"][:9] == street[:9]]
        day = datetime.fromisoformat(f"{month}-15")
        dated = {time: day, "due": day.date(), "period": month}
        return [row | {name: cell for name, cell in dated.items() if name in row}
                | {key: f"{month}-{street}-{at}", "resident_key": person["resident_key"]}
                for at, (row, person) in enumerate(zip(models, people, strict=False))]

    def figures_after(rows):
        office.load(**{table: rows})
        office.secure.wait_recorded()
        parts = (readers[at:at + BATCH] for at in range(0, len(readers), BATCH))
        answers = (ask(office, it, since="2025-07", until="2025-09", level="street", total="true") for it in parts)
        return {(row["region"], name): (row[name], row[f"{name}_status"])
                for answer in answers for row in answer for name in readers if name in row}

    outer = [row for month in ("2025-07", "2025-09") for street in (STREET, TOWN) for row in listed(month, street)]
    first, second = listed("2025-08", STREET), listed("2025-08", TOWN)
    steps = [figures_after(outer), figures_after(first)]
    if column:
        steps.append(figures_after([row | {column: word} for row in second]))
    final = figures_after(second)
    office.tables[table] += outer + first + second
    assert any(status == "ok" for _, status in final.values())
    for step in steps:
        changed = [it for it, (value, _) in step.items() if final[it][0] != pytest.approx(value)]
        assert changed and [it for it in changed if step[it][1] == "ok"] == []


def test_no_measure_becomes_a_complete_zero_when_a_column_is_emptied(office):
    """It rewrites the registers, and so comes last."""
    derived = {"birth_ym": "age|elder|counts", "level1_5": "level"}
    emptied = set()
    for table, rows in office.tables.items():
        for column in list(rows[0])[2 if table == "org_month" else 1:] if rows else []:
            word = re.compile(rf"\b({derived.get(column, column)})\b")
            inputs = {name for name, it in FACTS.items() if re.search(rf"\b{table}\b", str(it))} | {"person"}
            readers = [name for name, it in MEASURES.items() if it.get("fact") in inputs and word.search(
                " ".join(each.get(key, "") for each, key in ((it, "sql"), (it, "where"), (it, "day"),
                                                             (FACTS[it["fact"]], "time"))))]
            if not readers or column.endswith(("_id", "_key")):
                continue

            def figures(readers=readers):
                office.secure.wait_recorded()
                parts = (readers[at:at + BATCH] for at in range(0, len(readers), BATCH))
                return {key: value for it in parts for key, value in ask(office, it, **whole_span(it))[0].items()}

            before = figures()
            office.load(**{table: [row | {column: None} for row in rows]})
            after = figures()
            office.load(**{table: rows})
            changed = {name for name in readers if before[name] and not after[name]}
            assert [name for name in changed if after[f"{name}_status"] in ("ok", "partial")] == [], (table, column)
            emptied |= changed
    assert len(emptied) > 60, len(emptied)
