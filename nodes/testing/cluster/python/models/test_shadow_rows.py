"""The table of shadows holds what a rebuild gives."""

from launcher import until
from secure_cluster import secure_cluster
from small_models import package

VIEW = 'name = "v"\nentity = "dwelling"\nversion = 1\nfeature = [{ name = "n", kind = "gas", aggregate = "last" }]'


def test_a_shadow_that_compared_nothing_leaves_no_row(tmp_path):
    with secure_cluster(tmp_path, flags=("--bare",)) as secure:
        sam = secure.person("sam", "data_scientist")
        for version in (1, 2):
            secure.done("model", "push", package(tmp_path, VIEW, [0.1 * version], version=version), login=sam)
            secure.done("model", "approve", "v", version)
        secure.done("model", "activate", "v", 1)
        secure.done("model", "shadow", "v", 2)
        until(lambda: secure.sql("FROM model_shadow"), "the shadow is listed", 60)
        secure.done("model", "shadow", "v", 2, "--share", 0)
        until(lambda: not secure.sql("FROM model_shadow"), "its row is gone", 60)
