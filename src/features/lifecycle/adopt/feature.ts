import { isGuest } from "#control/monitors/origin.ts";
import { checkFresh } from "#features/lifecycle/members/bootstrap.ts";
import { defineCondition } from "#health/condition.ts";
import { run, say } from "#health/text.ts";
import type { Feature } from "#node/feature.ts";
import { olderMembers } from "#node/member/formats/older-members.ts";
import { adminKeyIn, adoptJob } from "./adoption.ts";
import { adoptEndpoints } from "./contract.ts";
import { guestGuards } from "./guards.ts";
import { planTakeOver, takeOverJob } from "./take-over.ts";

const adopted = defineCondition({
  code: "CEPH_ADOPTED",
  severity: "info",
  problem: say`MicroCeph Mesh has adopted this Ceph cluster, but does not control it yet and so makes no automatic repairs`,
  advice: say`to see what taking control would change, ${run("previewTakeOver")}`,
});

const tooOld = defineCondition<readonly string[]>({
  code: "MEMBER_TOO_OLD",
  severity: "warning",
  problem: say`a {member|node} with an older release cannot become a voter, and might create a second Ceph cluster by mistake`,
  advice: (names) => say`upgrade MicroCeph Mesh on ${names.join(", ")}`,
});

/** A Ceph that somebody else made. The cluster is its guest, and does only what it is told, until the take-over. */
export const feature: Feature<typeof adoptEndpoints> = {
  endpoints: adoptEndpoints,
  jobs: [adoptJob, takeOverJob],
  guards: guestGuards,
  conditions: ({ cluster }) => {
    if (cluster === null) return [];
    const { nodes } = cluster.document.view();
    // A newcomer without facts is not known to be old.
    const older = olderMembers(cluster).flatMap((peer) => nodes[peer]?.name ?? []);
    return [
      ...(isGuest(cluster.journal.entries()) ? [adopted.raise()] : []),
      ...(older.length > 0 ? [tooOld.raise(older)] : []),
    ];
  },
  handlers: {
    adoptCluster: (request, { daemon, start }) => {
      checkFresh(daemon);
      return start(adoptJob, {
        ...request,
        fsid: request.fsid.toLowerCase(),
        adminKey: adminKeyIn(request.adminKey),
      });
    },
    planTakeOver: (_, { cluster, signal }) => planTakeOver(cluster, signal),
    takeOver: (_, { start }) => start(takeOverJob, {}),
  },
};
