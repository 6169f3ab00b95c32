"""What `ceph nfs` and the dashboard's NFS pages ask and change: the exports and gateways of `microceph nfs`."""

import time
import zlib
from typing import Any, Callable, Dict, List, Optional

from ceph.deployment.service_spec import NFSServiceSpec, PlacementSpec
from nfs.cluster import NFSCluster
from nfs.export import ExportMgr
from nfs.ganesha_conf import Export
from nfs.utils import available_clusters
from object_format import ErrorResponse
from orchestrator import DaemonDescriptionStatus, OrchestratorError, raise_if_exception

from .client import Client

_service = "/1.0/services/nfs"
_exports = "/1.0/nfs/exports"
# Seconds.
_placing = 90
# Ganesha's words, without their underscores.
_squashes = {
    **dict.fromkeys(("none", "norootsquash", "noidsquash"), "none"),
    **dict.fromkeys(("root", "rootsquash"), "root"),
    **dict.fromkeys(("all", "allsquash", "allanonymous"), "all"),
}
_squash_words = {"none": "no_root_squash", "root": "root_squash", "all": "all_squash"}


def _ask(module: Any, method: str, path: str, body: Optional[dict] = None) -> Any:
    return _plainly(Client(module.get_mgr_id()).ask, method, path, body)


def _plainly(call: Callable, *args: Any) -> Any:
    """Ceph's module nfs prints a traceback for every error but its own."""
    try:
        return call(*args)
    except OrchestratorError as error:
        raise ErrorResponse(str(error)) from error


def _clusters(module: Any) -> List[str]:
    return _plainly(available_clusters, module)


class Exports(ExportMgr):
    @property
    def exports(self) -> Dict[str, List[Export]]:
        rows = _ask(self.mgr, "GET", _exports)
        return {cluster: [_export(cluster, row) for row in rows] for cluster in _clusters(self.mgr)}

    def _validate_cluster_id(self, cluster_id: str) -> None:
        _plainly(super()._validate_cluster_id, cluster_id)

    def create_cephfs_export(self, fs_name: str, cluster_id: str, pseudo_path: str, **rest: Any) -> dict:
        export = {**rest, "pseudo": pseudo_path, "fsal": {"name": "CEPH", "fs_name": fs_name}}
        row = self._change("POST", cluster_id, _request(export))
        made = {"bind": row["pseudo_path"], "fs": fs_name, "path": row["path"]}
        return {**made, "cluster": cluster_id, "mode": rest["access_type"]}

    def create_rgw_export(self, **_: Any) -> dict:
        raise ErrorResponse("NFS gateways can export only CephFS directories, not S3 buckets")

    def _apply_export(self, cluster_id: str, export: dict, *_: Any, **__: Any) -> Dict[str, str]:
        before = self._fetch_export_id(cluster_id, int(export.get("export_id") or 0))
        if before is not None and before.pseudo != export["pseudo"]:
            raise ErrorResponse(f"the pseudo path cannot be changed. Remove {before.pseudo} and create a new export")
        state = "added" if self._fetch_export(cluster_id, export["pseudo"]) is None else "updated"
        row = self._change("POST", cluster_id, {**_request(export), "update": True})
        return {"pseudo": row["pseudo_path"], "state": state}

    def delete_export(self, cluster_id: str, pseudo_path: str) -> None:
        self._change("DELETE", cluster_id, {"pseudo_path": pseudo_path})

    def delete_all_exports(self, cluster_id: str) -> None:
        if _clusters(self.mgr) == [cluster_id]:
            for export in self.exports[cluster_id]:
                self.delete_export(cluster_id, export.pseudo)

    def _change(self, method: str, cluster_id: str, body: dict) -> dict:
        self._validate_cluster_id(cluster_id)
        if len(_clusters(self.mgr)) > 1:
            raise ErrorResponse("all NFS clusters share the same exports. To change them, use: microceph nfs export")
        return _ask(self.mgr, method, _exports, body)


class Clusters(NFSCluster):
    def create_nfs_cluster(self, cluster_id: str, placement: Optional[str], **rest: Any) -> None:
        if rest.get("ingress") or rest.get("virtual_ip"):
            raise ErrorResponse(
                "create the NFS cluster without an ingress, then run: "
                "microceph enable ingress --vip ADDRESS --service nfs"
            )
        if rest.get("enable_nfsv3"):
            raise ErrorResponse("NFS gateways support only NFS version 4")
        if cluster_id in _clusters(self.mgr):
            return
        kept = ", ".join(row["pseudo_path"] for row in _ask(self.mgr, "GET", _exports))
        if kept:
            raise ErrorResponse(
                f"a new NFS cluster would also serve the existing exports {kept}. "
                "If you want that, use: microceph enable nfs"
            )
        # The wait below would hold up every other command of this module.
        if not any(osd["up"] for osd in self.mgr.get("osd_map")["osds"]):
            raise ErrorResponse("an NFS cluster needs running OSDs. Add disks first with: microceph disk add")
        spec = NFSServiceSpec(service_id=cluster_id, placement=PlacementSpec.from_string(placement), port=rest["port"])
        _finish(self.mgr.apply_nfs(spec))
        # The next command is an export, which needs the cluster to be listed.
        _until(lambda: cluster_id in _clusters(self.mgr), f"no gateway of {cluster_id} is running yet")

    def delete_nfs_cluster(self, cluster_id: str) -> None:
        if _ask(self.mgr, "GET", _service)["wanted"] is not None:
            hosts = self._hosts(f"nfs.{cluster_id}")
            self.mgr.export_mgr.delete_all_exports(cluster_id)
            _finish(self.mgr.remove_service(f"nfs.{cluster_id}"))
            # The next `cluster create` would take a gateway that is still listed for its own.
            _until(lambda: not hosts & self._hosts(None), f"a gateway of {cluster_id} is still running")

    def _hosts(self, service: Optional[str]) -> set:
        """Those that answer, and have a gateway."""
        daemons = _finish(self.mgr.list_daemons(service_name=service, daemon_type="nfs"))
        return {one.hostname for one in daemons if one.status != DaemonDescriptionStatus.unknown}

    def get_nfs_cluster_config(self, **_: Any) -> str:
        raise ErrorResponse(
            "microcephd manages the NFS configuration. For its options, see: microceph enable nfs --help"
        )

    set_nfs_cluster_config = reset_nfs_cluster_config = get_nfs_cluster_config


def _finish(completion: Any) -> Any:
    return _plainly(raise_if_exception, completion)


def _until(holds: Callable[[], bool], otherwise: str) -> None:
    end = time.monotonic() + _placing
    while not holds():
        if time.monotonic() > end:
            raise ErrorResponse(f"{otherwise}. The cluster keeps trying. For details, run: microceph explain nfs")
        time.sleep(1)


def _export(cluster: str, row: dict) -> Export:
    rule = {"access_type": "RO" if row["read_only"] else "RW", "squash": _squash_words[row["squash"]]}
    limited = {"access_type": "NONE", "clients": [{**rule, "addresses": row["clients"]}]} if row["clients"] else {}
    if row.get("suspended"):
        limited = {"access_type": "NONE"}
    export = {"cluster_id": cluster, "pseudo": row["pseudo_path"], "path": row["path"], "protocols": [4]}
    export.update({"fsal": {"name": "CEPH", "fs_name": row["fs"]}, "security_label": False, **rule, **limited})
    # The dashboard names an export by a number, the API by its path.
    return Export.from_dict(zlib.crc32(row["pseudo_path"].encode()), export)


def _request(export: dict) -> dict:
    """An export has one rule, for all clients or for a list. What would give more access than asked for is refused."""
    if export["fsal"].get("name") != "CEPH":
        raise ErrorResponse("NFS gateways can export only CephFS directories, not S3 buckets")
    if set(export.get("sectype") or []) - {"sys"}:
        raise ErrorResponse("NFS gateways support only the sectype sys")
    outer = (str(export.get("access_type", "RO")).upper(), export.get("squash", "none"))
    clients = export.get("clients") or []
    rules = {(str(one.get("access_type") or outer[0]).upper(), one.get("squash") or outer[1]) for one in clients}
    addresses = [address for one in clients for address in one["addresses"]]
    if clients and (outer[0] != "NONE" or len(rules) > 1 or not addresses):
        raise ErrorResponse(
            "if an export lists clients, they must all have the same access type and squash, "
            "and the export's own access type must be NONE"
        )
    access, squash = rules.pop() if rules else outer
    known = _squashes.get(str(squash).lower().replace("_", ""))
    if access not in ("RO", "RW") or known is None:
        raise ErrorResponse(
            f"the access type must be RO or RW, and the squash must be one of {', '.join(_squash_words.values())}"
        )
    place = {"pseudo_path": export["pseudo"], "fs": export["fsal"]["fs_name"], "path": export["path"]}
    return {**place, "read_only": access == "RO", "squash": known, "clients": addresses or ["*"]}
