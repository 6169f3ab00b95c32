"""Ceph's mgr_util, with the manager's public address as the default address of the dashboard and of Prometheus.

By default both modules listen on every address of the host. Their option server_addr would restrict them, but it is
stored in the monitors, and after a change of address the manager would start with the old value and fail to bind.
The address is therefore read from ceph.conf whenever the manager starts. An explicit server_addr takes precedence.
"""

import importlib.machinery as _machinery
import os as _os
import re as _re
import sys as _sys

_here = _os.path.dirname(_os.path.realpath(__file__))
_elsewhere = [path for path in _sys.path if _os.path.realpath(path) != _here]
_spec = _machinery.PathFinder.find_spec("mgr_util", _elsewhere)
if _spec is None or _spec.loader is None:
    raise ModuleNotFoundError("No module named 'mgr_util'", name="mgr_util")
_spec.loader.exec_module(_sys.modules[__name__])

_conf = _os.environ.get("MICROCEPH_CONF_DIR")
if _conf is not None and _os.path.exists(_os.path.join(_conf, "public-network-only")):
    with open(_os.path.join(_conf, "ceph.conf"), encoding="utf-8") as _file:
        _found = _re.search(r"^public addr = (\S+)$", _file.read(), _re.MULTILINE)

    def get_default_addr() -> str:
        return "127.0.0.1" if _found is None else _found.group(1)
