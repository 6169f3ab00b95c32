import type { LocalOsd } from "#ceph/daemons/osd/osd.ts";
import { cleanOsd, markOsd, purgedHere } from "#ceph/daemons/osd/osd-clean.ts";
import { systemRoots } from "#ceph/disks/inventory.ts";
import { purgedOsds } from "#control/purged-osds.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";
import type { Entry } from "#state/journal/types.ts";

const callMs = 15_000;
/** A host that is online begins its clean-up sooner. For an offline host, the removal has promised a later erasure. */
const promptMs = 30_000;

/** What this node has of OSDs that are out of Ceph for good goes, each by itself. */
export const cleanOsds: ReconcilerFactory = (member) => [
  {
    triggers: ["journal"],
    failureMessage: "could not clean up a removed OSD yet",
    run: async (signal) => {
      const { cephNode, log, onDisks, zeroings } = member.deps;
      const purged = (): Set<string> => purgedOsds(member.journal.entries());
      if (purged().size === 0) return;
      const listPurged = (): Promise<LocalOsd[]> =>
        purgedHere(cephNode.deps, purged(), async () => {
          const { commands } = cephNode;
          if (commands === null)
            throw new MicrocephError("NOT_READY", "this node has no Ceph configuration yet");
          return (await commands.osdDump({ deadlineMs: callMs })).osds;
        });
      const since = member.deps.now() - promptMs;
      const isEarlier = ({ closedAt }: Entry): boolean => Date.parse(closedAt ?? "") < since;
      const isLate = (uuid: string): boolean =>
        purgedOsds(member.journal.entries().filter(isEarlier)).has(uuid);
      const tools = { zeroings, roots: systemRoots, signal, isLate, marked: new Set<string>() };
      // Zeroing a file or a partition can outlast this node's membership, so all whole devices are marked before it.
      for (let osds = await listPurged(); osds[0] !== undefined; osds = await listPurged()) {
        const [local] = osds;
        for (const one of osds) {
          // Any error: it must not hold up the other OSDs, and `cleanOsd` tries again.
          await markOsd(cephNode.deps, one, tools).catch((error: unknown) =>
            log.warn({ osd: one.osd, error: messageOf(error) }, "could not mark the disks of a removed OSD"),
          );
        }
        await cleanOsd(cephNode.deps, local, tools);
        log.info({ osd: local.osd, disk: local.path }, "cleaned up a removed OSD");
        await onDisks();
      }
      member.reconcilers.publishFacts();
    },
  },
];
