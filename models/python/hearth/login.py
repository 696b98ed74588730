"""Finds the cluster's address and the caller's sign-in by the same rules as the command line."""

from __future__ import annotations

import os
import tempfile
from dataclasses import dataclass, field
from pathlib import Path
from typing import Optional

from . import toml_text
from .errors import HearthError

ADDRESS = "127.0.0.1:7400"
# The running nodes of `hearth.local()`, which take no TLS and no token.
LOCAL_ADDRESSES: set[str] = set()


def login_file() -> Path:
    return Path(os.environ.get("HEARTH_LOGIN") or os.path.expanduser("~/.config/hearth/login.toml"))


@dataclass(frozen=True)
class Login:
    """`authority` holds the cluster's CA certificates as PEM; without it connections are not encrypted."""

    addresses: str
    authority: str = ""
    token: str = field(default="", repr=False)

    def save(self, name: str) -> None:
        """Writes the file of `hearth login`, which only its owner can read."""
        file = login_file()
        saved = {"addresses": self.addresses.split(","), "name": name, "token": self.token, "authority": self.authority}
        file.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.NamedTemporaryFile("w", encoding="utf-8", dir=file.parent, delete=False) as draft:
            draft.write(toml_text.dumps(saved))
        os.replace(draft.name, file)

    @classmethod
    def find(cls, addresses: Optional[str], token: str = "", ca: str = "") -> Login:
        """From the arguments, HEARTH_CA and HEARTH_TOKEN, else from `hearth login`, whose token goes to its own
        cluster only. `ca` is a PEM file or its content."""
        given = addresses or os.environ.get("HEARTH_ADDR", "")
        wanted = [each.strip().removeprefix("grpc://") for each in given.split(",") if each.strip()]
        if wanted and set(wanted) <= LOCAL_ADDRESSES:
            return cls(",".join(wanted))
        ca, token = ca or os.environ.get("HEARTH_CA", ""), (token or os.environ.get("HEARTH_TOKEN", "")).strip()
        file = login_file()
        try:
            authority = ca if not ca or "-----BEGIN" in ca else Path(ca).read_text("utf-8")
            if not token and file.exists():
                saved = toml_text.loads(file.read_text("utf-8"))
                has_same_ca = not ca or authority.split() == saved["authority"].split()
                if has_same_ca and set(wanted) <= set(saved["addresses"]):
                    return cls(",".join(wanted or saved["addresses"]), saved["authority"], saved["token"])
            return cls(",".join(wanted) or ADDRESS, authority, token)
        except (OSError, ValueError, KeyError, TypeError, HearthError) as error:
            raise HearthError(f"{ca or file} cannot be read ({error}); sign in with `hearth login`") from error
