"""Decides what happens to one file, from its states at the source, at the last import and in the share."""

from __future__ import annotations

from typing import Literal, NamedTuple

Action = Literal[
    # The states do not suffice. With all three checksums, the table never gives this answer.
    "compare",
    # The share has the source's file.
    "keep",
    "copy",
    # The share's file moves aside, and the source's file takes its name.
    "replace",
    # The source's file gets another name.
    "keep both",
    # The share's file stays, and is listed as changed in the share.
    "edited",
    # The share's file stays, and the source's file is missing.
    "conflict",
    # The source no longer has the file, and the share's file may move aside.
    "obsolete",
]


class State(NamedTuple):
    size: int
    # Two states with the same version count as equal until both have a checksum. None equals nothing.
    version: str | None
    sha256: str | None = None


def are_equal(one: State | None, other: State | None) -> bool | None:
    """None if only the contents can show it."""
    if one is None or other is None:
        return False
    if one.sha256 is not None and other.sha256 is not None:
        return one.sha256 == other.sha256
    if one.size != other.size:
        return False
    return True if one.version is not None and one.version == other.version else None


def decide(source: State | None, last: State | None, share: State | None, is_protected: bool) -> Action:
    """None is an absent file. A protected file of the share may be the only copy of another source's file."""
    if share is None:
        return "keep" if source is None else "copy"
    has_arrived, is_unchanged, is_untouched = are_equal(source, share), are_equal(source, last), are_equal(share, last)
    if source is None:
        rows: list[tuple[bool | None, Action]] = [(is_protected, "keep"), (is_untouched, "obsolete"), (True, "edited")]
    else:
        has_new_version = last is not None and source.sha256 is None and source.version != last.version
        rows = [
            # A replacement verifies the share's file, so reading the source's file first would only read it twice.
            (has_new_version and is_untouched is not False and not is_protected, "replace"),
            (has_arrived, "keep"),
            (is_unchanged, "edited"),
            (is_protected, "keep both"),
            (is_untouched, "replace"),
            (True, "conflict"),
        ]
    return next("compare" if applies is None else action for applies, action in rows if applies is not False)
