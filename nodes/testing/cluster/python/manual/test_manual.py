"""No code block of the manual goes untested without a reason, and a wrong one fails. See manual_runner.py."""

from pathlib import Path

import pytest
from manual_pages import PAGES, run
from manual_runner import Site, parse

OTHERS = {f"{name}:{block.line}": block for name, (_, blocks) in PAGES.items() for block in blocks if not block.runs}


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
