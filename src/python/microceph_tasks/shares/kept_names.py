"""Reads the names that are recorded in subvolumes, and the sites that mirror them (see kept-files.ts)."""

from __future__ import annotations

import configparser
from typing import Any

import cephfs

from ..ceph import admin
from .received_copy import sending_site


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
def read_names(client: Any, request: dict[str, Any]) -> list[dict[str, str | None]]:
    paths = (f"{request['shares']}/{one}" for one in request["ids"])
    key = request["key"]
    return [dict(name=recorded_name(client, f"{one}/.meta", key), site=sending_site(client, one)) for one in paths]
