"""Every call as every role: for the whole district, limited to the community that the request is aimed at, and
limited to another one. The expectations come from roles.toml, rights.toml and classes.toml.

HEARTH_MATRIX=full adds the limited areas of roles that lack a call's right, and reads each single table and report as
every role, not as one role of each class. It takes some minutes."""

import os
import re
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace

import pytest
from access_markers import CLASSES, Marker, class_of
from access_replay import READS, Answer, Replayer, is_subscription
from access_samples import READINGS, REPORTS, plant
from api_client import EAST, FLIGHT, RIGHTS, ROLES, WEST, Api, Sample, fields
from api_scenarios import DECLARED, offered, run_scenarios, without_action
from sign_in_methods import provider, secure  # noqa: F401

pytestmark = pytest.mark.always

# These change only the caller's own session, receipt or queries. Emergency access is meant for other regions.
OWN = re.compile(r"sign-in|sign-out|SignIn|Handshake|DoAction|DoPut (query|statement)|DoExchange|BreakGlass|totp_enrol"
                 r"|BeginLoad|SavePage|Schedule$|CancelQuery")
# Free calls whose rights the state machine checks.
STEPS = {"StepAccount set": "administer", "IssueToken": "administer", "BreakGlass": "break_glass",
         "IssueJoinLine": "operate"}
# The state machine refuses with FAILED_PRECONDITION.
STEP_REFUSAL = re.compile("may not|token cannot do this|whole district")
# Tickets that are also open to whoever may select the same rows.
SELECTABLE = re.compile("DoGet (portrait|online|history|rules_trial)")
# The labels that stay on a row whose figures are hidden, as docs/reference/reports.md says.
ROW_LABELS = {b"subsidy-match": {"subsidy.policy_id", "subsidy.match"}, b"subsidy-budget": {"subsidy.policy_id"},
              b"take-up": {"subsidy.policy_id"}}
CATALOGUES = ("/v1/reports", "/v1/measures", "uplicates", "/Search", "/ListMeasures", "/ListFlights", "DoGet catalog")
POLLED = re.compile("[Aa]lerts|silences|FieldWork|/live")
# These rights disclose only while a case is open. The marked cases are closed.
WHILE_OPEN = [RIGHTS["right"][name] for name in ("see_cases", "work_on_cases")]
# Whoever works on cases reads these for three days more, in the calls that return cases.
AFTER_CLOSING = {"alert.outcome", "alert_history.reason"}


@dataclass(frozen=True)
class Caller:
    name: str
    role: str
    area: str
    token: str

    @property
    def rights(self):
        return set(RIGHTS["right"] if self.role == "owner" else ROLES[self.role]["rights"])


@dataclass
class Cell:
    sample: Sample
    caller: Caller
    answer: Answer
    # The markers in the answer that the request does not hold itself.
    shown: set
    # The audit entries that were written meanwhile, by their numbers.
    entries: range = range(0)

    @property
    def is_refused(self):
        code, text = self.answer.code, self.answer.text
        is_step = code == "FAILED_PRECONDITION" and "/hearth.v1.Access/" in self.sample.call
        # A batch is answered row by row.
        return code == "PERMISSION_DENIED" or (is_step and STEP_REFUSAL.search(text)) or "not known to lie" in text

    @property
    def is_write(self):
        call = self.sample.path if self.sample.call.endswith("/{call}") else self.sample.call
        return not READS.search(call) and not OWN.search(call)


def rights_of(call):
    """The rights of which one is needed; None if the call is free."""
    if right := STEPS.get(call.removeprefix("/hearth.v1.Access/")):
        return {right}
    if without_action(call) in RIGHTS["free"]:
        return None

    def opens(declared):
        if call in RIGHTS["flight"]:
            return declared.startswith(FLIGHT)
        return declared == call if call in DECLARED else without_action(declared) == without_action(call)

    return {name for name, right in RIGHTS["right"].items() if any(map(opens, right["calls"]))}


class Matrix:
    def __init__(self, api):
        assert not run_scenarios(api)
        self.api, self.markers = api, plant(api)
        for reading in READINGS:
            reading(api)
        # A second member is not wanted, so the secret is left out.
        samples = [replace(each, body=(b"",)) if each.call.endswith("/Join") else each for each in api.samples]
        reflection = {each.call: each for each in samples if "Reflection" in each.call}
        samples = dict.fromkeys(reflection.get(each.call, each) for each in samples)
        # Reads come before the writes that could remove a marker or open a portrait.
        self.samples = sorted(samples, key=lambda each: (not READS.search(each.call), "BreakGlass" in each.call))
        self.needs = {each.call: rights_of(each.call) for each in self.samples}

    def caller(self, role, area):
        name, rights = f"{role}-{area}", set(ROLES[role]["rights"])
        program = not rights & {"everything", *STEPS.values()}
        settings = {"feeds": ["health"]} if role == "department" else {}
        return Caller(name, role, area, self.api.account(name, f"{role}@{area}", program=program, **settings).token)

    def audit_position(self):
        """Reading the log flushes the entries that wait."""
        return self.api("Access/ReadAccessLog", limit=1).entries[0].seq + 1

    def callers_of(self, sample, turn, callers):
        """A role without the right calls only for the whole district, as all do for catalogues. Tables and reports
        are slow and aimed at no region, so they are read in two areas, and roles with the same view take turns."""
        if os.environ.get("HEARTH_MATRIX") == "full" or len(callers) == 1:
            return callers
        needed = self.needs[sample.call] or set()
        is_table = sample.call.endswith("DoGet query") and b'FROM "' in sample.body[0]
        is_report = sample.call.endswith("RenderReport") and b"xlsx" not in sample.body[0]
        if not is_table and not is_report:
            is_catalogue = sample.call.endswith(CATALOGUES)
            return [each for each in callers
                    if each.area == "all" or (self.has_right(each, sample.call) and not is_catalogue)]
        report = REPORTS[fields(sample.body[0], 1)[0].decode()] if is_report else {}
        needed, groups = needed | {report.get("own_rights", {}).get("right")}, defaultdict(list)
        for each in callers:
            role = ROLES[each.role]
            if not self.has_right(each, sample.call) or (is_table and not role.get("free_sql")):
                groups[None].append(each)
            elif each.area != WEST:
                groups[each.area, role["class"], frozenset(each.rights & needed)].append(each)
        return [group[0 if group[0].role == "owner" else turn % len(group)] for group in groups.values()]

    def run(self, samples, everybody):
        cells, replayer, position = [], Replayer(self.api), self.audit_position()
        for turn, sample in enumerate(samples):
            callers = self.callers_of(sample, turn, everybody)
            sent = sample.path.encode() + b"".join(sample.body)
            at_once = 1 if re.search("Cluster/|rules_trial|TryPolicy|Backtest", sample.call) else 3
            with ThreadPoolExecutor(len(callers) if is_subscription(sample) else at_once) as pool:
                answers = pool.map(replayer.send, [sample] * len(callers), [each.token for each in callers])
            replayer.close()
            row = [Cell(sample, caller, answer, {each for each in self.markers.find(answer.text)
                                                 if str(each).encode() not in sent})
                   for caller, answer in zip(callers, answers, strict=True)]
            if any(map(self.residents, row)):
                entries = range(position, position := self.audit_position())
                row = [replace(cell, entries=entries) for cell in row]
            cells += row
        return cells

    def residents(self, cell):
        """Of a read also those whom the request names."""
        is_read = cell.answer.code == "OK" and READS.search(cell.sample.call) and cell.shown
        found = self.markers.find(cell.answer.text) if is_read else cell.shown
        return {each for each in found if self.markers[each].column == "resident.resident_key"}

    def held(self, cell):
        """The declarations of the caller's rights that open the call."""
        return [RIGHTS["right"][name] for name in cell.caller.rights & (self.needs[cell.sample.call] or set())]

    def has_right(self, caller, call):
        selects = "see_figures" in caller.rights and call.endswith("DoGet lake")
        selects |= bool(ROLES[caller.role].get("free_sql") and SELECTABLE.search(call))
        return selects or bool(caller.rights & (self.needs[call] or set()))

    def lacks_right(self, cell):
        call = cell.sample.call
        parts = [part for right in self.held(cell) for part in right["district"] if call not in RIGHTS["flight"]]
        is_too_wide = cell.caller.area != "all" and any(part == "*" or part in call for part in parts)
        if is_too_wide and not (call.endswith("DoGet lake") and "see_figures" in cell.caller.rights):
            return True
        return self.needs[call] is not None and not self.has_right(cell.caller, call)

    def unrefused(self, cells):
        for cell in cells:
            if self.lacks_right(cell) and (cell.answer.code == "OK" or not cell.is_refused):
                yield cell, cell.answer.code

    def written_outside(self, cells):
        for cell in cells:
            # GrantMany is aimed at the caller's own region, as test_casework.py checks.
            is_aimed = not cell.sample.call.endswith(("/Join", "/GrantMany"))
            is_outside = cell.caller.area == WEST and cell.is_write and is_aimed
            # A case or a decision of another region is unknown.
            if is_outside and not cell.is_refused and cell.answer.code != "NOT_FOUND":
                yield cell, cell.answer.code

    def other_regions(self, cells):
        for cell in cells:
            for marker in map(self.markers.get, cell.shown):
                if cell.caller.area not in ("all", marker.region):
                    yield cell, marker.column

    def above_class(self, cells):
        for cell in cells:
            for column in {self.markers[each].column for each in cell.shown}:
                rights = [] if cell.sample.call.startswith(FLIGHT) else self.held(cell)
                lasting = [right for right in rights if right not in WHILE_OPEN]
                disclosed = {each for right in lasting for each in right.get("discloses", [])}
                works_on_cases = "work_on_cases" in ROLES[cell.caller.role]["rights"]
                if works_on_cases and re.search("[Aa]lerts|/live", cell.sample.call):
                    disclosed |= AFTER_CLOSING
                if cell.sample.call.endswith("RenderReport"):
                    disclosed |= ROW_LABELS.get(fields(cell.sample.body[0], 1)[0], set())
                names = {column, column.partition(".")[0] + ".*"}
                if column == "resident.resident_key":
                    names |= {"score.entity", "decision_outcome.*"}
                if class_of(column) > CLASSES.index(ROLES[cell.caller.role]["class"]) and not names & disclosed:
                    yield cell, column

    def unaudited(self, cells):
        log = defaultdict(list)
        for entry in self.api.secure.sql("FROM access_log WHERE action <> 'refused'"):
            log[entry["who"]].append(entry)
        for cell in cells:
            # A list of cases that is polled is recorded once in ten minutes.
            entries = [each for each in log[cell.caller.name] if each["seq"] in cell.entries
                       or (each["action"] == "cases" and POLLED.search(cell.sample.call))]
            for key in self.residents(cell):
                regions = ("all", self.markers[key].region)
                if not any(key in (each["people"] or []) or each["region"] in regions for each in entries):
                    yield cell, "no audit entry"

    def broken(self, cells):
        """Such an answer would hide a leak."""
        for cell in cells:
            failures = {"INTERNAL", "UNKNOWN", "UNAUTHENTICATED", "UNAVAILABLE", "DEADLINE_EXCEEDED"}
            is_busy = cell.answer.code == "RESOURCE_EXHAUSTED" and not cell.is_write
            if (cell.answer.code in failures or is_busy) and self.needs[cell.sample.call] is not None:
                yield cell, cell.answer.code

    def refused_inside(self, cells):
        for cell in cells:
            # The sample account is one of the whole district.
            areas = ["all"] if "/hearth.v1.Access/" in cell.sample.call else ["all", EAST]
            is_allowed = cell.caller.area in areas and self.held(cell) and not self.lacks_right(cell)
            # An ended silence and a merged record lie in no region, and the roster is not the department's list.
            is_exempt = re.search("EndSilence|Imports/Merge|Imports/Import department",
                                  f"{cell.sample.call} {cell.caller.role}")
            # The sample identity is that of staff, which only these rights may change.
            if cell.sample.call.endswith("/SetIdentity"):
                is_exempt = not cell.caller.rights & {"set_duty", "run_feeds", "person_rights"}
            if cell.sample.call.endswith("/Decide"):
                is_exempt = "send_events" not in cell.caller.rights
            is_allowed = is_allowed and (ROLES[cell.caller.role].get("free_sql") or "Pack" not in cell.sample.call)
            if cell.is_write and is_allowed and cell.is_refused and not is_exempt:
                yield cell, "refused"


LEAKS = [Matrix.unrefused, Matrix.written_outside, Matrix.other_regions, Matrix.above_class, Matrix.unaudited]


@pytest.fixture(scope="module")
def matrix(secure):  # noqa: F811
    return Matrix(Api(secure))


@pytest.fixture(scope="module")
def cells(matrix):
    """Who must be refused calls first, while a write could still succeed."""
    with ThreadPoolExecutor(2) as pool:
        callers = [pool.submit(matrix.caller, role, area) for area in (WEST, EAST, "all") for role in ROLES]
    return matrix.run(matrix.samples, [each.result() for each in callers])


def test_every_call_has_a_sample(matrix):
    sampled = {name for each in matrix.samples for name in (each.call, without_action(each.call))}
    # The actions of ListAccounts are parts of one answer.
    declared = {call for call in DECLARED if "ListAccounts " not in call}
    assert sorted((declared | offered(matrix.api)) - sampled) == []


@pytest.mark.parametrize("faults", [*LEAKS, Matrix.broken, Matrix.refused_inside])
def test_no_answer_is(matrix, cells, faults):
    found = defaultdict(list)
    for cell, fault in faults(matrix, cells):
        found[cell.sample].append((cell, fault))
    lines = [f"{sample.call} {(sample.body[0] or sample.path)[-50:]!r}: {sorted({fault for _, fault in each})} for "
             f"{sorted({cell.caller.name for cell, _ in each})[:4]}, as in {each[0][0].answer.text[:120]!r}"
             for sample, each in found.items()]
    if lines:
        pytest.fail("\n".join(lines), pytrace=False)


@pytest.mark.parametrize("area", ["all", EAST])
def test_an_owner_sees_every_marker_of_their_area(matrix, cells, area):
    shown = {each for cell in cells if cell.caller.name == f"owner-{area}" for each in cell.shown}
    unseen = [marker for each, marker in matrix.markers.items() if each not in shown]
    assert not [marker for marker in unseen if area in ("all", marker.region)]


def test_a_deliberate_leak_is_found_in_every_encoding(matrix, cells):
    """A diagnosis from the west is stored as a name in the east, where a caseworker reads it."""
    leak = Marker("health_summary.chronic_codes", WEST)
    (diagnosis,) = [value for value, marker in matrix.markers.items() if marker == leak]
    resident = {"resident_key": "r00", "name_mask": diagnosis, "household_id": "h00", "status": "living"}
    matrix.api.load(resident=[resident])
    reads = [each for each in matrix.samples if re.search("[Pp]ortrait", each.call)]
    leaked = matrix.run(reads, list({cell.caller for cell in cells if cell.caller.name == f"caseworker-{EAST}"}))
    for faults in (matrix.other_regions, matrix.above_class):
        assert reads and [cell.sample for cell, column in faults(leaked) if column == leak.column] == reads


def test_a_node_without_access_control_would_fail_every_check(matrix):
    """The node is shown the owner's token, and its answers are judged as those to a planner of the west."""
    wanted = [b"xlsx", b'FROM "health_summary"', b"DoGet online", b"Alerts/Watch"]
    reads = [each for each in matrix.samples if any(part in each.call.encode() + each.body[0] for part in wanted)]
    write = next(each for each in matrix.samples if each.call.endswith("Events/Append"))
    leaked = matrix.run([*reads, write], [Caller("nobody", "planner", WEST, matrix.api.token)])
    found = {faults: {cell.sample for cell, _ in faults(matrix, leaked)} for faults in LEAKS}
    assert all(found.values()) and len(reads) >= len(wanted)
    assert found[Matrix.other_regions] == found[Matrix.above_class] == set(reads)
