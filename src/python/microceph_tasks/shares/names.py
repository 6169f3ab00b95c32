"""Gives files from elsewhere names under which the clients of a share can open them."""

from __future__ import annotations

import os
import re
import unicodedata
from collections.abc import Iterable

from ..snapshots.names import FINAL_TO_PRIVATE, FORK_PREFIX, FROM_LOOKALIKE, TO_PRIVATE, Naming

MAX_NAME_BYTES = 255
# CephFS shows the snapshots of each directory under this name.
SNAPSHOTS = ".snap"
# Windows reserves these names for devices, with any extension, so Samba would show scrambled names instead.
DEVICE = re.compile(r"^(aux|con|nul|prn|com[1-9]|lpt[1-9])(?=\.|$)", re.IGNORECASE)
CONTROL_TO_PRIVATE = {plain: private for plain, private in TO_PRIVATE.items() if plain < ord(" ")}
# macOS does not normalize these symbols and variants of Chinese characters, which Unicode would replace with others.
NORMALIZED = re.compile("[^\u2000-\u2fff\uf900-\ufaff\U0002f800-\U0002faff]+")


def as_unicode(name: str) -> str:
    """Samba does not list a name that is not UTF-8. Such names are most often from an old Western system."""
    raw = os.fsencode(name)
    for encoding in ("utf-8", "cp1252"):
        try:
            return raw.decode(encoding)
        except UnicodeDecodeError:
            continue
    return raw.decode("latin-1")


def composed(name: str) -> str:
    """Samba does not normalize names, and clients ask for an accented letter as one character."""
    return NORMALIZED.sub(lambda run: unicodedata.normalize("NFC", run[0]), name)


def with_suffix(name: str, suffix: str) -> str:
    """Inserts the suffix before the extension, and shortens the rest if necessary."""
    stem, extension = os.path.splitext(name)
    if len(extension.encode()) > 32:
        stem, extension = name, ""
    room = MAX_NAME_BYTES - len((suffix + extension).encode())
    return stem.encode()[:room].decode(errors="ignore") + suffix + extension


def usable_name(name: str, naming: Naming) -> str:
    name = as_unicode(name)
    if name == SNAPSHOTS:
        return name + "_"
    if naming.is_served_by_smb:
        name = composed(naming.new_name(name))
    if naming.is_written_by_smb:
        name = DEVICE.sub(r"\1_", name)
    elif naming.is_served_by_smb:
        # The gateway translates the other characters, so that NFS clients see the real name (samba-config.ts).
        name = (name[:-1] + FINAL_TO_PRIVATE.get(name[-1], name[-1])).translate(CONTROL_TO_PRIVATE)
    return with_suffix(name, "")


def common_spelling(name: str) -> str:
    """Equal for a name and for what an import or a repair stores instead, whichever protocol writes the share."""
    return usable_name(name.translate(FROM_LOOKALIKE), Naming.of("mapped"))


def spelling_key(name: str, naming: Naming) -> str:
    """Like `Naming.key`, but it survives a repair. Two files of one directory can have the same key."""
    return naming.key(common_spelling(name))


def usable_names(names: Iterable[str], naming: Naming) -> dict[str, str]:
    """A distinct name for each name of a directory. The same names always give the same result."""
    chosen: dict[str, str] = {}
    taken: set[str] = set()
    wanted = {name: usable_name(name, naming) for name in names}

    def precedence(name: str) -> tuple[bool, bool, str]:
        return name.startswith(FORK_PREFIX), wanted[name] != name, name

    for name in sorted(wanted, key=precedence):
        owner = chosen.get(name[len(FORK_PREFIX) :]) if name.startswith(FORK_PREFIX) else None
        first = candidate = wanted[name] if owner is None else with_suffix(FORK_PREFIX + owner, "")
        number = 1
        while naming.key(candidate) in taken:
            number += 1
            candidate = with_suffix(first, f" ({number})")
        taken.add(naming.key(candidate))
        chosen[name] = candidate
    return chosen
