"""What `ceph orch` and the dashboard ask, in Ceph's words: hosts, disks, daemons and services of the mesh."""

import json
import socket
from fnmatch import fnmatch
from typing import Any, Dict, List, Optional
from urllib.parse import SplitResult, urlsplit

from ceph.deployment.drive_group import DeviceSelection
from ceph.deployment.inventory import Device, Devices
from ceph.deployment.service_spec import IngressSpec, PlacementSpec, RGWSpec, ServiceSpec
from ceph.utils import datetime_now
from orchestrator import (
    DaemonDescription,
    DaemonDescriptionStatus,
    HostSpec,
    InventoryHost,
    OrchestratorError,
    ServiceDescription,
    UpgradeStatusSpec,
    handle_orch_error,
    raise_if_exception,
)

from .changes import Changes, placed_kinds
from .client import Client
from .removal import Removal

# Of these a service needs a name in Ceph's orchestrator.
_with_names = ("rgw", "mds", "ingress")
# Seconds.
_connection = 1
_osd_states = {
    "running": DaemonDescriptionStatus.running,
    # Both serve until their data are elsewhere.
    "removing": DaemonDescriptionStatus.running,
    "out": DaemonDescriptionStatus.running,
    "starting": DaemonDescriptionStatus.starting,
    "stopped": DaemonDescriptionStatus.stopped,
}


class Backend(Changes):
    def __init__(self, module: Any) -> None:
        self._module = module
        self._client = Client(module.get_mgr_id())

    def available(self) -> Any:
        try:
            self._client.ask("GET", "/1.0")
            return True, "", {}
        except OrchestratorError as error:
            return False, str(error), {}

    # Ceph's module prometheus makes the next two calls, the second one at every scrape. A manager writes a crash dump
    # for each call that is not implemented.

    @handle_orch_error
    def get_security_config(self) -> Dict[str, bool]:
        return {"security_enabled": False, "mgmt_gw_enabled": False}

    @handle_orch_error
    def node_proxy_fullreport(self, hostname: Optional[str] = None) -> Dict[str, Any]:
        return {}

    @handle_orch_error
    def get_hosts(self) -> List[HostSpec]:
        return self._hosts()

    def _hosts(self) -> List[HostSpec]:
        def spec(member: dict) -> HostSpec:
            away = "" if member["presence"] == "alive" else "offline"
            status = "maintenance" if member.get("maintenance") else away
            zone = [] if member["zone"] is None else [f"zone:{member['zone']}"]
            # By this label Ceph's own orchestrator says where ceph.conf and the key of client.admin are.
            labels = ["_admin", *zone, *self._labels(member["name"])]
            return HostSpec(member["name"], next(iter(member["addresses"]), member["name"]), labels, status)

        return [spec(member) for member in self._client.ask("GET", "/1.0/mesh")["members"]]

    @handle_orch_error
    def get_inventory(self, host_filter: Any = None, refresh: bool = False) -> List[InventoryHost]:
        wanted = None if host_filter is None else host_filter.hosts
        return [host for host in self._inventory() if wanted is None or host.name in wanted]

    def _inventory(self) -> List[InventoryHost]:
        rows = self._client.ask("GET", "/1.0/disks/inventory")
        return [InventoryHost(row["location"], Devices([_device(disk) for disk in row["disks"]])) for row in rows]

    @handle_orch_error
    def list_daemons(
        self,
        service_name: Optional[str] = None,
        daemon_type: Optional[str] = None,
        daemon_id: Optional[str] = None,
        host: Optional[str] = None,
        refresh: bool = False,
    ) -> List[DaemonDescription]:
        return [
            daemon
            for daemon in self._daemons()
            if service_name in (None, daemon.service_name())
            and daemon_type in (None, daemon.daemon_type)
            and host in (None, daemon.hostname)
            and (daemon_id is None or fnmatch(str(daemon.daemon_id), daemon_id))
        ]

    def _daemons(self) -> List[DaemonDescription]:
        status = self._client.ask("GET", "/1.0/status")
        known = self._known()
        members = {member["name"]: member for member in status["members"]}
        placed = {row["service"] for row in status["services"]}
        listening = {kind: self._listening(kind) for kind in placed & {"nfs", "ingress"}}
        found = []
        for row in status["services"]:
            kind, host = row["service"], row["location"]
            if kind == "osd":
                continue
            handle = members[host]["handle"]
            if members[host]["presence"] != "alive":
                state, why = DaemonDescriptionStatus.unknown, "its host does not answer"
            elif kind in known and handle not in known[kind]:
                state, why = DaemonDescriptionStatus.error, "not registered with Ceph"
            elif kind in listening and host not in listening[kind]:
                state, why = DaemonDescriptionStatus.error, "not accepting connections"
            elif kind == "ingress" and listening[kind][host] is None:
                state, why = DaemonDescriptionStatus.unknown, "nothing to forward"
            else:
                state, why = DaemonDescriptionStatus.running, "running"
            service = self._name(kind) if kind in _with_names else kind
            if kind == "nfs":
                service = f"nfs.{row['group_id']}"
            daemon = self._daemon(kind, handle, host, service, state, why)
            url = listening.get(kind, {}).get(host)
            if url is not None:
                daemon.ip, daemon.ports = url.hostname, [url.port]
            found.append(daemon)
        for disk in status["disks"]:
            said = disk.get("state", "running")
            state = _osd_states.get(said, DaemonDescriptionStatus.error)
            why = disk.get("reason") or said
            if members.get(disk["location"], {}).get("presence") != "alive":
                state, why = DaemonDescriptionStatus.unknown, "its host does not answer"
            found.append(self._daemon("osd", str(disk["osd"]), disk["location"], "osd", state, why))
        return found

    def _listening(self, kind: str) -> Dict[str, Optional[SplitResult]]:
        """The URL of each member whose gateway accepts connections. An idle ingress has no port, and gets None."""
        nodes = self._client.ask("GET", f"/1.0/services/{kind}")["nodes"]
        urls = {node["node"]: urlsplit(node["url"]) for node in nodes if node["url"]}
        listening: Dict[str, Optional[SplitResult]] = {host: url for host, url in urls.items() if _connects(url)}
        if kind == "ingress":
            listening.update({node["node"]: None for node in nodes if node["state"] == "placed" and not node["url"]})
        return listening

    def _daemon(self, kind: str, name: str, host: str, service: str, state: Any, why: str) -> DaemonDescription:
        entity = kind if kind in ("mon", "mgr", "mds", "osd") else None
        metadata = (self._module.get_metadata(entity, name) if entity else None) or {}
        return DaemonDescription(
            # An ingress is HAProxy with an address that keepalived moves.
            daemon_type="haproxy" if kind == "ingress" else kind,
            daemon_id=name,
            hostname=host,
            service_name=service,
            status=state,
            status_desc=why,
            version=metadata.get("ceph_version_short"),
            is_active=kind == "mgr" and name == self._module.get_mgr_id(),
            last_refresh=datetime_now(),
        )

    def _known(self) -> Dict[str, Any]:
        """The daemons that Ceph's own maps have, by kind. Of others Ceph knows nothing."""
        fs = self._module.get("fs_map")
        serving = [one["name"] for system in fs["filesystems"] for one in system["mdsmap"]["info"].values()]
        manager = self._module.get("mgr_map")
        services = self._module.get("service_map")["services"]
        monitors = self._module.get("mon_status")
        quorum = json.loads(monitors["json"])
        return {
            "mon": [one["name"] for one in quorum["monmap"]["mons"] if one["rank"] in quorum["quorum"]],
            "mgr": [manager["active_name"], *(one["name"] for one in manager["standbys"])],
            "mds": [*serving, *(one["name"] for one in fs["standbys"])],
            **{kind: _told(services, kind) for kind in ("rgw", "rbd-mirror", "cephfs-mirror")},
        }

    @handle_orch_error
    def describe_service(
        self, service_type: Optional[str] = None, service_name: Optional[str] = None, refresh: bool = False
    ) -> List[ServiceDescription]:
        # So Ceph's module nfs asks where it may put exports; before Ceph 18 it puts them where no gateway reads.
        if service_type == "nfs" and service_name is None and self._module.release_name in ("pacific", "quincy"):
            return []
        daemons = self._daemons()
        found = []
        for name in sorted({daemon.service_name() for daemon in daemons}):
            kind = name.split(".")[0]
            if service_type not in (None, kind) or service_name not in (None, name):
                continue
            mine = [daemon for daemon in daemons if daemon.service_name() == name]
            told = self._client.ask("GET", f"/1.0/services/{kind}") if kind in placed_kinds else None
            if kind == "nfs" and told and told["wanted"]:
                # The API lists the hosts of all NFS clusters together.
                others = {one.hostname for one in daemons if one.daemon_type == kind and one.service_name() != name}
                hosts = [host for host in told["wanted"]["targets"] if host not in others]
                told = {"wanted": {**told["wanted"], "targets": hosts}}
            running = sum(daemon.status == DaemonDescriptionStatus.running for daemon in mine)
            found.append(self._service(kind, name, told, len(mine), running))
        return found

    @handle_orch_error
    def remove_osds_status(self) -> List[Removal]:
        held = {row["osd"]: row["num_pgs"] for row in self._module.get("osd_stats")["osd_stats"]}
        # The disk of a removed OSD is always erased; the API does not tell how the removal was asked for.
        same = {"drain_status": "draining", "zap": True, "replace": None, "force": None, "drain_started_at": None}
        return [
            Removal(same, osd_id=disk["osd"], hostname=disk["location"], pg_count=held.get(disk["osd"], 0))
            for disk in self._client.ask("GET", "/1.0/disks")
            if disk.get("state") == "removing"
        ]

    @handle_orch_error
    def upgrade_status(self) -> UpgradeStatusSpec:
        steps = self._client.ask("GET", "/1.0/cluster/upgrade")["steps"]
        status = UpgradeStatusSpec()
        status.message = (
            f"{len(steps)} daemons are outdated. To restart them, run: microceph cluster upgrade run" if steps else ""
        )
        return status

    @handle_orch_error
    def upgrade_start(self, *_: Any, **__: Any) -> str:
        raise OrchestratorError("install the new packages on every member, then run: microceph cluster upgrade run")

    def _is_listed(self, spec: Any) -> bool:
        if getattr(spec, "service_type", None) not in placed_kinds:
            return False
        listed = raise_if_exception(self.describe_service(service_name=spec.service_name()))
        # A service that is being removed is listed without a placement.
        return any(not one.spec.placement.is_empty() and one.spec.to_json() == spec.to_json() for one in listed)

    def _service(self, kind: str, name: str, told: Optional[dict], size: int, running: int) -> ServiceDescription:
        wanted = (told or {}).get("wanted")
        own: Dict[str, Any] = {"service_id": name.split(".", 1)[1]} if "." in name else {}
        if kind == "osd":
            # Ceph reads no exported spec without these, not even an unmanaged one.
            own.update(placement=PlacementSpec(host_pattern="*"), data_devices=DeviceSelection(all=True))
        if wanted is None:
            # Where these run follows from the members, disks and file systems that there are.
            spec = ServiceSpec(service_type=kind, unmanaged=kind == "osd", **own)
            return ServiceDescription(spec, size=size, running=running)
        hosts = wanted["targets"]
        own["placement"] = PlacementSpec(hosts=hosts, count=wanted["count"] if wanted["count"] > len(hosts) else None)
        port = wanted["tls_port"] or wanted["port"]
        if kind == "rgw":
            spec = RGWSpec(rgw_frontend_port=port, ssl=wanted["tls_port"] is not None, **own)
        elif kind == "ingress":
            vip, gateways = wanted["vip"], self._name("rgw")
            # Ceph requires a monitor port; applying ignores it.
            spec = IngressSpec(backend_service=gateways, frontend_port=port, monitor_port=port, virtual_ip=vip, **own)
        else:
            spec = ServiceSpec(service_type=kind, **own)
        return ServiceDescription(
            spec,
            size=max(len(hosts), wanted["count"]),
            running=running,
            virtual_ip=wanted["vip"],
            ports=[] if port is None else [port],
        )


def _connects(url: SplitResult) -> bool:
    port = url.port or {"http": 80, "https": 443}.get(url.scheme, 2049)
    try:
        socket.create_connection((url.hostname or "", port), _connection).close()
        return True
    except OSError:
        return False


def _told(services: dict, kind: str) -> List[str]:
    """The ids that daemons of a kind gave themselves."""
    daemons = services.get(kind, {}).get("daemons", {})
    return [one["metadata"].get("id", key) for key, one in daemons.items() if isinstance(one, dict)]


def _device(disk: dict) -> Device:
    sizes = ("B", "KB", "MB", "GB", "TB", "PB")
    size, step = float(disk["sizeBytes"]), 0
    while size >= 1000 and step < len(sizes) - 1:
        size, step = size / 1000, step + 1
    facts = {
        "size": disk["sizeBytes"],
        "human_readable_size": f"{size:.2f} {sizes[step]}",
        "rotational": "1" if disk["rotational"] else "0",
        "model": disk["model"],
        "vendor": disk["vendor"],
        "path": disk["device"],
    }
    name = (disk["byId"] or "").rsplit("/", 1)[-1]
    return Device(
        disk["device"],
        sys_api=facts,
        available=disk["available"],
        rejected_reasons=disk["reasons"],
        lvs=[],
        device_id=name,
    )
