"""Follows docs/how-to/rotate-keys.md on packaged machines."""

import re
import shutil

from machines import until
from services import blocks

PAGE = "docs/how-to/rotate-keys.md"
ROTATE, RETIRE = blocks(PAGE, "Rotate the data key and the authority")


def copy_keys(site, source=1):
    for node in site.running.keys() - {source}:
        shutil.copyfile(site.etc(source) / "cluster.pem", site.root(node) / "cluster.pem")
        site.follow(PAGE, "Copy the key file", node)


def add_keys(site):
    """Returns the part of the new sign-in line before its address."""
    return re.search(r"(hearth1\S+)@", site.shell(1, ROTATE))[1]


def take_new_authority(site, line):
    site.line = line
    until(lambda: site.at(1).run("login", f"{line}@127.0.0.1:{site.port(1)}", "--name", "owner",
                                 "--password-file", site.folder / "password").returncode == 0)


def retire_keys(site):
    printed = site.shell(1, RETIRE)
    copy_keys(site)
    return printed
