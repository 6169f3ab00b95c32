import type { DaemonDeps } from "#ceph/daemons/deps.ts";
import type { ClusterState, LocalNode } from "#control/services/daemon-kind.ts";
import { handle } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { newestFormat } from "#version/formats.ts";

/** The node n1 with an empty local store, without Ceph, an address or a virtual IP. */
export function localNode(deps: DaemonDeps, changes: Partial<LocalNode> = {}): LocalNode {
  const memory = new Map<string, Json>();
  return {
    ...deps,
    handle: handle("n1"),
    memory: {
      get: (name) => memory.get(name),
      put: (name, value) => void memory.set(name, value),
      delete: (name) => void memory.delete(name),
    },
    commands: () => null,
    publicAddress: () => null,
    interfaceIn: () => null,
    virtualPorts: async () => null,
    rebindAll: async () => undefined,
    ...changes,
  };
}

export const emptyCluster: ClusterState = {
  services: {},
  entries: [],
  format: newestFormat,
  virtualIp: null,
  addressOf: () => null,
  factsOf: () => undefined,
};
