"""What replay.py needs from a client. Every method reports a failure as an OSError."""
from typing import Any, Protocol


class Client(Protocol):
    def open(self, path: str, writable: bool) -> Any:
        """Returns a handle. A writable file is created if it does not exist."""

    def close(self, handle: Any) -> None: ...

    def size(self, handle: Any) -> int: ...

    def read(self, handle: Any, offset: int, length: int) -> bytes: ...

    def write(self, handle: Any, offset: int, data: bytes) -> int: ...

    def truncate(self, handle: Any, size: int) -> None: ...

    def punch(self, handle: Any, offset: int, length: int) -> None:
        """Turns a range into zeros without changing the file's size."""

    def copy(self, source: Any, source_offset: int, target: Any, offset: int, length: int) -> int:
        """Lets the server copy a range, and returns the number of bytes that it reports."""

    def data_ranges(self, handle: Any) -> list[tuple[int, int]]:
        """The offset and length of each range that is not a hole."""

    def mkdir(self, path: str) -> None: ...

    def rmdir(self, path: str) -> None: ...

    def unlink(self, path: str) -> None: ...

    def rename(self, path: str, to: str) -> None:
        """Replaces an existing file."""

    def entries(self, path: str) -> dict[str, int | None]:
        """The names in a directory, each with its size, or with None for a directory."""

    def streams(self, path: str) -> dict[str, int]:
        """The names and sizes of the alternate data streams."""
