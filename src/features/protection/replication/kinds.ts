import { join } from "node:path";
import { checkSocketLengths } from "#ceph/config/ceph-paths.ts";
import { cephfsAsRoot, daemonAccount } from "#ceph/daemons/accounts.ts";
import { daemonEnvironment, unitName } from "#ceph/daemons/deps.ts";
import { orDiskFull } from "#ceph/daemons/disk-full.ts";
import { entityOf } from "#ceph/daemons/keyed-daemon.ts";
import type { UnitSpec } from "#ceph/runner/runner.ts";
import type { LocalNode } from "#control/services/daemon-kind.ts";
import {
  hostUser,
  KeyOnlyDaemon,
  type KeyOnlyProgram,
  withoutConfig,
} from "#control/services/key-only-daemon.ts";
import { placementSpec, type ServiceKind } from "#control/services/service-kind.ts";

const programTimeoutMs = 20_000;
const highestPid = 4_194_304;

type MirrorType = "rbd-mirror" | "cephfs-mirror";

/** The daemon that replicates the RBD images of other sites to this one. */
export const imageMirrorKind: ServiceKind = {
  type: "rbd-mirror",
  title: "RBD mirror daemon",
  outage: "The images of other sites are not being replicated to this site.",
  spec: placementSpec,
  ...withoutConfig,
  configFor: () => ({}),
  packages: [{ name: "rbd-mirror" }],
  cephx: {
    // Ceph's manual, "RBD Mirroring".
    ...hostUser({ mon: "profile rbd-mirror", osd: "profile rbd" }),
    optionPrefix: "rbd_mirror_",
    mountsCephFs: false,
    inServiceMap: true,
    survivesBlocklist: true,
  },
  daemon: (node) => {
    // Like any client, the daemon names its admin socket after its pid.
    const adminSocket = (pid: number): string =>
      join(node.paths.run, `ceph-client.rbd-mirror.${node.handle}.${pid}.asok`);
    return new KeyOnlyDaemon("rbd-mirror", node, {
      ...mirrorProgram(node, "rbd-mirror", adminSocket(highestPid)),
      adminSocket,
      restart: async () => void (await node.runner.restart(unitName("rbd-mirror", node.handle))),
    });
  },
};

/** The daemon that replicates CephFS directories to other sites. */
export const fileMirrorKind: ServiceKind = {
  type: "cephfs-mirror",
  title: "CephFS mirror daemon",
  outage: "Directories are not being replicated to other sites.",
  spec: placementSpec,
  ...withoutConfig,
  configFor: () => ({}),
  packages: [{ name: "cephfs-mirror" }],
  cephx: {
    // Ceph's manual, "CephFS Snapshot Mirroring", without its `mgr` capability: the daemon sends the manager no command.
    ...hostUser({
      mon: "profile cephfs-mirror",
      mds: "allow r",
      osd: "allow rw tag cephfs metadata=*, allow r tag cephfs data=*",
    }),
    formerCapabilities: { mgr: "allow r" },
    optionPrefix: "cephfs_mirror_",
    mountsCephFs: true,
    inServiceMap: true,
    survivesBlocklist: true,
  },
  daemon: (node) =>
    new KeyOnlyDaemon(
      "cephfs-mirror",
      node,
      mirrorProgram(node, "cephfs-mirror", node.paths.adminSocket("cephfs-mirror", node.handle)),
    ),
};

function mirrorProgram(node: LocalNode, type: MirrorType, socket: string): KeyOnlyProgram {
  const unit = unitName(type, node.handle);
  return {
    check: async () => {
      checkSocketLengths([socket]);
      await node.run(type, ["--version"], { deadlineMs: programTimeoutMs });
    },
    start: async () => {
      await orDiskFull(unit, () => node.runner.ensure(unit, mirrorSpec(node, type)));
    },
  };
}

/** Runs a mirror daemon in the foreground. It reads the addresses of the other sites from the monitors. */
function mirrorSpec({ paths, handle }: Pick<LocalNode, "paths" | "handle">, type: MirrorType): UnitSpec {
  const keyring = join(paths.dataDir(type, handle), "keyring");
  const identity = ["-n", entityOf(type, handle), "--keyring", keyring];
  // The progress of file replication is read from this socket, so its name must not contain the pid.
  const socket = type === "rbd-mirror" ? [] : [`--admin-socket=${paths.adminSocket(type, handle)}`];
  const key = type === "rbd-mirror" ? {} : { CEPH_KEYRING: keyring };
  return {
    argv: [type, "-f", "-c", paths.cephConf, ...identity, ...socket],
    // The daemons connect again for each pool or file system, and then find these files only through the environment
    // (PoolReplayer::init_rados; connect in cephfs_mirror/Utils.cc).
    env: { ...daemonEnvironment(), CEPH_CONF: paths.cephConf, ...key },
    account: daemonAccount(paths, {
      home: paths.dataDir(type, handle),
      entity: entityOf(type, handle),
      staleFiles: [paths.adminSocket(type, handle)],
      env: cephfsAsRoot,
    }),
    cwd: "/",
    stopSeconds: 20,
  };
}
