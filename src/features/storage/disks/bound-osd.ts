// A replacement gives the number of an OSD to a new OSD, so a job that resumes later must not rely on the number.

import { z } from "zod";
import type { OsdDumpEntry } from "#ceph/command/commands.ts";
import { purgedOsds } from "#control/purged-osds.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { say, withCommand } from "#health/text.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";

/** The UUIDs that members had published for the number when the request was accepted. Earlier versions stored none. */
export const boundUuids = z.array(z.string()).optional();

/** Uses only this member's own state, so that a request is accepted without waiting for Ceph. */
export function bindOsd(cluster: KnowsMembers, osd: number): { osd: number; uuids: string[] } {
  const { nodes } = cluster.document.view();
  const purged = purgedOsds(cluster.journal.entries());
  const uuids = [...cluster.journal.members().keys()]
    .flatMap((peer) => nodes[peer]?.osds ?? [])
    .filter((one) => one.osd === osd && !purged.has(one.uuid))
    .map(({ uuid }) => uuid);
  return { osd, uuids };
}

/** Throws DISK_CHANGED if the number now belongs to another OSD. A destroyed OSD holds no data, and always passes. */
export function confirmOsd({ id, uuid, destroyed }: OsdDumpEntry, uuids: readonly string[] = []): void {
  if (destroyed || uuids.length === 0 || uuids.includes(uuid)) return;
  throw new MicrocephError(
    "DISK_CHANGED",
    `osd.${id} was kept, because it has got another disk since this job was requested`,
    {
      hint: say`check the {OSD|disk}${withCommand("listDisks")}, and {run the command|try} again if you still need it`,
      data: { osd: id },
    },
  );
}
