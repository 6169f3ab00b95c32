"""What a repair makes of a share's files. A restore of files from before the repair gives them the same form."""

from __future__ import annotations

import os
import stat
import uuid
from collections.abc import Collection
from typing import Any

from ..snapshots.names import FORK_PREFIX, Naming
from .names import usable_name, usable_names

# On a share's top directory: a value that each repair replaces. No restore may change it.
REPAIR_MARK = "user.microceph.repair"


def mark_repaired(client: Any) -> None:
    client.setxattr(b"/", REPAIR_MARK, uuid.uuid4().hex.encode(), 0)


def repair_mark(top: int | str) -> bytes | None:
    return os.getxattr(top, REPAIR_MARK) if REPAIR_MARK in os.listxattr(top) else None


def repaired_mode(mode: int, uid: int, owner: int) -> int | None:
    """The mode that a file from an SMB client would have. None if the file keeps its mode and its owner."""
    needed = 0o700 if stat.S_ISDIR(mode) else 0o400
    if uid == owner and mode & needed == needed:
        return None
    if stat.S_ISLNK(mode):
        return stat.S_IMODE(mode)
    return 0o755 if stat.S_ISDIR(mode) else 0o744 | mode & 0o011


def repaired_names(names: Collection[str], naming: Naming) -> dict[str, str]:
    """The new names in a directory. Samba can open each of two names that differ only in case, so those are kept."""
    unusable = {name for name in names if naming.is_served_by_smb and usable_name(name, naming) != name}
    usable = usable_names(names, naming) if unusable else {}
    return {name: new for name, new in usable.items() if {name, name.removeprefix(FORK_PREFIX)} & unusable}
