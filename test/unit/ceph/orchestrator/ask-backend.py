"""Evaluates one call of our backend on Ceph's own classes: ask-backend.py CALL JOBS.

JOBS are the states that a job goes through, of which the last one stays. Prints the answer and the changes requested.
"""

import json
import sys
from types import ModuleType, SimpleNamespace

# Only a running manager has this one.
sys.modules["ceph_module"] = ModuleType("ceph_module")
for base in ("PyOSDMap", "PyOSDMapIncremental", "PyCRUSH", "MgrStandbyModule", "MgrModule"):
    setattr(sys.modules["ceph_module"], f"Base{base}", type(base, (), {}))

from ceph.deployment.service_spec import PlacementSpec, ServiceSpec  # noqa: E402
from microceph.backend import Backend  # noqa: E402
from microceph.client import Client  # noqa: E402
from object_format import ErrorResponse  # noqa: E402
from orchestrator import OrchestratorError, OrchResult, raise_if_exception  # noqa: E402
from orchestrator.module import preview_table_osd  # noqa: E402, F401

jobs = [{"id": "j", "kind": "", "state": "success", "result": None, **job} for job in json.loads(sys.argv[2])]
members = [{"name": "n1", "handle": "n1", "presence": "alive", "zone": None, "addresses": []}]
disk = {"device": "/dev/vdb", "sizeBytes": 2**33, "available": True, "reasons": []}
disk.update(rotational=True, model="", vendor="", byId=None)
mirror = {"service": "cephfs-mirror", "location": "n1"}
answers = {
    "/1.0/nfs/exports": [],
    "/1.0/services/nfs": {"wanted": {}},
    "/1.0/mesh": {"members": members},
    "/1.0/status": {"members": members, "services": [mirror], "disks": []},
    "/1.0/disks/inventory": [{"location": "n1", "disks": [disk]}],
}
maps = {
    "osd_map": {"osds": [{"osd": 1, "up": 1}, {"osd": 2, "up": 0}]},
    "osd_map_tree": {"nodes": []},
    "fs_map": {"filesystems": [], "standbys": []},
    "mgr_map": {"active_name": "n1", "standbys": []},
    "service_map": {"services": {"cephfs-mirror": {"daemons": {"4711": {"metadata": {"id": "n1"}}}}}},
    "mon_status": {"json": '{"monmap": {"mons": []}}'},
}
changes = []
bodies = []


def ask(method, path, body=None, *_):
    if method != "GET":
        changes.append(f"{method} {path}")
        bodies.append(body)
        return {"id": "j"}
    if path.startswith("/1.0/jobs/"):
        return jobs.pop(0) if len(jobs) > 1 else jobs[0]
    return answers[path]


def all_disks(**more):
    place = {"service_type": "osd", "service_id": "all", "placement": {"host_pattern": "*"}}
    return ServiceSpec.from_json({**place, "spec": {"data_devices": {"all": True}, **more}})


def exported(edit=lambda text: text):
    """`ceph orch ls --export` of a cluster with TLS and two NFS clusters, as `ceph orch apply -i` reads it."""
    import yaml
    from orchestrator.module import Format, to_format

    members.append({**members[0], "name": "n2", "handle": "n2"})
    status = answers["/1.0/status"]
    status["disks"] = [{"osd": 1, "location": "n1"}]
    status["services"] += [{"service": kind, "location": "n1"} for kind in ("mon", "mgr", "mds", "rgw", "ingress")]
    status["services"] += [{"service": "nfs", "location": host, "group_id": host} for host in ("n1", "n2")]
    for kind, more in {
        "rgw": {"tls_port": 443, "count": 2},
        "ingress": {"port": 80, "tls_port": 443, "vip": "192.0.2.10/24", "targets": [], "count": 2},
        "nfs": {"port": 2049, "targets": ["n1", "n2"]},
        "cephfs-mirror": {"count": 2},
    }.items():
        wanted = {"targets": ["n1"], "count": 0, "port": None, "tls_port": None, "vip": None, **more}
        answers[f"/1.0/services/{kind}"] = {"wanted": wanted, "nodes": []}
    orch._module.get_metadata = lambda *_: None
    specs = [one.spec for one in raise_if_exception(orch.describe_service())]
    text = edit(to_format(specs, Format.yaml, many=True, cls=ServiceSpec))
    return [ServiceSpec.from_json(one) for one in yaml.safe_load_all(text)]


def placed(kind, **placement):
    """What microcephd is asked for when the export of a service comes back with this placement."""
    spec = next(one for one in exported() if one.service_type == kind)
    spec.placement = PlacementSpec(**placement)
    raise_if_exception(orch.apply([spec]))
    return f"{bodies[0].get('count')} with {' '.join(bodies[0]['targets'])}"


def pools_made(*seen, allowed=True):
    """At which of these OSD maps, each (pools, whether OSDs are enough), our module makes the pool .mgr."""
    from microceph.module import Module

    made = []
    module = SimpleNamespace(_awaits_pool=True, get_ceph_option=lambda _: allowed)
    for epoch, (pools, enough) in enumerate(seen):
        module.get, module.have_enough_osds = lambda _: {"pools": pools}, lambda: enough
        module.create_mgr_pool = lambda: made.append(epoch)
        Module.notify(module, "osd_map", "")
    return json.dumps(made)


def nfs(gateways=None):
    """`ceph nfs` without OSDs. Each look at the daemons takes one list of `gateways`; None: microcephd is down."""
    from microceph.nfs import Clusters, Exports

    def listed(**_):
        changes.append("look")
        return OrchResult([SimpleNamespace(hostname=host, status=1) for host in gateways.pop(0)])

    services = OrchResult([], OrchestratorError("no answer") if gateways is None else None)
    module = SimpleNamespace(get_mgr_id=lambda: "n1", get=lambda _: {"osds": []}, list_daemons=listed)
    module.describe_service, module.remove_service = lambda **_: services, orch.remove_service
    module.export_mgr, module.clusters = Exports(module), Clusters(module)
    return module


orch = Backend(SimpleNamespace(get_mgr_id=lambda: "n1", get=maps.get, get_store={}.get, set_store=lambda *_: None))
Client.ask = staticmethod(ask)
try:
    answer = eval(sys.argv[1])
    print(json.dumps({"said": answer if isinstance(answer, str) else raise_if_exception(answer), "changes": changes}))
except ErrorResponse if sys.argv[1].startswith("nfs") else OrchestratorError as error:
    print(json.dumps({"refused": str(error), "changes": changes}))
