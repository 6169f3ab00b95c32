"""Reads the names that are recorded in subvolumes (see kept-files.ts)."""

from __future__ import annotations

import configparser
from typing import Any

import cephfs

from ..ceph import admin


def recorded_name(client: Any, path: str, key: str) -> str | None:
    try:
        file = client.open(path.encode(), "r")
    except (cephfs.ObjectNotFound, cephfs.NotDirectory):
        return None
    try:
        text = client.read(file, 0, client.fstat(file).st_size + 1)
    finally:
        client.close(file)
    metadata = configparser.ConfigParser(interpolation=None, strict=False)
    try:
        metadata.read_string(text.decode())
        return bytes.fromhex(metadata.get("USER_METADATA", key)).decode()
    except (configparser.Error, ValueError):
        # A damaged subvolume must not prevent the creation of other shares.
        return None


@admin.with_mount()
def read_names(client: Any, request: dict[str, Any]) -> list[str | None]:
    return [recorded_name(client, f"{request['shares']}/{one}/.meta", request["key"]) for one in request["ids"]]
