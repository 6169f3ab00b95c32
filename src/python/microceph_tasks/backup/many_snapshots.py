"""Lists many snapshots with one `restic find`, because each start of restic derives the key and loads the index.

restic prints one line of JSON, in which the ID of a snapshot follows its nodes. If restic cannot load a directory, it
inserts a complaint into that line, possibly after the snapshot's ID, and still succeeds.
"""

from __future__ import annotations

import io
import json
import re
import subprocess
from collections.abc import Iterator
from typing import NamedTuple

from .stored import Node
from .streams import BLOCK_BYTES, finish, start

TOKEN = re.compile(
    r'[][},\s]+|\{"matches":|"hits":\d+|Unable to load tree \w+'
    r'|"snapshot":"(?P<ended>\w{64})"|\.\.\. which belongs to snapshot (?P<damaged>\w{64})'
)


class End(NamedTuple):
    """Follows the nodes of a snapshot."""

    snapshot: str


class Damage(NamedTuple):
    """Some nodes of the snapshot are missing."""

    snapshot: str


def listing(restic: list[str], snapshots: list[str]) -> Iterator[Node | End | Damage]:
    """A snapshot without an `End` was not listed. Raises ValueError if restic prints anything unexpected."""
    process = start([*restic, "find", *(f"--snapshot={one}" for one in snapshots), "*"], stdout=subprocess.PIPE)
    assert process.stdout is not None
    output, decoder = io.TextIOWrapper(process.stdout, "utf-8"), json.JSONDecoder()
    text, position, has_more = "", 0, True
    try:
        while has_more or position < len(text):
            # This keeps a whole node ahead of the position.
            if has_more and len(text) - position < BLOCK_BYTES // 4:
                block = output.read(BLOCK_BYTES)
                text, position, has_more = text[position:] + block, 0, block != ""
            elif token := TOKEN.match(text, position):
                position = token.end()
                if token.lastgroup is not None:
                    yield End(token["ended"]) if token["ended"] else Damage(token["damaged"])
            else:
                node, position = decoder.raw_decode(text, position)
                if not isinstance(node, dict) or "path" not in node:
                    raise ValueError("restic has printed an unknown kind of node")
                yield node
        finish(process)
    finally:
        process.kill()
