"""Loads Ceph's own mgr_module, and gives its base class a default for NOTIFY_TYPES.

For a module without that attribute, the manager leaves an AttributeError pending (PyModule::load_notify_types). The
error makes the next call fail, which looks for the module's standby class. The manager then writes a crash dump for
nearly every module at every start, and runs Prometheus's exporter without its standby mode.
"""

import importlib.machinery
import importlib.util
import os
import sys

_here = os.path.dirname(os.path.realpath(__file__))
_others = [path for path in sys.path if os.path.realpath(path) != _here]
_spec = importlib.machinery.PathFinder.find_spec(__name__, _others)
if _spec is None or _spec.loader is None:
    raise ModuleNotFoundError(f"No module named {__name__!r}", name=__name__)
# Replace this module with Ceph's module in sys.modules. After this file has run, Python's `import` returns whatever
# sys.modules contains, so the importer gets Ceph's module.
_cephs = sys.modules[__name__] = importlib.util.module_from_spec(_spec)
_spec.loader.exec_module(_cephs)

if not hasattr(_cephs.MgrModule, "NOTIFY_TYPES"):
    _cephs.MgrModule.NOTIFY_TYPES = []
