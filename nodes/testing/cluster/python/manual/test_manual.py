"""Every code block of the manual runs. One page: `make test-manual ARGS="-k PAGE"`. See manual_runner.py."""

import functools
import shutil
from pathlib import Path

import pytest
from conftest import REPOSITORY
from manual_runner import Block, Session, Site, parse

PATHS = sorted([*REPOSITORY.glob("README*.md"), *REPOSITORY.glob("docs/*/*.md"), *REPOSITORY.glob("docs/README.md")])
PAGES = {str(path.relative_to(REPOSITORY)): parse(path.read_text("utf-8")) for path in PATHS}
OTHERS = {f"{name}:{block.line}": block for name, (_, blocks) in PAGES.items() for block in blocks if not block.runs}

LOAD = """
hearth simulate --people 200 --days 1 --seed 1 --out .data/district
hearth load .data/district
hearth cluster snapshot
"""
SIGN_IN = r"""
until grep -q 'hearth login' new.log; do kill -0 $!; sleep 0.1; done
hearth login $(grep -m1 -o 'hearth1\S*' new.log) --name owner --password-file /var/lib/hearth/first-password
sed -n '/BEGIN CERT/,/END CERT/p' ~/.config/hearth/login.toml > ca.pem
"""
# Each kind of cluster is made once. Every page starts a copy of its data, so no page depends on another.
CREATE = {
    "none": [],
    "open": [Block("hearth dev --nodes 1 &", prints=['"ready":true']), Block(LOAD)],
    "secure": [Block("hearth new 10.0.0.1 --dir /var/lib/hearth > new.log &" + SIGN_IN), Block(LOAD)],
}
START = {
    "none": "",
    "open": """
        hearth serve --config .data/dev/node1/node.toml & NODE_PID=$!; disown
        until curl http://127.0.0.1:7403/readyz; do kill -0 $NODE_PID; sleep 0.2; done""",
    "secure": """
        hearth serve --config /var/lib/hearth/node.toml & NODE_PID=$!; disown
        until curl --cacert ca.pem https://127.0.0.1:7403/readyz; do kill -0 $NODE_PID; sleep 0.2; done
        hearth login 10.0.0.1:7400 --ca ca.pem --name owner --password-file /var/lib/hearth/first-password
        export TOKEN=$(grep '^token' ~/.config/hearth/login.toml | cut -d'"' -f2)""",
}


def run(site, blocks):
    with Session(site) as session:
        for block in blocks:
            if block.runs:
                session.run(block)


@pytest.fixture(scope="module")
def template(tmp_path_factory):
    @functools.cache
    def create(kind):
        site = Site(tmp_path_factory.mktemp(kind) / "site")
        run(site, CREATE[kind])
        return site, site.folder.rename(site.folder.with_name("template"))

    return create


@pytest.mark.parametrize("name", [name for name, (_, blocks) in PAGES.items() if any(block.runs for block in blocks)])
def test_the_blocks_of_a_page_run(template, name):
    kind, blocks = PAGES[name]
    site, saved = template(kind)
    shutil.rmtree(site.folder, ignore_errors=True)
    shutil.copytree(saved, site.folder, symlinks=True)
    run(site, [Block(START[kind]), *blocks])


@pytest.mark.parametrize("place", OTHERS)
def test_any_other_block_has_a_test_or_a_reason(place):
    options = OTHERS[place].options
    if "not run" in options:
        pytest.skip(f"{place}: {options['not run']}")
    assert place.split(":")[0] in (Path(__file__).parents[1] / options["tested by"]).read_text("utf-8")


@pytest.mark.parametrize(("page", "problem"), [
    ("```sh\nsleep 600 &\nfalse\ntrue\n```", "line 1 ended with status 1"),
    ("```sh\nexport A=7\n```\n```python\nimport os\n```\n```python\n{}[os.environ['A']]\n```", "KeyError: '7'"),
    ("1. In a list:\n   ```sh\n   hearth no-such-command\n   ```", "status 2"),
    ("<!-- status: 3 -->\n```sh\ntrue\n```", "status 0"),
    ("<!-- prints: yes -->\n```sh\necho no\n```", "did not print"),
    ("<!-- print: yes -->\n```sh\necho no\n```", "unknown directive"),
], ids=["shell", "python", "indented", "status", "output", "directive"])
def test_a_wrong_page_fails(tmp_path, page, problem):
    with pytest.raises(AssertionError, match=problem):
        run(Site(tmp_path), parse(page)[1])
