"""The code blocks of both READMEs run."""

import pytest
from manual_pages import pages, run_page

pytestmark = pytest.mark.quick


@pytest.mark.parametrize("name", pages("README"))
def test_the_blocks_of_a_page_run(tmp_path_factory, name):
    run_page(tmp_path_factory, name)
