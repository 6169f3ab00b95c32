import { cleanOsd, purgedHere } from "../../../../ceph/daemons/osd/osd-clean.ts";
import { systemRoots } from "../../../../ceph/disks/inventory.ts";
import { purgedOsds } from "../../../../control/purged-osds.ts";
import { MicrocephError } from "../../../../errors/microceph-error.ts";
import type { ReconcilerFactory } from "../../../../node/member/reconciler.ts";

const callMs = 15_000;

/** What this node has of OSDs that are out of Ceph for good goes, each by itself. */
export const cleanOsds: ReconcilerFactory = (member) => [
  {
    triggers: ["journal"],
    failureMessage: "could not clean up a removed OSD yet",
    run: async (signal) => {
      const { cephNode, log, onDisks, zeroings } = member.deps;
      const purged = purgedOsds(member.journal.entries());
      if (purged.size === 0) return;
      const osds = await purgedHere(cephNode.deps, purged, async () => {
        const { commands } = cephNode;
        if (commands === null)
          throw new MicrocephError("NOT_READY", "this node has no Ceph configuration yet");
        return (await commands.osdDump({ deadlineMs: callMs })).osds;
      });
      for (const local of osds) {
        await cleanOsd(cephNode.deps, local, { zeroings, roots: systemRoots, signal });
        log.info({ osd: local.osd, disk: local.path }, "cleaned up a removed OSD");
      }
      if (osds.length > 0) await onDisks();
      member.reconcilers.publishFacts();
    },
  },
];
