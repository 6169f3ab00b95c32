"""Ceph's module nfs, with the gateways and exports of microcephd behind its commands.

Ceph's module keeps exports in objects that our gateways do not read. A manager finds this package instead: it loads
Ceph's from the folder that module.py links to, and swaps the two parts that keep state while microceph is the
orchestrator.
"""

import os
from types import SimpleNamespace

__path__ = [os.path.dirname(os.path.realpath(os.path.join(os.path.dirname(__file__), "module.py")))]

from . import export  # noqa: E402
from .module import Module  # noqa: E402


def _swapped(name: str) -> property:
    def get(module):
        if module.remote("orchestrator", "_select_orchestrator") != "microceph":
            return module.__dict__[name]
        from microceph import nfs

        return getattr(nfs, name)(module)

    return property(get, lambda module, cephs: module.__dict__.update({name: cephs}))


def _lent_exports(module) -> SimpleNamespace:
    """For the dashboard of Ceph 18, which has an interpreter of its own: sockets of this one fail there (Python 3.13)."""

    def sent_back(name: str):
        return lambda *args, **named: module.remote("nfs", "call_exports", name, args, named)

    return SimpleNamespace(**{name: sent_back(name) for name in dir(export.ExportMgr) if not name.startswith("_")})


# Before Ceph 18 those parts answer in another form.
if hasattr(export, "AppliedExportResults"):
    Module.export_mgr = _swapped("Exports")
    Module.nfs = _swapped("Clusters")
    Module.call_exports = lambda module, name, args, named: getattr(module.export_mgr, name)(*args, **named)
    Module.fetch_nfs_export_obj = _lent_exports
