import { rm } from "node:fs/promises";
import { type Duplex, duplexPair } from "node:stream";
import { z } from "zod";
import { kinds, rebuildBody } from "#control/decisions.ts";
import { contributeMaps, type GatherMaps } from "#control/monitors/rebuild.ts";
import { receiveStore, sendKeepalive, sendStore } from "#control/monitors/store-transfer.ts";
import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { type EntryId, entryId, osdId, type PeerId } from "#ids/ids.ts";
import { PeriodicTask } from "#process/periodic-task.ts";
import { confirmSomewhere } from "../leading/confirm.ts";
import type { MemberContext } from "../member-context.ts";

const service = "osd-maps";
/** How long this node waits until the decision to rebuild the monitors appears in its copy of the journal. */
const decisionWaitMs = 15_000;
const keepaliveIntervalMs = 10_000;

const requestSchema = z.object({ entry: z.string().transform((value) => entryId(value)) });
const replySchema = z.discriminatedUnion("ok", [
  z.object({
    ok: z.literal(true),
    osds: z.array(
      z
        .int()
        .min(0)
        .transform((id) => osdId(id)),
    ),
    left: z.array(z.string().max(1000)).max(10_000),
  }),
  z.object({ ok: z.literal(false), code: z.string().max(64), message: z.string().max(2000) }),
]);

/**
 * Returns a function that adds the OSD maps stored on one host's OSDs to a monitor database that is being rebuilt. The
 * database is sent to that host, which adds its maps and sends the database back.
 */
export function mapGatherer(runtime: Pick<MemberContext, "deps" | "mesh" | "self">): GatherMaps {
  return async (peer, entry, store, signal) => {
    if (peer === runtime.self) return contributeMaps(runtime.deps.cephNode, store, signal);
    const stream = await runtime.mesh.openTunnel(peer, service, signal);
    const end = (): void => void stream.destroy();
    signal.addEventListener("abort", end);
    try {
      await sendStore(stream, store, { entry });
      const reply = replySchema.parse(await receiveStore(stream, store));
      if (reply.ok) return reply;
      const code = reply.code === "RECOVERY_REFUSED" ? reply.code : "PROGRAM_FAILED";
      throw new MicrocephError(code, reply.message);
    } catch (error) {
      signal.throwIfAborted();
      if (error instanceof MicrocephError) throw error;
      throw new MicrocephError("PEER_UNREACHABLE", `${peer}: ${messageOf(error)}`, { cause: error });
    } finally {
      signal.removeEventListener("abort", end);
      stream.destroy();
    }
  };
}

/**
 * Offers the maps and keys of this node's OSDs, only to the member that a decision has chosen to rebuild the
 * monitors. One request is served at a time.
 * @returns a function that withdraws the offer
 */
export function offerMaps(runtime: MemberContext): () => void {
  const { mesh, deps } = runtime;
  let busy = false;
  return mesh.offerTunnel(service, (from) => {
    if (busy)
      throw new MicrocephError(
        "RECOVERY_REFUSED",
        "this node is already sending its OSDs' cluster maps for another rebuild of the monitors",
      );
    busy = true;
    const [ours, theirs] = duplexPair();
    serve(runtime, from, ours)
      .catch((error) =>
        deps.log.warn({ from, error: messageOf(error) }, "could not send the cluster maps from the OSDs"),
      )
      .finally(() => {
        busy = false;
        ours.destroy();
      });
    return theirs;
  });
}

async function serve(runtime: MemberContext, from: PeerId, stream: Duplex): Promise<void> {
  const { cephNode } = runtime.deps;
  const store = cephNode.deps.paths.rebuild;
  const gone = new AbortController();
  stream.on("error", () => undefined);
  stream.once("close", () => gone.abort());
  const keepalive = new PeriodicTask(() => sendKeepalive(stream).catch(() => undefined));
  keepalive.start(keepaliveIntervalMs);
  try {
    const check = (note: unknown): Promise<void> =>
      mayAsk(runtime, from, requestSchema.parse(note).entry, gone.signal);
    await receiveStore(stream, store, check);
    const { osds, left } = await contributeMaps(cephNode, store, gone.signal);
    void keepalive.stop();
    await sendStore(stream, store, { ok: true, osds: [...osds], left: [...left] });
  } catch (error) {
    void keepalive.stop();
    const code = isMicrocephError(error) ? error.code : "INTERNAL";
    const message = messageOf(error);
    await rm(store, { recursive: true, force: true });
    await sendStore(stream, store, { ok: false, code, message: message.slice(0, 2000) });
    throw error;
  } finally {
    void keepalive.stop();
    await rm(store, { recursive: true, force: true });
    await new Promise<void>((resolve) => stream.end(() => resolve()));
  }
}

/**
 * Throws RECOVERY_REFUSED unless a voter confirms an open decision that lets the member `from` collect this
 * node's maps.
 */
async function mayAsk(runtime: MemberContext, from: PeerId, id: EntryId, signal: AbortSignal): Promise<void> {
  const end = performance.now() + decisionWaitMs;
  let entry = runtime.journal.entry(id);
  while (entry === undefined && performance.now() < end) {
    await runtime.deps.events.next(signal, 500);
    entry = runtime.journal.entry(id);
  }
  const body = entry?.kind === kinds.rebuild ? rebuildBody.parse(entry.body) : undefined;
  const isAsked = body?.hosts.some(({ peer }) => peer === runtime.self) ?? false;
  if (entry === undefined || body?.builder !== from || !isAsked) {
    throw new MicrocephError(
      "RECOVERY_REFUSED",
      "the request for the OSDs' cluster maps was refused, because the requesting member was not chosen to rebuild the monitors",
    );
  }
  if (!(await confirmSomewhere(runtime, entry, signal))) {
    throw new MicrocephError("RECOVERY_REFUSED", `decision ${id} has already been completed or cancelled`);
  }
}
