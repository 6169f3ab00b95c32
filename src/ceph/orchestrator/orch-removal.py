"""An OSD that is being removed, as `ceph orch osd rm status` and the dashboard read it."""

from typing import Any


class Removal(dict):
    """Ceph 20's command reads keys; Ceph 18's, and both dashboards, read attributes."""

    def __getattr__(self, name: str) -> Any:
        if name not in self:
            raise AttributeError(name)
        return self[name]

    def drain_status_human(self) -> str:
        return self["drain_status"]

    def get_pg_count(self) -> int:
        return self["pg_count"]

    def to_json(self) -> dict:
        return dict(self)
