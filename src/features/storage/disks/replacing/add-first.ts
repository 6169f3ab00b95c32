// `disk replace` of a disk that may still work: the new disk becomes another OSD, and the old OSD is removed when no data depends on it.

import { z } from "zod";
import type { CallOptions } from "#ceph/command/commands.ts";
import { listLocalOsds } from "#ceph/daemons/osd/osd.ts";
import { relinkParts } from "#ceph/daemons/osd/osd-moved-parts.ts";
import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { withoutNewCopies } from "#features/storage/pools/copy-hold.ts";
import { mayRun, say } from "#health/text.ts";
import { osdId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { defineJob, type MemberWork } from "#node/define-job.ts";
import { daemonDepsOf } from "#node/runtime-of.ts";
import { desiredDisks } from "../adding/desired-disks.ts";
import { diskEndpoints } from "../contract.ts";
import { addDisksJob } from "../disk-jobs.ts";
import { removeDiskJob } from "../removing/disk-removal.ts";
import { planAddFirst } from "./add-first-check.ts";
import { type DiskReplacementRequest, replacementRequest } from "./replacement-check.ts";
import { bindReplacement, proveNewDisk } from "./replacement-disks.ts";
import { addFirstKind } from "./reservations.ts";

const callMs = 60_000;

const memorySchema = z.object({
  /** The UUID of the old OSD. */
  uuid: z.uuid(),
  /** The request for the new OSD. */
  addition: z.custom<Json>(),
  /** What the two jobs remember. `added` is set when the first has finished. */
  add: z.custom<Json>(),
  added: z.object({ warnings: z.array(z.string()) }).nullable(),
  remove: z.custom<Json>(),
});
type Memory = z.infer<typeof memorySchema>;

/** It has its own kind, because a `disk.replace` job resumes by erasing the old disk first. */
export const addFirstJob = defineJob({
  kind: addFirstKind,
  request: replacementRequest,
  result: diskEndpoints.replaceDisk.result,
  memory: memorySchema,
  needs: "ceph",
  cancellable: true,
  run: (request, tools) =>
    withoutNewCopies(tools.cluster, request.osd, tools.signal, async () => {
      const { daemon, cluster } = tools;
      const { osd, disk } = request;
      let memory = tools.memory ?? (await prepare(request, tools));
      const remember = (change: Partial<Memory>): void => {
        memory = { ...memory, ...change };
        tools.remember(memory);
      };
      if (memory.added === null) {
        if (memory.add === null && tools.isCancelled?.())
          throw new MicrocephError("CANCELLED", `the replacement of osd.${osd} was cancelled`);
        remember({});
        const { report, warnings = [] } = await addDisksJob.run(daemon, memory.addition, {
          ...tools,
          memory: memory.add,
          remember: (add) => remember({ add }),
          report: (progress, step) => tools.report(5 + Math.floor(progress / 10), step),
        });
        if (report[0]?.report !== "Success")
          throw new MicrocephError("PROGRAM_FAILED", `osd.${osd} was kept: ${report[0]?.error}`, {
            data: { osd },
          });
        remember({ added: { warnings: [...warnings] } });
      }
      const removal = { osd, uuids: [memory.uuid], bypass: false };
      const removed = await removeDiskJob
        .run(daemon, removal, {
          ...tools,
          memory: memory.remove,
          remember: (remove) => remember({ remove }),
          report: (progress, step) => tools.report(15 + Math.floor(progress * 0.85), step),
        })
        .catch((cause: unknown) => {
          const code = isMicrocephError(cause) ? cause.code : "INTERNAL";
          const hint = say`to finish the replacement, ${mayRun("removeDisk", { osd })}`;
          const message = `${disk} was added, and osd.${osd} was kept: ${messageOf(cause)}`;
          throw new MicrocephError(code, message, { cause, hint, data: { osd } });
        });
      const uuid = desiredDisks.parse(memory.add).wanted[0]?.uuid ?? null;
      const newOsd = (await listLocalOsds(daemonDepsOf(cluster))).find((one) => one.uuid === uuid)?.osd;
      const warnings = [...(memory.added?.warnings ?? []), ...(removed.warnings ?? [])];
      return { osd, path: disk, uuid, newOsd, warnings };
    }),
});

/** Runs all checks, and tests the new disk. */
async function prepare(request: DiskReplacementRequest, tools: MemberWork): Promise<Memory> {
  const call: CallOptions = { deadlineMs: callMs, signal: tools.signal };
  const { uuid, inherited, verdict } = await planAddFirst(tools.cluster, request, call);
  if (verdict.refusal !== null) throw verdict.refusal;
  const disks = await bindReplacement(request, null, inherited);
  const path = disks[0]?.path ?? request.disk;
  const deps = daemonDepsOf(tools.cluster);
  // A new disk in the same bay can have the old disk's path. The old OSD finds its disk by the label if that returns.
  if ((await deps.guard.ownerOf(path)) === `osd.${request.osd}`) {
    const absent = { role: "osd", from: path, to: `/dev/absent-osd.${request.osd}`, carrier: null } as const;
    await relinkParts(deps, osdId(request.osd), [absent]);
  }
  await proveNewDisk(tools, disks, request);
  const specs = [{ kind: "device", spec: request.disk, path }];
  const addition = z.json().parse({ specs, disks, wipe: request.wipe, ...inherited });
  return { uuid, addition, add: null, added: null, remove: null };
}
