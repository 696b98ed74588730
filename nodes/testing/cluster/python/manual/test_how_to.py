"""The code blocks of the how-to guides run."""

import pytest
from manual_pages import pages, run_page


@pytest.mark.parametrize("name", pages("docs/how-to/"))
def test_the_blocks_of_a_page_run(tmp_path_factory, name):
    run_page(tmp_path_factory, name)
