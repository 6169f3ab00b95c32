import type { CephNode } from "../ceph-node.ts";
import { daemonBody, daemonPayload } from "../decisions.ts";
import type { Step, Undo } from "../engine/agent.ts";
import type { ClusterState } from "./daemon-kind.ts";

/** Deploys a daemon of any kind on this node. */
export function deploymentStep(
  node: Pick<CephNode, "kinds" | "daemons" | "access" | "configure" | "rewriteConf">,
  cluster: () => ClusterState,
): Step {
  return async ({ number, body, payload }, { confirm, signal }) => {
    const kind = node.kinds.daemon(daemonBody.parse(body).type);
    const config = kind.config.parse(body);
    const { access, key, ...secrets } = daemonPayload.parse(payload);
    // Prefer this node's access data. Ceph's networks, monitors or keys may have changed since the task was sent.
    await (node.access?.fsid === access.fsid ? node.rewriteConf() : node.configure(access));
    await node.daemons
      .of(kind)
      .deploy({ config, key, secrets, cluster: cluster(), by: number, confirm, signal });
    return null;
  };
}

export function deploymentUndo(node: Pick<CephNode, "kinds" | "daemons">): Undo {
  return async (body) => {
    const kind = node.kinds.daemon(daemonBody.parse(body).type);
    return node.daemons.of(kind).undo(kind.config.parse(body));
  };
}
