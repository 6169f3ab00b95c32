"""Carries out the table's decision for one file and its companions."""

from __future__ import annotations

import errno
import os
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial

import cephfs

from ..shares.files import child
from .companions import FORK, JOURNALS, holds_transactions
from .gone import EDITED
from .items import File, Gone, Group, Omission, Past, state_of
from .listing import Lister
from .receipts import Receipt, attributes_of, version_of
from .report import Report, conflict_reason
from .sources import Entry, Path
from .store import BLOCK_BYTES, Conflict, Store, storable_time
from .streams import Streams, hashes_of
from .table import Action

# These errors concern one file. Any other error of the cluster ends the import.
FILE_ERRORS = (errno.ENOENT, errno.ENOTDIR, errno.EISDIR, errno.ENAMETOOLONG, errno.EFBIG, errno.ERANGE, errno.ELOOP)


class ChangedFile(OSError):
    """A file differs from what its directory listed."""


@contextmanager
def reporting_failure(report: Report, path: Path, subject: str = "it") -> Iterator[None]:
    try:
        yield
    except Conflict as error:
        report.omitted(Omission(path, str(error), True))
    except OSError as error:
        report.omitted(Omission(path, f"{subject} cannot be read: {error.strerror or error}", True))
    except cephfs.OSError as error:
        if error.errno not in FILE_ERRORS:
            raise
        report.omitted(Omission(path, f"{subject} cannot be stored: {os.strerror(error.errno)}", True))


def as_new(file: File, target: bytes) -> File:
    receipt = file.receipt._replace(name=os.fsdecode(os.path.basename(target)))
    past = Past(target, file.past.last if target == file.past.target else None)
    return file._replace(receipt=receipt, past=past, action="copy")


class Transfer:
    def __init__(self, lister: Lister, store: Store, report: Report, count: Callable[[str, int], None]) -> None:
        self._lister, self._source, self._store, self._report, self._count = lister, lister.source, store, report, count
        self.streams = Streams(lister.source, store, report)

    def bring(self, group: Group, record: set[Receipt]) -> None:
        result = self._attempt(group.file, group, record)
        is_replaced = result in ("copy", "replace")
        for gone in group.gone:
            if is_replaced:
                self._report.differs("moved", gone.path, "it belongs to the database that was replaced")
            else:
                self.retire(gone if result == "keep" else gone._replace(obstacle=gone.obstacle or EDITED))
        for form, file in group.companions.items():
            if result == "keep both":
                directory, name = os.path.split(group.spare)
                file = as_new(file, child(directory, form.format(os.fsdecode(name))))
            elif form != FORK and is_replaced:
                file = as_new(file, file.past.target)
            elif form != FORK and result != "keep" and file.action != "keep":
                self._withhold(file, form)
                continue
            self._attempt(file, None, record)

    def _withhold(self, journal: File, form: str) -> None:
        """A journal would damage another version of its database."""
        last, reason = journal.past.last, "the share has another version of its database"
        if holds_transactions(form, journal.entry.size) and (last is None or last.version != journal.receipt.version):
            self._report.omitted(Omission(journal.path, reason, True))
        else:
            self._report.differs("edited", journal.path, reason)

    def retire(self, gone: Gone) -> None:
        if gone.obstacle is None and not self._are_untouched(gone.files):
            gone = gone._replace(obstacle=EDITED)
        if gone.obstacle is None:
            self._store.move_aside([past.target for past in gone.files.values()])
        self._report.gone(gone)

    def _are_untouched(self, files: dict[str, Past]) -> bool:
        """Reads the files, because a change can keep the size and the time."""
        for form, past in files.items():
            if form in JOURNALS and not holds_transactions(form, self._store.size_of(past.target)):
                continue
            sha256 = self._store.digest_of(past.target)
            if sha256 is not None and past.decide(None, sha256) != "obsolete":
                return False
        return True

    def _attempt(self, file: File, group: Group | None, record: set[Receipt]) -> Action:
        """Returns what has happened. A companion has no group of its own."""

        def settle() -> Action:
            try:
                return self._settle(file, group, record)
            except ChangedFile:
                return self._settle(file._replace(entry=self._source.entry(file.path)), group, record)

        with reporting_failure(self._report, file.path):
            return self._lister.patiently(settle)
        return "conflict"

    def _settle(self, file: File, group: Group | None, record: set[Receipt]) -> Action:
        action, past, receipt, sha256 = file.action, file.past, None, None
        if action in ("compare", "replace"):
            present = self._store.digest_of(past.target)
            action = "copy" if present is None else past.decide(state_of(file.entry), present)
            if action != "copy" and (file.action, action) != ("replace", "replace"):
                sha256 = self._store.digest(self._blocks(file.path, file.entry))
                action = past.decide(state_of(file.entry, sha256), present)
                self._count("bytes", file.entry.size if action == "keep" else 0)
        if action == "keep":
            receipt = None if sha256 is None else self._confirm(file, sha256)
            self._count("unchanged", 1)
            self._count("compared", sha256 is not None)
        elif action == "edited":
            self._report.edited(file)
        elif action in ("copy", "replace"):
            receipt = self._copy(file, {} if group is None else group.journals)
            if action == "copy" and receipt.name != file.entry.name:
                self._report.renamed(file.path, past.target)
        elif action == "keep both" and group is not None:
            record.add(self._copy(as_new(file, group.spare), {}))
            self._report.kept_both(file.path, group.spare)
        else:
            raise Conflict(conflict_reason(file))
        if receipt is not None:
            record.difference_update([past.last])
            record.add(receipt)
        return action

    def _blocks(self, path: Path, entry: Entry) -> Iterator[bytes]:
        """Raises OSError at the end, unless the blocks are one whole version of the file."""
        size = 0
        with self._source.open(path) as reader:
            # A read allocates as much memory as it asks for.
            while block := reader.read(min(BLOCK_BYTES, entry.size + 1)):
                size += len(block)
                yield block
                if size > entry.size:
                    break
        if size != entry.size or version_of(self._source.entry(path)) != version_of(entry):
            raise ChangedFile("it was changed while it was being copied")

    def _with_fork(self, file: File, sha256: str) -> tuple[Receipt, dict[str, bytes]]:
        """Stores the resource fork. Without the source's version, every later run tries again and reports the loss."""
        attributes, fork = self.streams.read(file.path, file.sidecars)
        has_fork = self.streams.store_fork(file.receipt, file.past.target, fork, file.entry.mtime)
        version = version_of(file.entry) if has_fork and attributes is not None else "partial"
        return file.receipt._replace(version=version, sha256=sha256), attributes or {}

    def _confirm(self, file: File, sha256: str) -> Receipt:
        """Records that the share's file equals the source's file, so that no later run has to compare them."""
        target, last, stored, _ = file.past
        assert stored is not None
        own_time = last.mtime if last is not None and last.sha256 == sha256 and not last.is_shared else None
        if own_time is not None and own_time != stored.mtime and self._store.repair_time(target, own_time):
            stored = stored._replace(mtime=own_time)
        receipt, attributes = self._with_fork(file, sha256)
        streams = self.streams.update(file.path, target, attributes, "" if last is None else last.streams)
        receipt = receipt._replace(mtime=stored.mtime, streams=streams, is_shared=last is None or last.is_shared)
        if last is not None:
            # The file remains the proof of its series.
            receipt = receipt._replace(series=last.series)
        on_file = receipt
        if stored.receipt is not None and (last is None or not last.has_source_of(stored.receipt)):
            # Only the source that has brought a file may replace it.
            on_file = stored.receipt._replace(is_shared=True)
        if on_file != stored.receipt:
            self._store.set_attributes(target, attributes_of(on_file))
        return receipt

    def _copy(self, file: File, journals: dict[str, Past]) -> Receipt:
        store, past = self._store, file.past
        with store.staged(self._blocks(file.path, file.entry), partial(self._count, "bytes")) as staged:
            # The fork comes first, because a later run does not check a file that has arrived.
            receipt, attributes = self._with_fork(file, staged.sha256)
            mtime = int(storable_time(file.entry.mtime)[0])
            receipt = receipt._replace(mtime=mtime, streams=hashes_of(attributes))
            store.set_creation(staged.path, self._source.created(file.path) or file.entry.mtime)
            store.seal(staged, receipt, file.entry.mtime, attributes)
            present = store.digest_of(past.target)
            if present is not None and past.decide(None, present) != "obsolete":
                raise Conflict(conflict_reason(file))
            if present is not None:
                # A program may have opened the database since the walk.
                journals = {**self._journals_beside(past.target), **journals}
            if not self._are_untouched(journals):
                raise Conflict("the share has a journal of this database with other changes")
            is_identical = present == staged.sha256 and not journals
            # The database leaves first and arrives last, so that no crash pairs it with the wrong journal.
            earlier = [] if present is None or is_identical else [past.target]
            store.move_aside([*earlier, *(one.target for one in journals.values())])
            store.publish(staged, past.target, replaces=is_identical)
        self._count("files", 1)
        return receipt

    def _journals_beside(self, target: bytes) -> dict[str, Past]:
        paths = {form: os.fsencode(form.format(os.fsdecode(target))) for form in JOURNALS}
        return {form: Past(path) for form, path in paths.items() if self._store.size_of(path) > 0}
