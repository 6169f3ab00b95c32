import type { MountKey } from "#ceph/command/cephfs-mount.ts";
import type { CephCommands } from "#ceph/command/commands.ts";
import type { OsdDisks } from "#ceph/placement/snapshot.ts";
import type { MovedDeps } from "./restart-moved.ts";
import type { KeyValueStore } from "./services/deployment-record.ts";
import type { KindRegistry } from "./services/registry.ts";

export interface CephNodeDeps extends MovedDeps {
  /** The node's local store. It holds everything that is needed to start the Ceph daemons at boot, without the mesh. */
  readonly memory: KeyValueStore;
  readonly kinds: KindRegistry;
  readonly commands: () => CephCommands;
  /** This node's address in one of these networks (a comma-separated list of CIDRs); null if it has none. */
  readonly addressIn: (networks: string) => string | null;
  /** The name of the interface that has an address in a network (CIDR); null if none has. */
  readonly interfaceIn: (network: string) => string | null;
  /** Whether this is an address of this node. */
  readonly hasAddress: (address: string) => boolean;
  /** The path of a ceph.conf fragment whose options override the generated ones. */
  readonly extraConfig: string | undefined;
  readonly osdDisks?: () => OsdDisks;
  readonly kernelMountKey?: (signal: AbortSignal) => Promise<MountKey>;
}
