"""The files that make sense only beside another file: the journals of a SQLite database, and a resource fork."""

from __future__ import annotations

from collections.abc import Collection

from ..snapshots.names import FORK_PREFIX

# SQLite applies a journal to whichever database has its name (https://sqlite.org/howtocorrupt.html, 1.4).
JOURNALS = ("{}-wal", "{}-journal", "{}-shm")
FORK = FORK_PREFIX + "{}"
FORMS = (FORK, *JOURNALS)


def holds_transactions(form: str, size: int) -> bool:
    """SQLite rebuilds the index in `-shm`, and even a reader creates that file and an empty `-wal`."""
    return form in ("{}-wal", "{}-journal") and size > 0


def database_of(name: str) -> str:
    """Empty unless the name is a journal's."""
    database = name.rpartition("-")[0]
    return database if any(form.format(database) == name for form in JOURNALS) else ""


def grouped(names: Collection[str]) -> dict[str, dict[str, str]]:
    """For each file that is not a companion, the names of its companions by their form."""
    groups: dict[str, dict[str, str]] = {}
    free = set(names)
    for name in sorted(names, key=len):
        if name in free:
            groups[name] = {form: form.format(name) for form in FORMS if form.format(name) in free}
            free.difference_update(groups[name].values())
    return dict(sorted(groups.items()))
