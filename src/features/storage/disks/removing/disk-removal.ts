import { z } from "zod";
import type { CallOptions, CephCommands, OsdDumpEntry } from "#ceph/command/commands.ts";
import { purgedOsds } from "#control/purged-osds.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { toSee } from "#health/text.ts";
import { isPeerId, type PeerId } from "#ids/ids.ts";
import { defineJob } from "#node/define-job.ts";
import { isAlive, osdHosts } from "#node/member/cluster-report.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import { commandsOf, runtimeOf } from "#node/runtime-of.ts";
import { boundUuids, confirmOsd } from "../bound-osd.ts";
import { diskEndpoints } from "../contract.ts";
import { readableWarnings } from "./readable-warnings.ts";
import { checkSpare, knownRemovals, spareConsent } from "./removal-check.ts";
import { untilPurged } from "./removal-request.ts";
import type { Leavers } from "./removal-verdict.ts";

const removalRequest = z.object({
  osd: z.int().min(0),
  uuids: boundUuids,
  bypass: z.boolean(),
  ...spareConsent,
});

export function leaverOf(osd: number): Leavers {
  const how =
    "add a disk first; --force --yes-i-really-mean-it removes the OSD anyway, and data that has no other replica is lost";
  return { osds: [osd], name: `osd.${osd}`, how };
}

/** Long enough for the monitors to find each other again after a host died. */
const callMs = 60_000;

/** `requested`: whether the request has been said; a run that was cut off before says it again. */
const memorySchema = z.object({
  uuid: z.uuid(),
  mode: z.enum(["drain", "fewer-copies", "now"]),
  wished: z.boolean(),
  /** The member that has the OSD's disk. */
  host: z.custom<PeerId>(isPeerId).optional(),
});

/**
 * The job of `disk remove`, on whichever member: checks that the others can do without the OSD, requests its removal,
 * and waits until it is out of Ceph and its host, where that is alive, has cleaned up.
 */
export const removeDiskJob = defineJob({
  kind: "disk.remove",
  request: removalRequest,
  result: diskEndpoints.removeDisk.result,
  memory: memorySchema,
  needs: "member",
  cancellable: true,
  run: async (asked, tools) => {
    const { cluster, daemon } = tools;
    let memory = tools.memory;
    while (memory === null) {
      const known = knownRemovals(cluster);
      tools.report(1, "checking that the OSD can be removed safely");
      const call: CallOptions = { deadlineMs: callMs, signal: tools.signal };
      const ceph = commandsOf(cluster);
      const { uuid, destroyed } = await entryOf(ceph, asked.osd, call, asked.uuids).catch((error: unknown) =>
        leftOverOsd(cluster, asked.osd, error),
      );
      const { osd, bypass, confirmDowngrade, prohibitScaledown } = asked;
      const running = cluster.document.view().removals[uuid]?.mode;
      // The same command again only waits for the running drain, which the leader keeps checking.
      const joins = running === "drain" && !confirmDowngrade && !prohibitScaledown;
      // An OSD that was destroyed holds no data.
      const mode =
        destroyed || bypass
          ? "now"
          : joins
            ? running
            : (await checkSpare(cluster, leaverOf(osd), asked, call)).mode;
      if (knownRemovals(cluster) !== known) continue;
      const host = osdHosts(cluster).get(uuid);
      memory = { uuid, mode, wished: false, ...(host && { host }) };
      tools.remember({ ...memory });
    }
    const { uuid, mode } = memory;
    if (!memory.wished) {
      cluster.document.setRemoval(uuid, { osd: asked.osd, mode });
      tools.remember({ ...memory, wished: true });
      cluster.wake("disk removal");
    }
    const { osd } = asked;
    await untilPurged(tools, { osd, uuid, purpose: "removal" }, async (readDrain) => {
      if (mode === "now") return [50, "removing the OSD from Ceph"];
      const { share, text } = await readDrain();
      return [5 + Math.round(share * 85), text];
    });
    for (; ; await daemon.events.next(tools.signal, 1_000)) {
      const cluster = runtimeOf(daemon);
      const { nodes } = cluster.document.view();
      const owner = [...cluster.journal.members().keys()].find((peer) =>
        nodes[peer]?.osds.some((one) => one.uuid === uuid),
      );
      // A host that is offline cleans up when it comes back.
      if (owner === undefined || !isAlive(cluster, owner)) {
        const warnings = readableWarnings(cluster, { osd, uuid }, memory.host);
        return { osd, uuid, cleaned: owner === undefined, ...(warnings.length > 0 && { warnings }) };
      }
      tools.report(98, "waiting for the host to release the disk");
    }
  },
});

/** An OSD that was purged with Ceph's own commands still occupies a disk of its host. Otherwise throws `error`. */
function leftOverOsd(cluster: KnowsMembers, osd: number, error: unknown): { uuid: string; destroyed: true } {
  const { nodes } = cluster.document.view();
  const purged = purgedOsds(cluster.journal.entries());
  const [only, ...others] = [...cluster.journal.members().keys()]
    .flatMap((peer) => (isAlive(cluster, peer) ? (nodes[peer]?.osds ?? []) : []))
    .filter((one) => one.osd === osd && !purged.has(one.uuid));
  if (!isMicrocephError(error, "NOT_FOUND") || only === undefined || others.length > 0) throw error;
  return { uuid: only.uuid, destroyed: true };
}

/** Throws NOT_FOUND, and DISK_CHANGED if the OSD is not the one that a request has bound with `uuids`. */
export async function entryOf(
  ceph: CephCommands,
  osd: number,
  call: CallOptions,
  uuids?: readonly string[],
): Promise<OsdDumpEntry> {
  const found = (await ceph.osdDump(call)).osds.find(({ id }) => id === osd);
  if (found === undefined)
    throw new MicrocephError("NOT_FOUND", `there is no osd.${osd}`, {
      hint: toSee("the disks", "listDisks"),
      data: { osd },
    });
  confirmOsd(found, uuids);
  return found;
}
