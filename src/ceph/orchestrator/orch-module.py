"""The module microceph of Ceph's managers: `ceph orch` and the dashboard ask microcephd by it.

A manager loads every module that it finds, used or not. What this one needs of Ceph's module orchestrator takes a
quarter of a second to load, so that waits until somebody asks.
"""

import threading
from typing import Any

import mgr_module


class Module(mgr_module.MgrModule):
    NOTIFY_TYPES = [mgr_module.NotifyType.osd_map] if hasattr(mgr_module, "NotifyType") else []
    # From Ceph 20 on each module says which commands are its own; this one has none.
    if hasattr(mgr_module, "CLICommandBase"):
        CLICommand = mgr_module.CLICommandBase.make_registry_subtype("MicrocephCLICommand")

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        self._loading = threading.Lock()
        self._backend: Any = None
        # Ceph 16 has no pool .mgr.
        self._awaits_pool = hasattr(mgr_module.MgrModule, "create_mgr_pool")
        super().__init__(*args, **kwargs)

    def notify(self, *_: Any) -> None:
        """Make a new cluster's pool .mgr with the map that allows it; Ceph's devicehealth polls for that every 2 s."""
        if not self._awaits_pool:
            return
        self._awaits_pool = not self.get("osd_map")["pools"]
        if self._awaits_pool and self.get_ceph_option("mgr_pool") and self.have_enough_osds():
            self._awaits_pool = False
            try:
                self.create_mgr_pool()
            except mgr_module.MonCommandFailed as error:
                self.log.info("the pool .mgr is left to devicehealth: %s", error)

    def is_orchestrator_module(self) -> bool:
        return True

    def __getattr__(self, name: str) -> Any:
        if name.startswith("_"):
            raise AttributeError(name)
        with self._loading:
            if self._backend is None:
                from .backend import Backend

                self._backend = Backend(self)
        return getattr(self._backend, name)
