import { rotateLogs } from "../../ceph/daemons/rotate-logs.ts";
import type { Upkeep } from "../../node/member/upkeep-task.ts";
import { clientOptionsOf } from "./client-options.ts";

/** What the document says to clients on this host is in its ceph.conf. */
export const followClientOptions: Upkeep = ({ deps, document, handle }) => [
  {
    follows: ["document"],
    trouble: "ceph.conf does not follow the settings yet",
    run: async () => {
      const { cephNode, log } = deps;
      const changed = await cephNode.followClientOptions(clientOptionsOf(document.view().settings, handle));
      if (changed) log.info("what clients of this host are told has changed");
    },
  },
];

const mostLogBytes = 128 * 2 ** 20;

/** Ceph's own logrotate file knows only /var/log/ceph. */
export const limitLogs: Upkeep = ({ deps: { cephNode } }) => [
  {
    follows: [],
    trouble: "Ceph's logs are not rotated",
    run: async () => {
      if (cephNode.access !== null) await rotateLogs(cephNode.deps.paths.logs, mostLogBytes);
    },
  },
];
