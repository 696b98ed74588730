"""Hospital, return, move and death are one step each, and no unchanged list undoes one."""

import csv
import json
import random
import time
from dataclasses import dataclass
from datetime import UTC, datetime
from itertools import count

import grpc
import pytest
from api_client import Api, sos
from launcher import until
from secure_cluster import secure_cluster

EAST, WEST = "990121001001", "990121002001"
PLACES = {EAST: ("东河街道", "柳岸社区"), WEST: ("西岭街道", "松坡社区")}
NUMBERS = count(1)
# What happens in a random life, and how often.
STEPS = {"move": 5, "hand on": 4, "hospital": 1, "death": 1, "lists catch up": 2, "stale lists": 5}


def door(region=EAST):
    return f"{''.join(PLACES[region])}杏园{next(NUMBERS)}幢1单元101室"


@dataclass
class Person:
    address: str
    living: str = "独居"
    age: int = 90
    key: str = ""

    def __post_init__(self):
        at = next(NUMBERS)
        body = f"990121{datetime.now(UTC).year - self.age}0101{at:03}"
        self.number = body + "10X98765432"[sum(int(d) * pow(2, 17 - i, 11) for i, d in enumerate(body)) % 11]
        self.name = "赵钱孙李周吴郑"[at % 7] + "春夏秋冬梅兰竹菊"[at // 7 % 8] + "安平福寿康宁和顺"[at // 56 % 8]
        self.watch = f"8600000900{at:05}"


class Office:
    def __init__(self, api):
        self.api = api
        streets = [(code[:9], names[0]) for code, names in PLACES.items()]
        communities = [(code, names[1]) for code, names in PLACES.items()]
        self.send("行政区划", ("区划代码", "区划名称"), [("990121", "样例区"), *streets, *communities])

    def send(self, name, headings, rows, *flags):
        """The list is dated now, so that it is newer than everything that staff have recorded."""
        path = self.api.secure.folder / f"{name}.csv"
        with path.open("w", encoding="utf-8", newline="") as file:
            csv.writer(file).writerows([headings, *rows])
        ended = self.api.secure.run("import", path, "--day", datetime.now(UTC).isoformat(), *flags)
        assert ended.returncode == 0, ended.stdout + ended.stderr
        return ended.stdout + ended.stderr

    def roster(self, people):
        rows = [(it.name, it.number, it.address, it.living) for it in people]
        said = self.send("老年人花名册", ("姓名", "身份证号", "住址", "居住情况"), rows)
        for it in people:
            it.key = it.key or self.api("People/Find", words=it.number).people[0].resident_key
        return said

    def vendor(self, lines):
        return self.send("设备安装清单", ("IMEI", "设备类型", "用户姓名", "安装地址"), lines)

    def change(self, change, person, **more):
        return self.api("People/RecordChange", change=change, resident_key=person.key, **more)

    def alarm(self, device, outcome="test", kind="sos"):
        """Raises a case, and closes it."""
        self.api("Events/Append", events=[sos(device) | {"kind": kind}])
        (case,) = [it for it in self.api("Alerts/List").alerts if it.work != "closed" and device in it.devices]
        self.api("Events/Append", events=[sos(device) | {"kind": kind, "value": 0}])
        for action in ("ack", "dispatch", "feedback", "close"):
            self.api("Alerts/Act", alert_id=case.alert_id, action=action, outcome=outcome * (action == "feedback"))
        return case

    def visit(self, api, person, finding):
        now_ns = time.time_ns()
        api("FieldWork/RecordVisit", visit_id=str(now_ns), resident_key=person.key, finding=finding,
            happened_us=now_ns // 1000)

    def person(self, person):
        return self.api("People/GetPortrait", resident_key=person.key).person

    def today(self, person, api=None):
        return [it.kind for it in (api or self.api)("Tasks/List", about=person.key).tasks]


def worn_by(person):
    return (person.watch, "智能手表", person.name, person.address)


@pytest.fixture(scope="module")
def office(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("lives"), flags=("--bare",)) as secure:
        yield Office(Api(secure))


def test_he_moves_with_his_watch_and_his_task_and_her_help_still_comes_to_her_door(office):
    api, home, new = office.api, door(), door(WEST)
    he, she = Person(home, "与配偶同住"), Person(home, "与配偶同住")
    devices = [worn_by(he), worn_by(she), (f"{he.watch}1", "紧急按钮", he.name, home)]
    office.roster([he, she])
    office.vendor(devices)
    east, west = api.account("east", f"caseworker@{EAST}"), api.account("west", f"caseworker@{WEST}")
    office.visit(east, he, "needs_help")
    (task,) = east("Tasks/List", about=he.key).tasks
    east("Tasks/Step", task_id=task.task_id, step="take")
    with pytest.raises(grpc.RpcError, match="record a move"):
        east("People/Correct", resident_key=he.key, values={"address.text": new}, reason="moved")
    for who, words, why in [
        (east, ("--to", new), "1 housemates and 1 devices"),
        (east, ("--to", new, "--rest-stays", "--take", she.watch), "somebody who stays"),
        (east, ("--to", "外省某地1幢101室", "--rest-stays"), "no single known community"),
        (west, ("--to", new, "--rest-stays"), WEST),
    ]:
        refused = api.secure.run("person", "move", he.key, *words, login=who.login)
        assert refused.returncode and why in refused.stderr, refused.stderr
    words = ("person", "move", he.key, "--to", new, "--rest-stays", "--living", "with_children", "--format", "json")
    fates = {it["device_id"]: it["fate"] for it in json.loads(api.secure.done(*words, login=east.login))}
    assert fates == {he.watch: "moves", she.watch: "stays", f"{he.watch}1": "stays"}
    assert [(it.task_id, it.assignee) for it in west("Tasks/List", about=he.key).tasks] == [(task.task_id, "")]
    for _ in range(2):
        assert "recorded a move" in office.roster([he, she])
        assert he.watch in office.vendor(devices)
    assert [office.person(it).living for it in (he, she)] == ["with_children", "alone"]
    for person, address, region in [(he, new, WEST), (she, home, EAST)]:
        case = office.alarm(person.watch)
        assert (case.resident_key, case.address, case.region) == (person.key, address, region)
    # A line that changes counts, also when it leads back.
    for he.address in (new, home):
        office.roster([he, she])
        assert office.person(he).home.address == he.address


def test_a_household_that_moves_together_keeps_its_key_and_can_be_undone(office):
    home, new = door(), door()
    he, she = Person(home, "与配偶同住"), Person(home, "与配偶同住")
    office.roster([he, she])
    office.vendor([(he.watch, "紧急按钮", he.name, home), (she.watch, "烟感", he.name, home)])
    households = f"SELECT DISTINCT household_id FROM resident WHERE resident_key IN ('{he.key}', '{she.key}')"
    before = office.api.secure.sql(households)
    asked = {"address": new, "housemates": [she.key], "devices": [he.watch], "rest_stays": True}
    office.api("FieldWork/SetRescueNote", resident_key=he.key, key_holder="邻居", advice="有狗", medical="糖尿病")
    done = office.change("move", he, **asked)
    note = office.api("FieldWork/GetRescueNote", resident_key=he.key)
    assert (note.key_holder, note.advice, note.medical) == ("", "", "糖尿病")
    assert {it.device_id: it.fate for it in done.devices} == {he.watch: "moves", she.watch: "unused"}
    again = office.change("move", he, **asked)
    assert (again.correction_id, {it.fate for it in again.devices}) == (0, {"stays"})
    assert (office.alarm(he.watch).address, office.person(she).home.address) == (new, new)
    assert office.api.secure.sql(households) == before
    office.api("People/UndoCorrection", correction_id=done.correction_id)
    assert office.person(she).home.address == office.api("Feeds/GetDevice", device_id=he.watch).device.address == home


@pytest.mark.parametrize("steps", [(), ("ack", "dispatch", "feedback", "close")])
def test_an_sos_after_a_move_does_not_join_the_case_at_the_old_door(office, steps):
    api, home, new = office.api, door(), door()
    he = Person(home, "与配偶同住")
    office.roster([he, Person(home, "与配偶同住"), Person(new)])
    office.vendor([worn_by(he)])
    api("Events/Append", events=[sos(he.watch)])
    (old,) = [it for it in api("Alerts/List").alerts if he.watch in it.devices]
    api("Events/Append", events=[sos(he.watch) | {"value": 0}])
    for action in steps:
        api("Alerts/Act", alert_id=old.alert_id, action=action, outcome="handled" * (action == "feedback"))
    office.change("move", he, address=new, rest_stays=True)
    api("Events/Append", events=[sos(he.watch)])
    cases = [it for it in api("Alerts/List").alerts if he.watch in it.devices and it.alert_id != old.alert_id]
    assert [(it.resident_key, it.address) for it in cases] == [(he.key, new)]


def test_from_a_fall_through_hospital_and_back_to_a_death(office):
    api, she = office.api, Person(door())
    office.roster([she])
    office.vendor([worn_by(she)])
    officer = api.account("officer", "duty_officer")
    assert office.today(she) == ["routine_visit"]
    case = office.alarm(she.watch, "taken_to_hospital", kind="fall")
    (closed,) = officer("Alerts/List", alert_id=case.alert_id).alerts
    assert (closed.outcome, closed.life_change) == ("taken_to_hospital", "hospital")
    assert office.today(she) == ["after_fall"]
    api.secure.done("person", "hospital", she.key, login=officer.login)
    assert office.today(she) == []
    (closed,) = officer("Alerts/List", alert_id=case.alert_id).alerts
    assert (closed.life_change, closed.occupants[0].whereabouts) == ("", "hospital")
    assert she.key not in [it.person.resident_key for it in api("FieldWork/ListVisits", limit=500).visits]
    api.secure.done("person", "return", she.key, login=officer.login)
    assert office.today(she) == ["after_fall", "after_hospital"]
    office.visit(api, she, "well")
    assert office.today(she) == []
    for change, more, why in [("return", {}, "not recorded as away"),
                              ("hospital", {"address": "x"}, "takes no address"),
                              ("death", {"day": "2999-01-01"}, "future"), ("wedding", {}, "unknown change")]:
        with pytest.raises(grpc.RpcError, match=why):
            office.change(change, she, **more)
    office.change("hospital", she)
    assert [it.fate for it in office.change("death", she).devices] == ["unused"]
    office.roster([she])
    assert office.person(she).status == "deceased"
    assert not api("FieldWork/ListAbsences", resident_key=she.key).absences
    assert not api("Tasks/List", list="open", about=she.key).tasks
    with pytest.raises(grpc.RpcError, match="recorded as dead"):
        office.visit(api, she, "well")
    office.visit(api, she, "慰问家属")


@pytest.mark.parametrize(("kind", "is_personal"), [("紧急按钮", False), ("智能手表", True)])
def test_a_closed_case_keeps_the_dead_the_moved_and_the_door(office, kind, is_personal):
    api, home = office.api, door()
    he, she = Person(home, "与配偶同住", age=92), Person(home, "与配偶同住")
    office.roster([he, she])
    office.vendor([(she.watch, kind, she.name, home)])
    officer = api.account(f"east{she.watch}", f"duty_officer@{EAST}")
    case = office.alarm(she.watch, "found_dead")

    def seen():
        (it,) = officer("Alerts/List", alert_id=case.alert_id).alerts
        assert (it.address, it.home.room, it.is_personal) == (home, "101", is_personal)
        assert not is_personal or it.occupants[0].resident_key == she.key
        return it.life_change, {each.resident_key: each.whereabouts for each in it.occupants}

    assert seen() == ("death", {he.key: "", she.key: ""})
    office.change("death", she)
    assert seen() == ("", {he.key: "", she.key: "deceased"})
    api("People/Correct", resident_key=he.key, values={"dwelling.room_no": "102"}, reason="seen")
    office.change("move", he, address=door(WEST), rest_stays=True)
    assert seen() == ("", {he.key: "moved", she.key: "deceased"})


def test_a_corrected_door_is_where_help_goes(office):
    home = door()
    she = Person(home)
    office.roster([she])
    office.vendor([worn_by(she)])

    def correct(values):
        office.api("People/Correct", resident_key=she.key, values=values, reason="门牌有误")
        office.roster([she])
        case = office.alarm(she.watch)
        return case.address, case.home.unit, case.home.room

    moved = correct({"dwelling.unit_no": "3", "dwelling.room_no": "502"})
    assert moved == (home.replace("1单元101室", "3单元502室"), "3", "502")
    text = home.replace("1单元101室", "2单元201室")
    with pytest.raises(grpc.RpcError, match="another door"):
        correct({"address.text": text, "dwelling.room_no": "601"})
    assert correct({"address.text": text}) == (text, "2", "201")


def test_a_move_leaves_the_neighbour_and_the_distances_behind(office):
    api, home = office.api, door()
    he, she = Person(home, "与配偶同住"), Person(home, "与配偶同住")
    office.roster([he, she])
    office.vendor([worn_by(he)])
    pairs = [(he.key, she.key, "spouse"), (she.key, he.key, "spouse"), (he.key, "next-door", "neighbour")]
    api.load(relation=[{"resident_key": own, "other_key": other, "kind": kind, "consent": True, "distance_km": 0.0}
                       for own, other, kind in pairs])

    def contacts(person):
        listed = api("People/GetPortrait", resident_key=person.key).contacts
        return {it.kind: (it.consent, it.HasField("distance_km")) for it in listed}

    done = office.change("move", he, address=door(), rest_stays=True)
    assert contacts(he) == {"spouse": (True, False), "neighbour": (False, False)}
    assert contacts(she) == {"spouse": (True, False)}
    assert {it.person for it in office.alarm(he.watch).told if it.level == 1} == {she.key}
    api("People/UndoCorrection", correction_id=done.correction_id)
    assert contacts(he) == {"spouse": (True, True), "neighbour": (True, True)}


def test_a_move_finds_a_community_with_two_names_and_a_home_without_an_address(office):
    api, code, he = office.api, "990121002002", Person(door())
    office.roster([he])
    api.load(region=[{"code12": code, "parent": code[:9] + "000", "level1_5": 5, "type": "community",
                      "name": "柳桥社区 (Willow Bridge Community)"}],
             building=[{"building_id": "b000001", "grid_id": code}],
             dwelling=[{"dwelling_id": "w1", "building_id": "b000001", "unit_no": "2", "room_no": "601"}])
    office.change("move", he, address="西岭街道柳桥社区9幢2单元502室")
    assert (office.person(he).home.region, office.person(he).home.room) == (code, "502")
    office.change("move", he, address="西岭街道 · 柳桥社区 · 楼栋 b000001 · 2单元601室")
    assert office.person(he).home.dwelling_id == "w1"


def test_a_correction_and_a_refuted_death_outlast_unchanged_lists(office):
    she = Person(door())
    office.roster([she])
    death = ("火化名单", ("姓名", "身份证号", "死亡日期"), [(she.name, she.number, "2025-03-01")])
    office.send(*death)
    office.api.secure.done("person", "reinstate", she.key, "--reason", "seen at home")
    office.api("People/Correct", resident_key=she.key, values={"resident.living": "with_children"}, reason="seen")
    assert "stays in force" in office.send(*death)
    assert "resident.living" in office.roster([she])
    assert (office.person(she).status, office.person(she).living) == ("living", "with_children")
    she.living = "住养老机构"
    office.roster([she])
    assert office.person(she).living == "institution"


def test_a_corrected_telephone_outlasts_an_unchanged_roster(office):
    she = Person(door())
    office.roster([she])

    def listed(phone):
        headings = ("姓名", "身份证号", "住址", "居住情况", "联系电话")
        office.send("老年人花名册", headings, [(she.name, she.number, she.address, she.living, phone)])
        return list(office.api("People/Reveal", key=she.key).people[0].phones)

    assert listed("13800000001") == ["13800000001"]
    office.api("People/SetIdentity", key=she.key, phones=["13800000002"])
    assert listed("13800000001") == ["13800000002"]
    assert listed("13800000003") == ["13800000003"]
    assert listed("13800000001") == ["13800000001"]


def test_a_feed_that_repeats_its_row_does_not_take_a_watch_back(office):
    secure, people = office.api.secure, [Person(door()) for _ in range(3)]
    office.roster(people)
    watch, spec, rows = people[0].watch, secure.folder / "feed.toml", secure.folder / "rows.csv"
    spec.write_text('feed = "watches"\nversion = 1\ndepartment = "vendor"\ntable = "device"\n'
                    'columns = ["dwelling_id", "kind", "wearer_key"]')
    secure.done("feed", "push", spec)

    def feed(wearer):
        (home,) = secure.sql(f"FROM resident JOIN household USING (household_id) WHERE resident_key = '{wearer.key}'")
        rows.write_text("device_id,dwelling_id,kind,wearer_key,as_of\n"
                        f"{watch},{home['dwelling_id']},wear,{wearer.key},{datetime.now(UTC).isoformat()}\n")
        secure.done("feed", "load", "watches", rows)
        case = office.alarm(watch)
        return case.resident_key, case.address

    first, second, third = ((it.key, it.address) for it in people)
    assert feed(people[0]) == first
    office.api("Feeds/SetDevice", device_id=watch, resident_key=people[1].key, is_worn=True)
    assert feed(people[0]) == second
    assert feed(people[2]) == third


def test_a_due_visit_is_a_task_and_whoever_loses_access_releases_their_work(office):
    api, she = office.api, Person(door(WEST))
    office.roster([she])
    office.vendor([worn_by(she)])
    leaver, colleague = api.account("leaver", "caseworker", title="周敏"), api.account("colleague", "caseworker")
    (due,) = leaver("Tasks/List", about=she.key).tasks
    assert (due.is_due_visit, due.tier) == (True, "weekly")
    with pytest.raises(grpc.RpcError, match="recording the visit"):
        leaver("Tasks/Step", task_id=due.task_id, step="done")
    leaver("Tasks/Step", task_id=due.task_id, step="take")
    api("Events/Append", events=[sos(she.watch)])
    (case,) = [it.alert_id for it in api("Alerts/List").alerts if she.watch in it.devices]
    api("Alerts/Act", alert_id=case, action="ack")
    assert api("Alerts/Act", alert_id=case, action="dispatch", assignee="周敏").assignee == "leaver"
    assert office.today(she, colleague) == []
    api.secure.done("account", "lock", "leaver")
    assert office.today(she, colleague) == ["routine_visit"]
    (case,) = api("Alerts/List", alert_id=case).alerts
    assert (case.assignee, case.awaited) == ("", "ack")
    until(lambda: not api.secure.sql("FROM task WHERE assignee = 'leaver'"), "the release is stored", 30)
    office.visit(colleague, she, "well")
    day = colleague("Tasks/List", about=she.key)
    assert (list(day.tasks), day.closed_today) == ([], 1)


@pytest.mark.parametrize("seed", [1, 2, 3])
def test_an_sos_names_the_present_wearer_and_door_in_random_lives_with_stale_lists(office, seed):
    dice, homes = random.Random(seed), [door(EAST if at % 2 else WEST) for at in range(5)]
    people = [Person(home, "与配偶同住" if home in homes[:3] else "独居") for home in homes + homes[:3]]
    lines = {it.watch: worn_by(it) for it in people[:5]}
    office.roster(people)
    office.vendor(lines.values())
    # What is true. `Person.address` and `lines` are what the lists say.
    home_of, wearer_of = {it.key: it.address for it in people}, {it.watch: it for it in people[:5]}
    story = []
    for _ in range(24):
        living = [it for it in people if it.key in home_of]
        person, watch = dice.choice(living), dice.choice(list(lines))
        (step,) = dice.choices(list(STEPS), list(STEPS.values()))
        story.append((step, person.name, watch))
        if step == "move":
            others = [it for it in living if it is not person and home_of[it.key] == home_of[person.key]]
            along = [it.key for it in others if dice.random() < 0.5]
            new = dice.choice([it for it in [*homes, door(WEST)] if it != home_of[person.key]])
            office.change("move", person, address=new, housemates=along, rest_stays=True)
            home_of |= dict.fromkeys([person.key, *along], new)
        elif step == "hand on":
            office.api("Feeds/SetDevice", device_id=watch, resident_key=person.key, is_worn=True)
            wearer_of[watch] = person
        elif step == "hospital":
            office.change("hospital", person)
        elif step == "death" and len(living) > 4:
            office.change("death", person)
            del home_of[person.key]
        elif step == "lists catch up":
            person.address = home_of[person.key]
            if (wearer := wearer_of[watch]).key in home_of:
                lines[watch] = (watch, "智能手表", wearer.name, home_of[wearer.key])
        if "lists" in step:
            for send in dice.sample([lambda: office.roster(people), lambda: office.vendor(lines.values())], 2):
                send()
            for device, wearer in wearer_of.items():
                if wearer.key in home_of:
                    case = office.alarm(device)
                    assert (case.resident_key, case.address) == (wearer.key, home_of[wearer.key]), (device, story)
    assert sum("lists" in step for step, *_ in story) >= 4
