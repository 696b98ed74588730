"""Runs the code blocks of a page of the manual, in order, in one bash session and one Python session.

Blocks marked `sh`, `python` and `sql` run; synopses and output belong in `text` blocks. The working folder is
temporary and has links to the repository's folders. Ports, the machines 10.0.0.N and the paths /var/lib/hearth,
/etc/hearth and /backups are moved to free loopback ports and into that folder. HTML comments steer the runner.

Anywhere on a page:
    <!-- cluster: open -->      (default) one node of `hearth dev` with .data/district loaded
    <!-- cluster: secure -->    the same made by `hearth new`, signed in as the owner; there are $TOKEN and ca.pem
    <!-- cluster: none -->      the page starts its own cluster, or needs none
    <!-- setup: COMMANDS -->    a shell step that readers do not see

Before a block:
    <!-- file: NAME -->         saves the block instead of running it
    <!-- prints: TEXT -->       the output must contain TEXT; a block that starts a job with `&` waits for it
    <!-- status: N -->          the expected exit status
    <!-- machine: N -->         the block has the /var/lib/hearth of another machine
    <!-- stdin: FILE -->        what the reader would type
    <!-- tested by: FILE -->    that test runs the block, because it needs a scenario
    <!-- not run: REASON -->    the block is reported as skipped
"""

import contextlib
import os
import re
import select
import shlex
import signal
import subprocess
import sys
import textwrap
import time
from dataclasses import dataclass, field

from conftest import HEARTH, REPOSITORY, free_base_port

STEP_WITHIN_S = 240
RUNNABLE = {"sh", "python", "sql"}
OPTIONS = {"file", "prints", "status", "machine", "stdin", "tested by", "not run"}
TOKENS = re.compile(r"<!-- ([a-z ]+):\s(.*?)\s*-->|^ *```(\w*)\n(.*?)^ *```", re.M | re.S)
SHELL_PRELUDE = """set -e
curl() { command curl --silent --show-error --fail-with-body --noproxy '*' "$@"; }
"""
# Reads the path of one block per line, and runs it with the variables that the shell has exported.
PYTHON_SESSION = """
import os, sys
replies, names = os.fdopen(os.dup(1), "w"), {"__name__": "__main__"}
for path in map(str.strip, sys.stdin):
    with open(path + ".out", "w") as output, open(path) as code, open(sys.argv[1]) as exported:
        os.dup2(output.fileno(), 1), os.dup2(output.fileno(), 2)
        os.environ.update(pair.split("=", 1) for pair in exported.read().split("\\0") if pair)
        os.chdir(os.environ["PWD"])
        exec(compile(code.read(), path, "exec"), names)
    print(0, file=replies, flush=True)
"""


@dataclass
class Block:
    code: str
    language: str = "sh"
    line: int = 0
    options: dict = field(default_factory=dict)
    prints: list = field(default_factory=list)

    @property
    def runs(self):
        return not {"not run", "tested by"} & set(self.options)


def parse(text):
    """Returns the kind of cluster that a page needs, and its blocks."""
    cluster, blocks, pending = "open", [], []
    for token in TOKENS.finditer(text):
        key, value, language, code = token.groups()
        line = text.count("\n", 0, token.start()) + 1
        if key == "cluster":
            cluster = value
        elif key == "setup":
            blocks.append(Block(value, line=line))
        elif key:
            assert key in OPTIONS, f"line {line}: unknown directive {key!r}"
            pending.append((key, value))
        else:
            if language in RUNNABLE or "file" in dict(pending):
                prints = [value for key, value in pending if key == "prints"]
                blocks.append(Block(textwrap.dedent(code), language, line, dict(pending), prints))
            pending = []
    assert not pending, f"no block follows {pending}"
    return cluster, blocks


class Site:
    """The folder and the ports that stand in for a reader's machines."""

    def __init__(self, folder):
        self.folder, self.base, self.other_ports = folder, free_base_port(4), {}
        for name in (".steps", ".bin", "backups", "etc/hearth"):
            (folder / name).mkdir(parents=True)
        for name in ("deploy", "features", "models", "nodes", "reports"):
            (folder / name).symlink_to(REPOSITORY / name)
        (folder / ".bin/hearth").symlink_to(HEARTH)

    def environment(self):
        inherited = {name: value for name, value in os.environ.items() if not name.startswith(("HEARTH_", "XDG_"))}
        return inherited | {
            "HOME": str(self.folder),
            "USER": "reader",
            "HEARTH_ADDR": f"127.0.0.1:{self.base}",
            "PATH": f"{self.folder}/.bin:{os.path.dirname(sys.executable)}:{os.environ['PATH']}",
            "PYTHONPATH": str(REPOSITORY / "models/python"),
            "PYTHONUNBUFFERED": "1",
        }

    def port(self, written):
        if 7400 <= written < 7430:
            return self.base + written - 7400
        return self.other_ports.setdefault(written, self.base + 30 + len(self.other_ports))

    def localise(self, code, machine="1"):
        code = re.sub(r"\b10\.0\.0\.(\d)\b", r"127.0.0.\1", code)
        code = re.sub(r"(127\.0\.0\.\d:|localhost:|port )(\d{4})\b", lambda m: f"{m[1]}{self.port(int(m[2]))}", code)
        code = re.sub(r"\bhearth (dev|demo)\b(?!.*--base-port)", rf"\g<0> --base-port {self.base}", code)
        code = re.sub(r"\bhearth (new|join)\b(?!.*--port)", rf"\g<0> --port {self.base}", code)
        code = re.sub(r"(?<![\w.])/(backups|etc/hearth)\b", rf"{self.folder}/\1", code)
        return code.replace("/var/lib/hearth", f"{self.folder}/machine{machine}")


class Session(contextlib.ExitStack):
    """A reader's terminal. Leaving it stops everything that was started in it."""

    def __init__(self, site):
        super().__init__()
        self.site, self.count = site, 0
        self.exported = site.folder / ".steps/environment"
        self.shell = self.start("bash")
        self.python = self.start(sys.executable, "-c", PYTHON_SESSION, self.exported)
        self.run(Block(SHELL_PRELUDE))

    def start(self, *command):
        process = subprocess.Popen(command, cwd=self.site.folder, env=self.site.environment(), text=True, bufsize=1,
                                   stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True)
        self.callback(stop, process)
        return process

    def run(self, block):
        code = self.site.localise(block.code, block.options.get("machine", "1"))
        if name := block.options.get("file"):
            file = self.site.folder / self.site.localise(name)
            assert file.resolve().is_relative_to(self.site.folder.resolve()), f"{name} is outside the page's folder"
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(code, "utf-8")
            return
        self.count += 1
        script = self.site.folder / f".steps/{self.count}"
        script.write_text(f"hearth sql -- {shlex.quote(code)}" if block.language == "sql" else code, "utf-8")
        status = self.execute(block, script)
        succeeded = status == block.options.get("status", "0")
        deadline = time.monotonic() + (STEP_WITHIN_S if succeeded and re.search(r" &( |$)", code, re.M) else 0)
        while True:
            output = script.with_suffix(".out").read_text("utf-8", "replace")
            missing = [text for text in block.prints if text not in output]
            if not missing or time.monotonic() >= deadline:
                break
            time.sleep(0.1)
        problem = f"did not print {missing}" if succeeded else f"ended with status {status}"
        assert succeeded and not missing, f"line {block.line} {problem}:\n{code}\n{output[-3000:]}"

    def execute(self, block, script):
        typed = self.site.localise(block.options.get("stdin", "/dev/null"))
        source = f"source {script} >{script}.out 2>&1 <{typed}"
        if block.language == "python":
            process, request = self.python, script
        elif "status" in block.options:
            process, request = self.shell, f"set +e; (set -e; {source}); echo $?; set -e"
        else:
            process, request = self.shell, f"{source}; env -0 >{self.exported}; echo 0"
        print(request, file=process.stdin)
        deadline = time.monotonic() + STEP_WITHIN_S
        # Background jobs can hold the pipe open after the shell has ended.
        while process.poll() is None and time.monotonic() < deadline:
            if select.select([process.stdout], [], [], 0.2)[0]:
                return process.stdout.readline().strip() or str(process.wait())
        return "timeout" if process.poll() is None else str(process.returncode)


def stop(process):
    """Ends the process group of a session, and waits until its nodes have released their ports and files."""
    with contextlib.suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGTERM)
        deadline = time.monotonic() + 30
        while has_live_member(process.pid) and time.monotonic() < deadline:
            time.sleep(0.1)
        os.killpg(process.pid, signal.SIGKILL)
    process.wait()


def has_live_member(group):
    """Unlike signal 0, this ignores zombies, which a container without an init process never collects."""
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError), open(f"/proc/{pid}/stat") as stat:
            state, _, its_group = stat.read().rpartition(")")[2].split()[:3]
            if int(its_group) == group and state != "Z":
                return True
    return False
