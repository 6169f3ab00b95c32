import type { CephCommands } from "../ceph/command/commands.ts";
import type { MovedDeps } from "./restart-moved.ts";
import type { PlacedMemory } from "./services/placed-here.ts";
import type { KindRegistry } from "./services/registry.ts";

export interface CephNodeDeps extends MovedDeps {
  /** What the node remembers of Ceph, so that it can start everything at boot from local disk alone. */
  readonly memory: PlacedMemory;
  readonly kinds: KindRegistry;
  readonly commands: () => CephCommands;
  /** Own address in one of these networks (CIDR, comma list); null when there is none. */
  readonly addressIn: (networks: string) => string | null;
  /** Name of the interface that has an address in this network (CIDR); null when none has. */
  readonly interfaceIn: (network: string) => string | null;
  /** Whether this is an address of this node. */
  readonly hasAddress: (address: string) => boolean;
  /** Path of a ceph.conf fragment merged over ours. */
  readonly extraConfig: string | undefined;
}
