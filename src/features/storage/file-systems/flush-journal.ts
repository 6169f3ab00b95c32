import { z } from "zod";
import { askAdminSocket } from "../../../ceph/command/admin-socket.ts";
import type { CephCommands } from "../../../ceph/command/commands.ts";
import { parseAnswer } from "../../../ceph/command/schemas.ts";
import { isMicrocephError, MicrocephError } from "../../../errors/microceph-error.ts";
import type { ReconcilerFactory } from "../../../node/member/reconciler.ts";
import { commandsOf } from "../../../node/runtime-of.ts";
import { fileSystemsOf } from "./file-systems.ts";

/** Shorter than the usual standby timers of hard disks, so the disks are still awake from the change that is flushed. */
const intervalMs = 5 * 60_000;
/** Flushing a long journal to hard disks takes minutes. */
const flushMs = 600_000;

/** `evadd` counts the events that the server has added. A server without a rank has no such counters. */
const countersSchema = z.object({ mds_log: z.object({ evadd: z.number(), wrpos: z.number() }).optional() });
const resultSchema = z.object({ return_code: z.int() });

/** Writes the changes that exist only in a metadata server's journal to the directories. Throws CEPH_REFUSED. */
export async function flushJournal(
  ceph: Pick<CephCommands, "run">,
  server: string,
  signal: AbortSignal,
): Promise<void> {
  // The admin socket would answer no other request during the flush.
  const answer = await ceph.run(["tell", `mds.${server}`, "flush", "journal"], {
    deadlineMs: flushMs,
    signal,
  });
  const { return_code: code } = parseAnswer("flush journal", resultSchema, answer);
  if (code !== 0)
    throw new MicrocephError("CEPH_REFUSED", `mds.${server} could not flush its journal (error ${code})`);
}

/**
 * Ceph trims a journal only by its size, so a quiet file system's journal holds the only record of weeks of changes.
 * Each member flushes the journal of its own metadata server, which limits what damage to the journal can destroy.
 * While nothing changes, this only reads counters from the server's memory.
 */
export const flushChangedJournal: ReconcilerFactory = (member) => {
  let dueAt = Number.NEGATIVE_INFINITY;
  /** The journal's end after the last flush that left no change in it. Ceph's count of its events (`ev`) can be too high. */
  let flushedPosition: number | undefined;
  const readCounters = async (signal: AbortSignal) => {
    const socket = member.deps.cephNode.deps.paths.adminSocket("mds", member.handle);
    const request = { prefix: "perf dump", logger: "mds_log" };
    const answer = await askAdminSocket(socket, request, { signal }).catch((error: unknown) => {
      if (isMicrocephError(error, "CEPH_DAEMON_DOWN")) return {};
      throw error;
    });
    return parseAnswer("perf dump", countersSchema, answer).mds_log;
  };
  const run = async (signal: AbortSignal): Promise<void> => {
    const { cephView, deps, handle } = member;
    if (deps.steadyNow() < dueAt || !cephView.answers) return;
    dueAt = deps.steadyNow() + intervalMs;
    const before = await readCounters(signal);
    if (before === undefined || before.wrpos === flushedPosition) return;
    const ceph = commandsOf(member);
    const fileSystems = await fileSystemsOf(ceph, { deadlineMs: 30_000, signal });
    const served = fileSystems.find(({ active }) => active.includes(handle));
    // A standby-replay daemon restarts if the part of the journal that it is reading is trimmed.
    if (served === undefined || served.servers.some(({ state }) => state === "up:standby-replay")) return;
    await flushJournal(ceph, handle, signal);
    const after = await readCounters(signal);
    // The flush itself adds one event, the map of subtrees. Any other event may have come too late for the flush.
    if (after?.evadd === before.evadd + 1) flushedPosition = after.wrpos;
  };
  return [{ triggers: [], failureMessage: "could not flush the journal of the metadata server", run }];
};
