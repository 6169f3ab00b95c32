"""Writes and reads the data of data-kinds.ts, with Ceph's own bindings and the AWS CLI's S3 client.

The request is JSON on the standard input: an action, and the places to apply it to. The reply is JSON with one result
for each place.
"""

import base64
import hashlib
import json
import os
import stat
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from datetime import datetime, timezone
from functools import cache
from typing import Any

import cephfs
import rados
import rbd

KIB = 1024
MIB = 1024 * KIB
OBJECT_HEADERS = (
    *("CacheControl", "ContentDisposition", "ContentEncoding", "ContentLanguage", "ContentType"),
    *("Expires", "Metadata", "WebsiteRedirectLocation"),
)
Place = dict[str, Any]
Fingerprint = dict[str, Any] | None

cleanup = ExitStack()
cluster = cleanup.enter_context(rados.Rados(conffile=""))


def checksum(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()[:16]


def newest(names: list[str], prefix: str) -> str | None:
    return prefix if prefix in names else max((name for name in names if name.startswith(prefix)), default=None)


class Images:
    @contextmanager
    def pool(self, place: Place) -> Iterator[rados.Ioctx]:
        name, _, namespace = place["pool"].partition("/")
        with cluster.open_ioctx(name) as pool:
            pool.set_namespace(namespace)
            yield pool

    def create(self, kind: str, place: Place) -> None:
        name = place["name"]
        with self.pool(place) as pool:
            if kind == "namespaced":
                rbd.RBD().namespace_create(pool, pool.get_namespace())
            if kind == "cloned":
                with cluster.open_ioctx("templates") as templates:
                    rbd.RBD().clone(templates, "template", "base", pool, name)
            else:
                options = {
                    "striped": {"order": 20, "stripe_unit": 64 * KIB, "stripe_count": 4, "features": 3},
                    "borrowing": {"data_pool": "archive.data"},
                    "journaled": {"features": 61 | rbd.RBD_FEATURE_JOURNALING},
                }.get(kind, {})
                size = {"plain": 2, "sparse": 32}.get(kind, 12) * MIB
                rbd.RBD().create(pool, name, size, old_format=False, **options)
            with rbd.Image(pool, name) as image:
                self.fill(kind, image)
                if kind in ("mirrored", "journaled", "secondary"):
                    rbd.RBD().mirror_mode_set(pool, rbd.RBD_MIRROR_MODE_IMAGE)
                    journal, snapshot = rbd.RBD_MIRROR_IMAGE_MODE_JOURNAL, rbd.RBD_MIRROR_IMAGE_MODE_SNAPSHOT
                    image.mirror_image_enable(journal if kind == "journaled" else snapshot)
                if kind == "secondary":
                    image.mirror_image_demote()

    def fill(self, kind: str, image: rbd.Image) -> None:
        # A clone writes to one object only. Writing to every object would hide the loss of its template's data.
        offsets = {"plain": [0], "cloned": [0], "sparse": [0, 20]}.get(kind, [0, 4, 8])
        for offset in offsets:
            image.write(os.urandom({"plain": 2 * MIB, "cloned": 4 * KIB}.get(kind, 128 * KIB)), offset * MIB)
        if kind == "resized":
            image.resize(6 * MIB)
            image.resize(16 * MIB + 512)
            image.write(os.urandom(512), 16 * MIB)
        if kind == "striped":
            image.metadata_set("owner", "alice")
            image.config_set("rbd_qos_iops_limit", "5000")
        if kind in ("template", "secondary"):
            image.create_snap("base")
        if kind == "template":
            image.protect_snap("base")

    def change(self, kind: str, place: Place) -> None:
        with self.pool(place) as pool, rbd.Image(pool, place["name"]) as image:
            image.write(os.urandom(4 * KIB), 8 * KIB)
            if kind == "resized":
                image.resize(MIB)

    def read(self, _: str, place: Place) -> Fingerprint:
        if not cluster.pool_exists(place["pool"].partition("/")[0]):
            return None
        with self.pool(place) as pool:
            if place["name"] not in rbd.RBD().list(pool):
                return None
            with rbd.Image(pool, place["name"], read_only=True) as image:
                mirror = image.mirror_image_get_info()
                mirroring = None
                if mirror["state"] == rbd.RBD_MIRROR_IMAGE_ENABLED:
                    mode = ["journal", "snapshot"][image.mirror_image_get_mode()]
                    mirroring = f"{mode}, {'primary' if mirror['primary'] else 'secondary'}"
                if "snapshot" in place:
                    snapshot = newest([one["name"] for one in image.list_snaps()], place["snapshot"])
                    if snapshot is None:
                        return None
                    image.set_snap(snapshot)
                return {**self.describe(image), "mirroring": mirroring}

    def describe(self, image: rbd.Image) -> dict[str, Any]:
        size, stored = image.size(), []
        image.diff_iterate(0, size, None, lambda _, length, exists: stored.append(length if exists else 0))
        try:
            parent = "{pool_name}/{image_name}@{snap_name}".format(**image.get_parent_image_spec())
        except rbd.ImageNotFound:
            parent = None
        # These flags follow from other properties, or from the image's snapshots and mirroring.
        derived = rbd.RBD_FEATURE_OPERATIONS | rbd.RBD_FEATURE_DATA_POOL | rbd.RBD_FEATURE_NON_PRIMARY
        return {
            "data": checksum(image.read(0, size)),
            "size": size,
            # How much of a single object counts as stored depends on the object's history.
            "isSparse": size > 4 * MIB and sum(stored) < size / 2,
            "features": image.features() & ~derived,
            "striping": [image.stat()["obj_size"], image.stripe_unit(), image.stripe_count()],
            "dataPool": cluster.pool_reverse_lookup(image.data_pool_id()),
            "metadata": dict(image.metadata_list()),
            "parent": parent,
        }


@cache
def mounted(name: str) -> cephfs.LibCephFS | None:
    listing = cluster.mon_command(json.dumps({"prefix": "fs ls", "format": "json"}), b"")[1]
    if name not in [one["name"] for one in json.loads(listing)]:
        return None
    fs = cephfs.LibCephFS(conffile="")
    fs.mount(filesystem_name=name.encode())
    cleanup.callback(fs.shutdown)
    return fs


class Directory:
    """The directory of a place. `path` is None if the share or the snapshot does not exist."""

    def __init__(self, fs: cephfs.LibCephFS, place: Place) -> None:
        self.fs = fs
        self.path = self.top = None
        root, live = "", ""
        if "share" in place:
            root = f"/volumes/microceph-shares/{place['share']}"
            live = next((f"/{name}" for name in self.names(root) if len(name) == 36), None)
            if live is None:
                return
        self.top = root + live
        if "snapshot" in place:
            snapshot = newest(self.names(f"{root}/.snap"), place["snapshot"])
            if snapshot is None:
                return
            root += f"/.snap/{snapshot}"
        self.path = f"{root}{live}/{place['path']}"

    def names(self, path: str) -> list[str]:
        try:
            handle = self.fs.opendir(path)
        except cephfs.ObjectNotFound:
            return []
        names = [entry.d_name.decode() for entry in iter(lambda: self.fs.readdir(handle), None)]
        self.fs.closedir(handle)
        return sorted(set(names) - {".", ".."})

    def walk(self, relative: str = ".") -> Iterator[tuple[str, str, Any]]:
        """Yields the relative path, the full path and the status of each entry, with a directory after its contents."""
        path = self.path + relative[1:]
        status = self.fs.lstat(path)
        if stat.S_ISDIR(status.st_mode):
            for name in self.names(path):
                yield from self.walk(f"{relative}/{name}")
        yield relative, path, status

    def write(self, name: str, data: bytes, offset: int = 0, layout: str | None = None) -> None:
        descriptor = self.fs.open(f"{self.path}/{name}", os.O_WRONLY | os.O_CREAT, 0o644)
        if layout is not None:
            self.set(name, "ceph.file.layout", layout)
        if data:
            self.fs.write(descriptor, data, offset)
        self.fs.fsync(descriptor, 0)
        self.fs.close(descriptor)

    def set(self, name: str, attribute: str, value: object) -> None:
        # The metadata server rejects a data pool until it has received the map that adds the pool.
        deadline = time.monotonic() + 60
        while True:
            try:
                return self.fs.setxattr(f"{self.path}/{name}", attribute, str(value).encode(), 0)
            except cephfs.InvalidValue:
                if time.monotonic() > deadline:
                    raise
                time.sleep(0.2)

    def get(self, path: str, attribute: str) -> str | None:
        try:
            return self.fs.getxattr(path, attribute).decode()
        except cephfs.NoData:
            return None


class Files:
    def create(self, kind: str, place: Place) -> None:
        directory = Directory(mounted(place["fs"]), place)
        fs = directory.fs
        if kind == "subvolume":
            directory.path += "/" + next(name for name in directory.names(directory.path) if len(name) == 36)
        fs.mkdirs(f"{directory.path}/inner", 0o750)
        if kind == "quota":
            directory.set(".", "ceph.quota.max_bytes", 64 * MIB)
            directory.set("inner", "ceph.quota.max_files", 100)
        if kind == "layout":
            directory.set(".", "ceph.dir.layout.pool", "media")
            directory.set("inner", "ceph.dir.layout", f"stripe_unit={64 * KIB} stripe_count=2 object_size={MIB}")
            directory.write("striped", os.urandom(200 * KIB), layout=f"stripe_unit={64 * KIB} stripe_count=3")
        directory.write("report", os.urandom(100 * KIB))
        directory.write("inner/holes", os.urandom(KIB), 5 * MIB)
        directory.write("inner/Grüße 1", b"")
        directory.set("report", "user.colour", "red")
        fs.chown(f"{directory.path}/report", 1234, 5678)
        fs.chmod(f"{directory.path}/report", 0o640)
        fs.link(f"{directory.path}/report", f"{directory.path}/same")
        fs.symlink("../report", f"{directory.path}/inner/link")

    def change(self, _: str, place: Place) -> None:
        directory = Directory(mounted(place["fs"]), place)
        report = next(name for name, _, _ in directory.walk() if name.endswith("/report"))
        directory.write(report, os.urandom(KIB))
        directory.write(f"{report}-{os.urandom(4).hex()}", os.urandom(KIB))

    def erase(self, _: str, place: Place) -> None:
        directory = Directory(mounted(place["fs"]), place)
        for _, path, status in directory.walk():
            (directory.fs.rmdir if stat.S_ISDIR(status.st_mode) else directory.fs.unlink)(path)

    def read(self, _: str, place: Place) -> Fingerprint:
        fs = mounted(place["fs"])
        directory = fs and Directory(fs, place)
        if directory is None or directory.path is None or not directory.names(directory.path):
            return None
        properties = ("data", "owners", "times", "hardLinks", "xattrs", "quotas", "layouts", "fileLayouts")
        found: dict[str, Any] = {name: {} for name in properties}
        for name, path, status in directory.walk():
            for key, value in self.describe(directory, path, status).items():
                if value is not None:
                    found[key][name] = value
        return {**found, "shareQuota": directory.get(directory.top, "ceph.quota") if "share" in place else None}

    def describe(self, directory: Directory, path: str, status: Any) -> dict[str, Any]:
        fs = directory.fs
        if stat.S_ISLNK(status.st_mode):
            return {"data": f"link to {fs.readlink(path, 4096).decode()}"}
        names = [name for name in fs.listxattr(path)[1].decode().split("\0") if name.startswith("user.")]
        common = {
            "owners": f"{status.st_uid}:{status.st_gid} {stat.filemode(status.st_mode)}",
            "xattrs": {name: directory.get(path, name) for name in names} or None,
        }
        if stat.S_ISDIR(status.st_mode):
            own = {"quotas": directory.get(path, "ceph.quota"), "layouts": directory.get(path, "ceph.dir.layout")}
            return {**common, **own, "data": "directory"}
        descriptor = fs.open(path, os.O_RDONLY)
        data = fs.read(descriptor, 0, status.st_size + 1)
        fs.close(descriptor)
        return {
            **common,
            "data": checksum(data),
            "times": str(status.st_mtime),
            "hardLinks": status.st_nlink if status.st_nlink > 1 else None,
            "fileLayouts": directory.get(path, "ceph.file.layout"),
        }


@cache
def bucket_stats() -> dict[tuple[str, str], Any]:
    # `radosgw-admin` would create the gateways' pools.
    if not cluster.pool_exists("default.rgw.meta"):
        return {}
    listing = subprocess.run(["radosgw-admin", "bucket", "stats"], check=True, stdout=subprocess.PIPE).stdout
    return {(one["tenant"], one["bucket"]): one for one in json.loads(listing)}


@cache
def s3_session() -> Any:
    os.environ.update(AWS_EC2_METADATA_DISABLED="true", AWS_REQUEST_CHECKSUM_CALCULATION="when_required")
    # Importing the AWS CLI makes its own copy of botocore available.
    __import__("awscli")
    return __import__("botocore.session").session.get_session()


def add_md5(request: Any, **_: object) -> None:
    """Ceph requires this header for some settings, and newer clients send another checksum instead."""
    if isinstance(request.data, bytes) and request.data and "Content-MD5" not in request.headers:
        request.headers["Content-MD5"] = base64.b64encode(hashlib.md5(request.data).digest()).decode()


class Buckets:
    def client(self, place: Place) -> Callable[..., Any]:
        """Returns a function that calls an S3 operation on the bucket. A setting that is not set reads as {}."""
        access = place["access"]
        client = s3_session().create_client(
            "s3",
            region_name="default",
            endpoint_url=access["endpoint"],
            aws_access_key_id=access["access_key"],
            aws_secret_access_key=access["secret_key"],
        )
        client.meta.events.register("before-sign.s3", add_md5)

        def call(operation: str, **parameters: object) -> Any:
            try:
                reply = getattr(client, operation)(Bucket=place["name"], **parameters)
            except client.exceptions.ClientError as error:
                is_setting = operation.startswith("get_") and operation != "get_object"
                if is_setting and error.response["ResponseMetadata"]["HTTPStatusCode"] == 404:
                    return {}
                raise
            return {key: value for key, value in reply.items() if key != "ResponseMetadata"}

        return call

    def create(self, kind: str, place: Place) -> None:
        call = self.client(place)
        call("create_bucket", **({"ObjectLockEnabledForBucket": True} if kind == "locked" else {}))
        extra: dict[str, object] = {}
        if kind == "versioned":
            call("put_bucket_versioning", VersioningConfiguration={"Status": "Enabled"})
            for key in ("report", "deleted"):
                call("put_object", Key=key, Body=os.urandom(KIB))
            call("delete_object", Key="deleted")
        if kind == "locked":
            until = datetime(2037, 1, 1, tzinfo=timezone.utc)
            extra = {"ObjectLockMode": "COMPLIANCE", "ObjectLockRetainUntilDate": until}
        if kind == "policy":
            extra = {"ACL": "public-read", "Tagging": "colour=red"}
            self.add_rules(call, place["name"])
        headers = {"ContentType": "text/plain", "Metadata": {"author": "alice"}}
        call("put_object", Key="report", Body=os.urandom(100 * KIB), **headers, **extra)
        call("put_object", Key="inner/Grüße 1", Body=b"")

    def add_rules(self, call: Callable[..., Any], name: str) -> None:
        resource = f"arn:aws:s3:::{name}/inner/*"
        statement = {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": resource}
        call("put_bucket_policy", Policy=json.dumps({"Version": "2012-10-17", "Statement": [statement]}))
        call("put_bucket_cors", CORSConfiguration={"CORSRules": [{"AllowedMethods": ["GET"], "AllowedOrigins": ["*"]}]})
        rule = {"ID": "old", "Status": "Enabled", "Filter": {"Prefix": "tmp/"}, "Expiration": {"Days": 30}}
        call("put_bucket_lifecycle_configuration", LifecycleConfiguration={"Rules": [rule]})

    def change(self, _: str, place: Place) -> None:
        self.client(place)("put_object", Key="report", Body=os.urandom(KIB))

    def read(self, _: str, place: Place) -> Fingerprint:
        stats = bucket_stats().get((place["owner"].rpartition("$")[0], place["name"]))
        if stats is None:
            return None
        call = self.client(place)
        keys = [one["Key"] for one in call("list_objects_v2").get("Contents", [])]
        objects = {key: call("get_object", Key=key) for key in keys}
        history = call("list_object_versions")
        earlier = [one for one in history.get("Versions", []) if not one["IsLatest"]]
        versions = [
            f"{one['Key']} {checksum(call('get_object', Key=one['Key'], VersionId=one['VersionId'])['Body'].read())}"
            for one in earlier
        ]
        retention = {key: str(one.get("ObjectLockRetainUntilDate")) for key, one in objects.items()}
        policy = call("get_bucket_policy").get("Policy", "null")
        quota = stats["bucket_quota"]
        rules = call("get_bucket_lifecycle_configuration").get("Rules", [])
        return {
            "data": {key: checksum(one["Body"].read()) for key, one in objects.items()},
            "headers": {key: {name: str(one.get(name)) for name in OBJECT_HEADERS} for key, one in objects.items()},
            "publicAccessBlock": call("get_public_access_block"),
            "bucketTags": call("get_bucket_tagging"),
            "owner": stats["owner"],
            "quota": [quota["max_size"], quota["max_objects"]] if quota["enabled"] else None,
            "versioning": call("get_bucket_versioning").get("Status"),
            "versions": versions + [f"{one['Key']} deleted" for one in history.get("DeleteMarkers", [])],
            "lock": [call("get_object_lock_configuration"), retention],
            # The policy of a copy must name the copy.
            "policy": json.loads(policy.replace(f":{place['name']}/", ":SELF/")),
            "lifecycle": [{**rule, "Status": None} for rule in rules],
            "enabledRules": [rule["ID"] for rule in rules if rule["Status"] == "Enabled"],
            "cors": call("get_bucket_cors").get("CORSRules"),
            "tags": {key: call("get_object_tagging", Key=key).get("TagSet") for key in keys},
            "acls": {key: [one["Permission"] for one in call("get_object_acl", Key=key)["Grants"]] for key in keys},
        }


def main() -> None:
    request = json.load(sys.stdin)
    types = {"image": Images(), "files": Files(), "bucket": Buckets()}
    results = {}
    with cleanup:
        for name, place in request["places"].items():
            try:
                results[name] = getattr(types[place["type"]], request["action"])(name, place)
            except Exception as error:
                results[name] = {"error": f"{error!r} in line {error.__traceback__.tb_next.tb_lineno}"}
    print(json.dumps(results))


main()
