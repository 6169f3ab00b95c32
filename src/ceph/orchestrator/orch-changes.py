"""What `ceph orch` and the dashboard change: each is a request that the command microceph makes, too.

microcephd keeps one service of a kind, and decides by itself where monitors, managers and metadata servers run. What
cannot be said to it is refused with the command that helps, rather than half done.
"""

import json
import re
import threading
from inspect import signature
from typing import Any, Callable, Dict, List, Tuple
from urllib.parse import quote

from ceph.deployment.drive_group import DriveGroupSpec
from ceph.deployment.drive_selection import DriveSelection
from ceph.deployment.service_spec import IngressSpec, PlacementSpec, RGWSpec, ServiceSpec
from orchestrator import HostSpec, Orchestrator, OrchestratorError, handle_orch_error, raise_if_exception

from .client import Client

placed_kinds = ("rgw", "ingress", "nfs", "rbd-mirror", "cephfs-mirror")
_named = ("rgw", "ingress")
_reply_seconds = 2
_unknown_to_osds = ("osds_per_device", "crush_device_class", "block_db_size", "block_wal_size")


class Changes(Orchestrator):
    _module: Any
    _client: Client

    def _hosts(self) -> List[HostSpec]:
        raise NotImplementedError

    def _inventory(self) -> list:
        raise NotImplementedError

    def _daemons(self) -> list:
        raise NotImplementedError

    def _is_listed(self, spec: Any) -> bool:
        raise NotImplementedError

    def _name(self, kind: str) -> str:
        """Name of the one service of a kind, as whoever applied it called it."""
        return f"{kind}.{(self._module.get_store('name/' + kind) if kind in _named else None) or 'microceph'}"

    @handle_orch_error
    def apply(self, specs: Any, *_: Any, **__: Any) -> List[str]:
        # A dry run comes here, too, before Ceph asks for the plan.
        flags = ("preview_only", "unmanaged")
        meant = [spec for spec in specs if not any(getattr(spec, flag, False) for flag in flags)]
        # An export lacks certificates and second ports, so one that comes back unedited must change nothing.
        same = [spec for spec in meant if self._is_listed(spec)]
        changed = [spec for spec in meant if spec not in same]
        # A placement that is refused is so before the first service changes.
        for spec in changed:
            if getattr(spec, "service_type", None) in placed_kinds:
                self._where(spec)
        # Ceph's own table of kinds lacks this one.
        mirrors = [spec for spec in changed if getattr(spec, "service_type", None) == "cephfs-mirror"]
        said = raise_if_exception(super().apply([spec for spec in changed if spec not in mirrors]))
        said += [self._apply(spec, self._where(spec)) for spec in mirrors]
        said += [f"{spec.service_name()} is unchanged" for spec in same]
        said += [f"{spec.service_name()} is unmanaged, so it was not changed" for spec in specs if spec not in meant]
        return [line for one in said for line in (one if isinstance(one, list) else [one])]

    @handle_orch_error
    def plan(self, specs: Any) -> list:
        """The disks that `--dry-run` shows."""
        if any(getattr(spec, "service_type", None) != "osd" for spec in specs):
            raise OrchestratorError("--dry-run is supported only for OSDs; nothing was changed")
        rows = []
        for spec in specs:
            for host, data, fast in [] if spec.unmanaged else self._chosen(spec):
                beside = {"block_db": fast.get("dbdev", "-"), "block_wal": fast.get("waldev", "-")}
                made = {"osdspec": spec.service_id, "data": [{"data": path, **beside} for path in data]}
                rows.append({"service_type": "osd", "data": {host: [made]}})
        return rows

    # Hosts

    @handle_orch_error
    def add_host(self, host_spec: HostSpec) -> str:
        if any(host.hostname == host_spec.hostname for host in self._hosts()):
            return f"{host_spec.hostname} is already a member"
        self._client.ask("POST", "/1.0/mesh/approve", {"nodes": [host_spec.hostname]})
        return f"{host_spec.hostname} is approved and will join automatically"

    @handle_orch_error
    def remove_host(self, host: str, force: bool = False, offline: bool = False, *_: Any, **__: Any) -> str:
        body = {"node": host, "dead": offline}
        if force and not any(disk["location"] == host for disk in self._client.ask("GET", "/1.0/disks")):
            # A member without disks moves no replicas, so this only accepts that the cluster survives fewer failures.
            body["confirm_crush_downgrade"] = True
        plan = self._client.ask("POST", "/1.0/cluster/members/remove/plan", body)
        lost = [step for step in plan["steps"] if step.startswith("the last ")]
        if lost and not force:
            effects = " ".join([f"{'; '.join(lost)}.", *plan.get("dependents", [])])
            raise OrchestratorError(f"{effects} To remove the host anyway, add --force")
        return f"Removal of {host}: {self._client.begin('POST', '/1.0/cluster/members/remove', body)}"

    @handle_orch_error
    def enter_host_maintenance(self, hostname: str, force: bool = False, *_: Any, **__: Any) -> str:
        return f"Maintenance of {hostname}: {self._maintenance(hostname, status='maintenance', force=force)}"

    @handle_orch_error
    def exit_host_maintenance(self, hostname: str, *_: Any, **__: Any) -> str:
        return f"End of maintenance of {hostname}: {self._maintenance(hostname, status='non-maintenance')}"

    @handle_orch_error
    def host_ok_to_stop(self, hostname: str) -> str:
        self._maintenance(hostname, status="maintenance", check_only=True)
        return f"It is safe to stop {hostname}"

    def _maintenance(self, host: str, **body: Any) -> str:
        # Whoever is told that it succeeded switches the host off.
        return self._client.begin("PUT", f"/1.0/ops/maintenance/{quote(host, safe='')}", body, to_end=True)

    # The dashboard offers none of the above to whoever lacks these.

    @handle_orch_error
    def drain_host(self, hostname: str, *_: Any, **__: Any) -> str:
        raise OrchestratorError(f"a host is drained as part of its removal. Run: ceph orch host rm {hostname}")

    @handle_orch_error
    def add_host_label(self, host: str, label: str) -> str:
        self._keep_labels(host, label, {*self._labels(host), label})
        return f"Added label {label} to host {host}"

    @handle_orch_error
    def remove_host_label(self, host: str, label: str, force: bool = False) -> str:
        self._keep_labels(host, label, set(self._labels(host)) - {label})
        return f"Removed label {label} from host {host}"

    def _labels(self, host: str) -> List[str]:
        """Those that people gave it. A placement reads them once, when it is applied."""
        return json.loads(self._module.get_store(f"labels/{host}") or "[]")

    def _keep_labels(self, host: str, changed: str, labels: set) -> None:
        if all(one.hostname != host for one in self._hosts()):
            raise OrchestratorError(f"there is no host {host}. To list the hosts, run: ceph orch host ls")
        if changed.startswith(("_", "zone:")):
            raise OrchestratorError(
                "labels that begin with _ or zone: are set automatically. For zones, see: microceph cluster zone --help"
            )
        self._module.set_store(f"labels/{host}", json.dumps(sorted(labels)))

    # OSDs

    @handle_orch_error
    def create_osds(self, drive_group: DriveGroupSpec, *_: Any, **__: Any) -> str:
        return "\n".join(self._add_osds(drive_group))

    @handle_orch_error
    def apply_drivegroups(self, specs: List[DriveGroupSpec]) -> List[str]:
        return [line for spec in specs for line in self._add_osds(spec)]

    def _chosen(self, spec: DriveGroupSpec) -> List[Tuple[str, List[str], Dict[str, str]]]:
        """Each host with its data disks and its devices for DB and WAL, of the disks that are there now."""
        unknown = [key for key in _unknown_to_osds if getattr(spec, key, None) not in (None, "", 1)]
        if unknown:
            raise OrchestratorError(f"OSD specs do not support {', '.join(unknown)}. See: microceph disk add --help")
        found = []
        disks = {host.name: host.devices.devices for host in self._inventory()}
        osds = [daemon.hostname for daemon in self._daemons() if daemon.daemon_type == "osd"]
        for host in spec.placement.filter_matching_hostspecs(self._hosts()):
            # With those that are there a limit is reached, so that the same words twice make no more.
            chosen = DriveSelection(spec, disks.get(host, []), osds.count(host))
            named = spec.data_devices.paths if spec.data_devices else []
            data = [device.path for device in named or chosen.data_devices()]
            fast = {"dbdev": chosen.db_devices(), "waldev": chosen.wal_devices()}
            if any(fast.values()) and len(data) > 1:
                raise OrchestratorError(
                    "to give several OSDs DB or WAL devices, run: microceph disk add --osd-match … --db-match …"
                )
            found.append((host, data, {key: devices[0].path for key, devices in fast.items() if devices}))
        return found

    def _add_osds(self, spec: DriveGroupSpec) -> List[str]:
        said = []
        for host, data, fast in self._chosen(spec):
            if not data:
                said.append(f"{host}: no available disk matches. To list the disks, run: ceph orch device ls")
            for osd in [] if fast else self._vacant(host)[: len(data)]:
                body = {"path": data.pop(0), "encrypt": bool(spec.encrypted)}
                begun = self._client.begin("POST", f"/1.0/disks/{osd}/replace", body, host)
                said.append(f"{host}: osd.{osd} on {body['path']}: {begun}")
            if not data:
                continue
            body = {"path": data, "encrypt": bool(spec.encrypted), **fast}
            said.append(f"{host}: OSDs on {', '.join(data)}: {self._client.begin('POST', '/1.0/disks', body, host)}")
        return said or ["No member matches the placement"]

    def _vacant(self, host: str) -> List[int]:
        """OSDs of a host that wait for another disk."""
        members = self._client.ask("GET", "/1.0/mesh")["members"]
        handle = next(member["handle"] for member in members if member["name"] == host)
        nodes = self._module.get("osd_map_tree")["nodes"]
        below = [osd for node in nodes if (node["type"], node["name"]) == ("host", handle) for osd in node["children"]]
        return sorted(node["id"] for node in nodes if node["id"] in below and node.get("status") == "destroyed")

    @handle_orch_error
    def zap_device(self, host: str, path: str) -> str:
        # Ceph's command has asked for --force.
        self._client.ask("POST", "/1.0/disks/wipe", {"path": path, "confirmed": True}, host)
        return f"Removed the signatures of {path} on {host}. Its data was not overwritten, and is still readable."

    @handle_orch_error
    def remove_osds(self, *args: Any, **kwargs: Any) -> str:
        # The order of the flags differs between releases of Ceph.
        asked = signature(Orchestrator.remove_osds).bind(self, *args, **kwargs).arguments
        if asked.get("no_destroy"):
            raise OrchestratorError(
                "removing an OSD always erases its disk. To keep the data, stop the OSD with: ceph orch daemon stop"
            )
        osds = _numbers(asked["osd_ids"])
        # cephadm leaves such a disk as it is, and it may hold the last copy. microcephd itself refuses to replace a
        # running OSD that holds data.
        running = {one["osd"] for one in self._module.get("osd_map")["osds"] if one["up"]}
        if asked.get("force") and not asked.get("zap") and not (asked.get("replace") and running.issuperset(osds)):
            raise OrchestratorError("--force erases the disk before its data has moved: add --zap to confirm that")
        method, verb = ("POST", "/vacate") if asked.get("replace") else ("DELETE", "")
        body = {"bypass_safety_checks": bool(asked.get("force"))}
        # Only the OSD's own host knows the DB and WAL devices that the replacement inherits.
        disks = self._client.ask("GET", "/1.0/disks") if asked.get("replace") else []
        online = {host.hostname for host in self._hosts() if (host.status or "").lower() != "offline"}
        hosts = {disk["osd"]: disk["location"] for disk in disks if disk["location"] in online}
        return "\n".join(
            f"Removal of osd.{osd}, whose disk is then erased in the background: "
            + self._client.begin(method, f"/1.0/disks/{osd}{verb}", body, hosts.get(osd))
            for osd in osds
        )

    @handle_orch_error
    def stop_remove_osds(self, osd_ids: List[str]) -> str:
        for osd in _numbers(osd_ids):
            self._client.ask("POST", f"/1.0/disks/{osd}/remove/cancel", {})
        return f"Stopped the removal of {', '.join(osd_ids)}"

    # Services

    @handle_orch_error
    def apply_rgw(self, spec: RGWSpec) -> str:
        if spec.rgw_realm or spec.rgw_zone:
            raise OrchestratorError("S3 gateways support only the default zone. Omit the realm and the zone")
        body = self._where(spec)
        if spec.ssl:
            pair = spec.rgw_frontend_ssl_certificate or ""
            text = pair if isinstance(pair, str) else "\n".join(pair)
            key = re.search(r"-----BEGIN [A-Z ]*PRIVATE KEY-----.*?-----END [A-Z ]*PRIVATE KEY-----", text, re.S)
            if key is None:
                raise OrchestratorError("for TLS, put both the certificate and its key in rgw_frontend_ssl_certificate")
            certificate = text.replace(key[0], "").strip()
            body.update({"ssl_certificate": f"{certificate}\n", "ssl_private_key": f"{key[0]}\n"})
        if spec.rgw_frontend_port:
            body["ssl_port" if spec.ssl else "port"] = spec.rgw_frontend_port
        return self._apply(spec, body)

    @handle_orch_error
    def apply_ingress(self, spec: IngressSpec) -> str:
        if str(spec.backend_service).startswith("nfs"):
            raise OrchestratorError("to serve NFS at the virtual IP, run: microceph enable ingress --service nfs")
        body = {**self._where(spec), "vip": spec.virtual_ip}
        if spec.frontend_port:
            body["port"] = spec.frontend_port
        return self._apply(spec, body)

    @handle_orch_error
    def apply_rbd_mirror(self, spec: ServiceSpec) -> str:
        return self._apply(spec, self._where(spec))

    @handle_orch_error
    def apply_nfs(self, spec: ServiceSpec) -> str:
        body = {**self._where(spec, usual=1), "cluster_id": spec.service_id}
        # A count is of all gateways, those of other NFS clusters too.
        others = {one.service_name() for one in self._daemons() if one.daemon_type == "nfs"} - {spec.service_name()}
        if others and "targets" in body:
            del body["count"]
        return self._apply(spec, {**body, "bind_port": spec.port} if spec.port else body)

    @handle_orch_error
    def apply_mds(self, spec: ServiceSpec, *_: Any, **__: Any) -> str:
        return self._enable(spec, "metadata servers are placed automatically, and serve all file systems")

    @handle_orch_error
    def apply_mgr(self, spec: ServiceSpec) -> str:
        return self._enable(spec, "up to three managers are placed automatically")

    @handle_orch_error
    def apply_mon(self, spec: ServiceSpec) -> str:
        return self._enable(spec, "the cluster runs 1, 3 or 5 monitors, depending on the number of members")

    def _enable(self, spec: ServiceSpec, otherwise: str) -> str:
        """One on each named host; by number they are placed anyway."""
        hosts = self._where(spec).get("targets")
        if not hosts:
            return otherwise[0].upper() + otherwise[1:]
        path = f"/1.0/services/{spec.service_type}"
        return f"{spec.service_type} on {', '.join(hosts)}: {self._client.begin('PUT', path, {'targets': hosts})}"

    def _apply(self, spec: ServiceSpec, body: dict) -> str:
        kind = spec.service_type
        there = kind in _named and self._client.ask("GET", f"/1.0/services/{kind}")["wanted"]
        if there and spec.service_name() != self._name(kind):
            raise OrchestratorError(
                f"only one {kind} service is supported, and it is {self._name(kind)}. Use that name"
            )
        said = self._client.begin("PUT", f"/1.0/services/{kind}", body)
        if kind in _named:
            self._module.set_store(f"name/{kind}", spec.service_id)
        return f"{spec.service_name()}: {said}"

    def _where(self, spec: ServiceSpec, usual: int = 2) -> dict:
        """Exactly these hosts, or so many anywhere. As in cephadm, a lower count chooses among the hosts."""
        placement, name = spec.placement, spec.service_name()
        count = placement.count
        if (placement.count_per_host or 1) > 1:
            raise OrchestratorError(f"a host can run only one daemon of {name}: leave count-per-host out")
        pattern = getattr(placement.host_pattern, "pattern", placement.host_pattern)
        if placement.hosts:
            targets = [host.hostname for host in placement.hosts]
        elif placement.label or pattern:
            targets = placement.filter_matching_hostspecs(self._hosts())
            if not targets:
                raise OrchestratorError("no member matches the placement. To list the hosts, run: ceph orch host ls")
        else:
            return {"count": count or usual}
        if count and count < len(targets):
            running = {one.hostname for one in self._daemons() if one.service_name() == name}
            targets = sorted(targets, key=lambda host: host not in running)[:count]
        if count and count > len(targets) and placement.hosts and spec.service_type in placed_kinds:
            # So an export says "these, and the rest anywhere". For cephadm it means these alone.
            if any(one.spec.placement.count for one in raise_if_exception(self.describe_service(service_name=name))):
                return {"targets": targets, "count": count}
        return {"targets": targets, "count": len(targets)}

    @handle_orch_error
    def remove_service(self, service_name: str, *_: Any, **__: Any) -> str:
        kind = service_name.split(".")[0]
        if kind == "mds":
            return "The metadata servers were not removed, because all file systems share them"
        if kind not in placed_kinds:
            raise OrchestratorError(f"{service_name} cannot be removed")
        if kind != "nfs" and service_name != (self._name(kind) if kind in _named else kind):
            raise OrchestratorError(f"there is no service {service_name}. To list the services, run: ceph orch ls")
        named = {"cluster_id": service_name.partition(".")[2]} if kind == "nfs" else {}
        return f"{service_name}: {self._client.begin('DELETE', f'/1.0/services/{kind}', {'all': True, **named})}"

    # Daemons

    @handle_orch_error
    def daemon_action(self, action: str, daemon_name: str, *_: Any, **__: Any) -> str:
        kind, _dot, name = daemon_name.partition(".")
        host = next((one.hostname for one in self._daemons() if one.name() == daemon_name), None)
        if host is None:
            raise OrchestratorError(f"there is no daemon {daemon_name}. To list the daemons, run: ceph orch ps")
        known = ("restart", "rotate-key", "start", "stop") if kind == "osd" else ("restart", "rotate-key")
        if action not in known:
            raise OrchestratorError(f"{kind} daemons do not support {action}. Use one of: {', '.join(known)}")
        place = f"/1.0/disks/{name}" if kind == "osd" else f"/1.0/services/{kind}"
        path = f"{place}/{'rekey' if action == 'rotate-key' else action}"
        begin = lambda: self._client.begin("POST", path, {}, host)
        is_self = kind == "mgr" and name == self._module.get_mgr_id()
        return f"{action} of {daemon_name}: {self._after_reply(begin) if is_self else begin()}"

    @handle_orch_error
    def service_action(self, action: str, service_name: str) -> List[str]:
        if all(daemon.service_name() != service_name for daemon in self._daemons()):
            raise OrchestratorError(f"there is no service {service_name}. To list the services, run: ceph orch ls")
        if action != "restart":
            raise OrchestratorError(
                f"a whole service supports only restart, not {action}. To remove it, use ceph orch rm"
            )
        begin = lambda: self._client.begin("POST", "/1.0/cluster/restart", {"service": service_name.split(".")[0]})
        begun = self._after_reply(begin) if service_name == "mgr" else begin()
        return [f"Restart of {service_name}, one daemon at a time: {begun}"]

    def _after_reply(self, begin: Callable[[], str]) -> str:
        """Start a job that stops this manager. `ceph` would send an unanswered command again after every restart."""
        threading.Timer(_reply_seconds, begin).start()
        return "scheduled, see: microceph jobs list"


def _numbers(osds: List[str]) -> List[int]:
    for osd in osds:
        if not re.fullmatch(r"(osd\.)?[0-9]+", str(osd)):
            raise OrchestratorError(f"{osd} is not an OSD ID. To list the IDs, run: ceph osd tree")
    return [int(str(osd).split(".")[-1]) for osd in osds]
