"""Ceph's dashboard, without the errors that it shows in a cluster that has neither cephadm nor Prometheus.

A manager loads this package instead of Ceph's dashboard package. This package then loads Ceph's package from the
directory that module.py links to. When the dashboard starts to serve, three endpoints of its API are patched.
"""

import functools
import logging
import os
from typing import Any, Callable

__path__ = [os.path.dirname(os.path.realpath(os.path.join(os.path.dirname(__file__), "module.py")))]
with open(os.path.join(__path__[0], "__init__.py"), encoding="utf-8") as _source:
    exec(compile(_source.read(), _source.name, "exec"))  # pylint: disable=exec-used


def _wrap(owner: type, name: str, wrapper: Callable[..., Any]) -> None:
    """Wraps a method. `functools.wraps` keeps the attributes that hold a dashboard endpoint's route and parameters."""
    original = getattr(owner, name)
    setattr(owner, name, functools.wraps(original)(lambda *args, **named: wrapper(original, *args, **named)))


def _name_the_orchestrator() -> None:
    """Gives the overview page the orchestrator's name. Ceph's option `orchestrator` is empty if the default applies."""
    from dashboard import mgr
    from dashboard.controllers.orchestrator import Orchestrator

    def get_name(original: Any, self: Any) -> Any:
        return original(self) or mgr.remote("orchestrator", "_select_orchestrator")

    _wrap(Orchestrator, "get_name", get_name)


def _tolerate_missing_cephadm() -> None:
    """Gives the overview page empty cephadm options instead of HTTP status 500 if cephadm is not installed."""
    from dashboard.controllers.mgr_modules import MgrModules

    def get(original: Any, self: Any, module_name: str) -> Any:
        is_missing = module_name == "cephadm" and not self._is_module_managed(module_name)
        return {} if is_missing else original(self, module_name)

    _wrap(MgrModules, "get", get)


def _tolerate_missing_prometheus() -> None:
    """Gives the overview page's charts empty results instead of errors if no Prometheus server is configured."""
    from dashboard.controllers.prometheus import PrometheusRESTController
    from dashboard.settings import Settings

    result_types = {"/query": "vector", "/query_range": "matrix"}

    def proxy(original: Any, self: Any, method: str, path: str, *args: Any, **named: Any) -> Any:
        if path in result_types and not Settings.PROMETHEUS_API_HOST:
            return {"resultType": result_types[path], "result": []}
        return original(self, method, path, *args, **named)

    _wrap(PrometheusRESTController, "prometheus_proxy", proxy)


def _serve(original: Any, self: Any) -> Any:
    # Every manager imports the dashboard module. Importing the dashboard's controllers is slow, so they are imported
    # and patched only here, in the manager that actually serves the dashboard.
    for change in (_name_the_orchestrator, _tolerate_missing_cephadm, _tolerate_missing_prometheus):
        try:
            change()
        except (ImportError, AttributeError) as error:
            logging.getLogger(__name__).info("%s does not apply to this release: %s", change.__name__, error)
    return original(self)


# Ceph's __init__.py, which was executed above, has imported the class `Module` into this file's globals.
_wrap(globals()["Module"], "serve", _serve)
