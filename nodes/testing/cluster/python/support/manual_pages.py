"""The pages of the manual, and the clusters on which their code blocks run."""

import functools
import re
import shutil

from conftest import REPOSITORY
from manual_runner import Block, Session, Site, parse

PATHS = sorted([*REPOSITORY.glob("README*.md"), *REPOSITORY.glob("docs/*/*.md"), *REPOSITORY.glob("docs/README.md")])
PAGES = {str(path.relative_to(REPOSITORY)): parse(path.read_text("utf-8")) for path in PATHS}

LOAD = """
hearth simulate --people 200 --days 1 --seed 1 --out .data/district
hearth load .data/district
hearth cluster snapshot
"""
SIGN_IN = r"""
until grep -q 'hearth login' new.log; do kill -0 $!; sleep 0.1; done
hearth login $(grep -m1 -o 'hearth1\S*' new.log) --name owner --password-file /var/lib/hearth/first-password
echo 'seven grey herons stand still' > .password
hearth account password --password-file .password
hearth login $(grep -m1 -o 'hearth1\S*' new.log) --name owner --password-file .password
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
        hearth login 10.0.0.1:7400 --ca ca.pem --name owner --password-file .password
        export TOKEN=$(grep '^token' ~/.config/hearth/login.toml | cut -d'"' -f2)""",
}


def run(site, blocks):
    with Session(site) as session:
        for block in blocks:
            if block.runs:
                session.run(block)


def pages(pattern):
    """The matching pages that have something to run."""
    return [name for name, (_, blocks) in PAGES.items() if re.match(pattern, name) and any(it.runs for it in blocks)]


@functools.cache
def template(make_folder, kind):
    site = Site(make_folder(kind) / "site")
    run(site, CREATE[kind])
    return site, site.folder.rename(site.folder.with_name("template"))


def run_page(tmp_path_factory, name):
    kind, blocks = PAGES[name]
    site, saved = template(tmp_path_factory.mktemp, kind)
    shutil.rmtree(site.folder, ignore_errors=True)
    shutil.copytree(saved, site.folder, symlinks=True)
    run(site, [Block(START[kind]), *blocks])
