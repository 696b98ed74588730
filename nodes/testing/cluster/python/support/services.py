"""Machines that have the package, on which the manual's shell blocks run as written.

Each machine's /etc and /var are folders of its own, /backups is shared, and 10.0.0.N is a range of loopback ports.
`sudo` changes no user, and `systemctl` runs the unit's command as a child process.
"""

import os
import re
import shutil
import subprocess
import textwrap

from conftest import HEARTH, REPOSITORY
from launcher import stop
from machines import Machines, until
from manual_runner import SHELL_PRELUDE
from secure_cluster import PASSWORD

DEPLOY = "docs/how-to/deploy-a-cluster.md"
SYSTEMCTL = re.compile(r"^(?:sudo )?systemctl ([\w-]+).*\n", re.M)
SUDO = 'sudo() { case $1 in -u) shift 2;; -E) shift;; esac; "$@"; }\nset -a -o pipefail\n'


def blocks(page, heading, language="sh"):
    """The code blocks between a heading and the next one."""
    section = re.split(rf"(?m)^#+ {re.escape(heading)}$", (REPOSITORY / page).read_text("utf-8"))[1].split("\n##")[0]
    return [textwrap.dedent(code) for code in re.findall(rf"```{language}\n(.*?) *```", section, re.S)]


def wait_for_voters(site, count):
    """Until every running node knows so many members, all of them voters."""
    def knows(node):
        roles = [member["role"] for member in site.status(node).get("members", [])]
        return len(roles) == count and "learner" not in roles

    until(lambda: all(map(knows, site.running)))


class Services(Machines):
    """`usr` is that of an installed package. Without it, the checkout's unit and the program under test are used."""

    def __init__(self, folder, usr=None, disk_mib=None):
        super().__init__(folder, disk_mib)
        self.usr, self.variables = usr, {}
        self.unit = (usr / "lib/systemd/system" if usr else REPOSITORY / "deploy/systemd") / "hearth.service"
        (folder / "backups").mkdir()
        for node in (1, 2, 3):
            self.install(node)

    def root(self, node):
        return self.folder / f"machine{node}"

    def dir(self, node):
        return self.root(node) / "var/lib/hearth"

    def etc(self, node):
        return self.root(node) / "etc/hearth"

    def install(self, node, program=HEARTH):
        for folder in (self.dir(node), self.etc(node), self.root(node) / "usr/bin"):
            folder.mkdir(parents=True, exist_ok=True)
        link = self.root(node) / "usr/bin/hearth"
        link.unlink(missing_ok=True)
        link.symlink_to(self.usr / "bin/hearth" if self.usr else program)

    def replace(self, *nodes):
        """The machines are lost, and new ones with the package get their addresses."""
        self.kill(*self.running.keys() & set(nodes))
        for node in nodes:
            shutil.rmtree(self.root(node))
            self.install(node)

    def localise(self, code, node):
        code = re.sub(r"\bhearth (new|join)\b", rf"\g<0> --port {self.port(node)}", code)
        code = re.sub(r"10\.0\.0\.(\d):740(\d)", lambda m: f"127.0.0.1:{self.port(int(m[1])) + int(m[2])}", code)
        code = re.sub(r"10\.0\.0\.\d", "127.0.0.1", code)
        code = code.replace("-o hearth -g hearth", f"-o {os.getuid()} -g {os.getgid()}")
        code = code.replace(" hearth: ", f" {os.getuid()}:{os.getgid()} ")
        roots = {"/usr/share": self.usr and self.usr.parent, "/backups": self.folder}
        return re.sub(r"(?<![\w.])(/etc|/var|/usr/bin|/usr/share|/backups)\b",
                      lambda m: f"{roots.get(m[1]) or self.root(node)}{m[1]}", code)

    def environment(self, node):
        login = self.folder / "login.toml"
        names = ["LD_PRELOAD", "CLOCK_OFFSET_S", *([] if self.usr else ["LD_LIBRARY_PATH", "ORT_DYLIB_PATH"])]
        inherited = {name: os.environ[name] for name in names if name in os.environ}
        return inherited | {"PATH": f"{self.root(node)}/usr/bin:{os.environ['PATH']}", "HOME": str(self.root(node)),
                            "HEARTH_LOGIN": str(login),
                            **({} if login.exists() else {"HEARTH_ADDR": f"127.0.0.1:{self.port(node)}"})}

    def start(self, node, *words):
        unit = dict(re.findall(r"^(\w+)=(.*)$", self.unit.read_text("utf-8"), re.M))
        command = self.localise(unit["ExecStart"], node).split()
        command[1:] = map(str, words or command[1:])
        if self.disk_mib:
            mount = f'mount -t tmpfs -o size={self.disk_mib}m tmpfs "$PWD" && cp -a . "$PWD" && cd "$PWD" && exec "$@"'
            command = ["unshare", "-rm", "sh", "-c", mount, "sh", *command]
        self.spawn(node, command, umask=int(unit["UMask"], 8), cwd=self.localise(unit["WorkingDirectory"], node),
                   env=self.environment(node))
        if self.disk_mib:
            # The shell of the machine sees the node's own file system.
            until(lambda: os.stat(self.inside(node, "")).st_dev != self.dir(node).stat().st_dev)

    def stop(self, node):
        if process := self.running.pop(node, None):
            assert stop(process) == 0

    def shell(self, node, code, status=0):
        """Runs a block on a machine and returns its output. Variables are kept for later blocks."""
        output = ""
        for number, part in enumerate(SYSTEMCTL.split(code)):
            if number % 2:
                if part in ("stop", "restart"):
                    self.stop(node)
                if part in ("start", "restart", "enable"):
                    self.start(node)
            elif part.strip():
                output += self.bash(node, part, status)
        return output

    def bash(self, node, code, status):
        environment, exported = self.environment(node), self.folder / "exported"
        code = self.localise(code, node)
        if self.disk_mib and node in self.running:
            code = code.replace(f"{self.dir(node)}/", self.inside(node, ""))
        ran = subprocess.run(["bash", "-c", f"{SHELL_PRELUDE}{SUDO}{code}\nenv -0 > {exported}"], cwd=self.root(node),
                             env=self.variables | environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                             stderr=subprocess.STDOUT, text=True, timeout=180, check=False)
        assert ran.returncode == status, f"{code}\n{ran.stdout}"
        pairs = (pair.split("=", 1) for pair in exported.read_text().split("\0") if pair)
        self.variables |= {name: value for name, value in pairs if name not in environment}
        return ran.stdout

    def follow(self, page, heading, node):
        return "".join(self.shell(node, code) for code in blocks(page, heading))

    def found(self):
        (self.folder / "password").write_text(PASSWORD)
        prompting = r"^hearth (account password|login).*?(?= +#|$)"
        create = blocks(DEPLOY, "Create the cluster")[0]
        self.shell(1, re.sub(prompting, rf"\g<0> < {self.folder}/password", create, flags=re.M))
        self.line = re.search(r"(hearth1\S+)@", (self.root(1) / "new.log").read_text())[1]
        until(lambda: not os.path.lexists(self.inside(1, "first-password")))

    def sign_in_by_ca(self, node):
        """After a restore, which may have made a new CA."""
        ca, password = self.folder / "restored-ca.pem", self.folder / "password"
        ca.write_text(self.at(node).done("keys", "ca", "--config", self.etc(node) / "node.toml"))
        words = ("login", f"127.0.0.1:{self.port(node)}", "--ca", ca, "--name", "owner", "--password-file", password)
        until(lambda: self.at(node).run(*words).returncode == 0)
        self.ready(node)
        self.line = re.search(r"hearth1\.[^.]+", self.at(node).done("account", "invite"))[0]

    def join(self, *nodes, through=1):
        create, join = blocks(DEPLOY, "Create the cluster")[:2]
        self.sign_in(through)
        self.shell(through, create.splitlines()[-1])
        for node in nodes:
            self.shell(node, join)
            self.ready(node)
        wait_for_voters(self, 3)
        self.sign_in(through)
