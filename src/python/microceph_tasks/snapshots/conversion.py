"""Gives restored files the share's present owner and spelling, which a change of writer or a repair has changed."""

from __future__ import annotations

import os
import stat
from collections.abc import Collection, Iterable
from typing import Any, NamedTuple

from ..shares.names import common_spelling, composed, spelling_key
from ..shares.repaired import repair_mark, repaired_mode, repaired_names
from .names import Match, Naming

# The modes of a share's top directory with one owner, and with the owners of NFS clients (subvolumes.ts).
TOP_MODES = (0o755, 0o777)


class Conversion(NamedTuple):
    naming: Naming
    # Whether the share was repaired after the snapshot.
    is_repaired: bool = False
    # The user who gets all files.
    owner: int | None = None
    # The inode of the snapshot's top directory, and the mode that the share's settings give it now.
    top: tuple[int, int] | None = None

    @classmethod
    def between(cls, stored: int, live: int, naming: Naming, owner: dict[str, Any]) -> Conversion:
        """Compares a share's top directories. `owner` has the type `FileOwner` of sources.ts."""
        before, now, mark = os.fstat(stored), os.fstat(live), repair_mark(live)
        if mark is None:
            # Earlier versions leave no mark, but the top directory shows whether NFS clients owned the files.
            had_many_owners = before.st_uid != owner["id"] or bool(before.st_mode & stat.S_IWOTH)
            is_repaired = had_many_owners and owner["ownsAll"] and now.st_uid == owner["id"]
        else:
            is_repaired = mark != repair_mark(stored)
        is_default = all(one.st_uid == owner["id"] and stat.S_IMODE(one.st_mode) in TOP_MODES for one in (before, now))
        top = (before.st_ino, stat.S_IMODE(now.st_mode)) if is_default else None
        return cls(naming, is_repaired, owner["id"] if is_repaired and owner["ownsAll"] else None, top)

    def status(self, stored: os.stat_result) -> os.stat_result:
        """The status that an entry of the snapshot has after the restore."""
        if self.top is not None and stored.st_ino == self.top[0]:
            return with_permissions(stored, self.top[1], stored.st_uid, stored.st_gid)
        if self.owner is None or (mode := repaired_mode(stored.st_mode, stored.st_uid, self.owner)) is None:
            return stored
        return with_permissions(stored, mode, self.owner, self.owner)

    def match(self, restored: Iterable[str], stored: Collection[str], live: Iterable[str]) -> list[Match]:
        """Matches some of the `stored` names of a directory. A live name that is stored too is a file of its own."""
        naming, present, targets = self.naming, set(live), self._targets(stored)
        target_keys = set(map(naming.key, targets.values()))
        cases, spellings = dict[str, list[str]](), dict[str, str]()
        for name in sorted(present.difference(stored, targets.values())):
            cases.setdefault(naming.key(name), []).append(name)
            if naming.key(name) not in target_keys:
                spellings.setdefault(spelling_key(name, naming), name)
        matches = []
        for name in restored:
            target = name if name in present else targets.get(name, name)
            if target in present:
                # An NFS client can create twins on purpose.
                current, twins = target, cases.pop(naming.key(target), []) if naming.is_written_by_smb else []
            else:
                current, *twins = cases.pop(naming.key(target), [target])
            if current not in present and name in targets and self._may_be_respelled(name):
                current = target = spellings.pop(spelling_key(name, naming), target)
            matches.append(Match(name, current, twins if naming.is_written_by_smb else [], target))
        return matches

    def _targets(self, stored: Collection[str]) -> dict[str, str]:
        """Without a repair, a name changes only if SMB cannot show it, because programs may rely on its bytes."""
        changing = {name for name in stored if self.is_repaired or self.naming.new_name(name) != name}
        repaired = repaired_names(stored, self.naming) if changing else {}
        return {name: repaired.get(name, name) if name in changing else name for name in stored}

    def _may_be_respelled(self, name: str) -> bool:
        """Without a repair, the two Unicode forms of a name are two files, as they are for Samba."""
        if self.is_repaired:
            return common_spelling(name) != name
        return self.naming.is_served_by_smb and common_spelling(name) != composed(name)


def with_permissions(status: os.stat_result, mode: int, uid: int, gid: int) -> os.stat_result:
    fields = (stat.S_IFMT(status.st_mode) | mode, *status[1:4], uid, gid, *status[6:])
    further = ("st_atime_ns", "st_mtime_ns", "st_ctime_ns", "st_ctime", "st_rdev")
    return os.stat_result(fields, {name: getattr(status, name) for name in further})
