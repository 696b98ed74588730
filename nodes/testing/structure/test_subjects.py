"""Every file has a subject, and the end-to-end tests can be run subject by subject."""

import re
from pathlib import Path

import pytest
from subjects import END_TO_END, SUBJECTS, affected_by, all_suites, subject_of
from workspace import ROOT, output, read

FILES = [it for it in output("git", "ls-files", "-zco", "--exclude-standard").split("\0") if (ROOT / it).is_file()]
END_TO_END_CODE = {it: read(it) for it in FILES if re.fullmatch(rf"{END_TO_END}/(python/.*\.py|rust/.*\.rs)", it)}


def test_every_file_has_a_subject():
    assert subject_of("nodes/domain/new/src/lib.rs") is None
    assert [path for path in FILES if not subject_of(path)] == [], "add these to nodes/testing/subjects.toml"


def test_the_table_names_only_what_exists():
    prefixes = [prefix for subject in SUBJECTS.values() for prefix in subject["paths"]]
    assert [it for it in prefixes if prefixes.count(it) > 1 or not any(path.startswith(it) for path in FILES)] == []
    assert {key for subject in SUBJECTS.values() for key in subject} == {"paths", "make", "release"}
    targets = {suite.make_arguments([])[0] for suite in all_suites(for_release=True)}
    assert [it for it in targets if f"\n{it}:" not in read("Makefile")] == []


def test_end_to_end_tests_stand_in_the_folder_of_a_subject():
    has_test = re.compile(r"^ *((async )?def test_|#\[(tokio::)?test)", re.M)
    tests = [path for path, code in END_TO_END_CODE.items() if has_test.search(code)]
    place = rf"{END_TO_END}/\w+/({'|'.join(SUBJECTS)})/(test_\w+\.py|\w+\.rs)"
    assert [path for path in tests if not re.fullmatch(place, path)] == []


def test_no_test_file_is_imported():
    imports = re.compile(r"^ *(from|import) .*\btest_|\bcrate::(?!support::)|\bsuper::", re.M)
    assert [path for path, code in END_TO_END_CODE.items() if imports.search(code)] == [], "share code in support/"


@pytest.mark.parametrize(("path", "selected", "left_out"), [
    ("models/README.md", {"test_documents.py"}, "models"),
    ("nodes/domain/subsidies/payouts/src/lib.rs", {"payouts", "test_bank_files.py"}, "test_backups.py"),
    ("nodes/cli/src/operations/backup.rs", {"cli", "backups", "test_backups.py"}, "test_cli.py"),
    ("nodes/console/src/main.ts", {"test_console_desk.py"}, "payouts"),
    (f"{END_TO_END}/rust/backups/backup.rs", {"backups"}, "test_backups.py"),
    (f"{END_TO_END}/python/support/lakes.py", {"test_lake.py"}, "test_cli.py"),
])
def test_a_change_selects_the_tests_of_its_subject_and_its_crate(path, selected, left_out):
    names = {Path(suite.name).name for suite in affected_by(path, list(all_suites(for_release=False)))}
    assert selected <= names and left_out not in names
