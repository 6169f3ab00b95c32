import { z } from "zod";
import type { Shape } from "#api/contract/shape.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { shareOfJob } from "#features/access/shares/checks.ts";
import { pendingBinAdvice } from "#features/access/shares/share-text.ts";
import { accountsOf } from "#features/access/users/accounts.ts";
import { jobOutcomes } from "#features/cluster/jobs/outcomes.ts";
import { smbAccessOf } from "#features/storage/share-volumes/rights.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import { idOfShare, importSubject, shareWithId } from "#features/storage/share-volumes/stored-shares.ts";
import { writableBytes } from "#features/storage/snapshots/restoring/restore-space.ts";
import { inTerminal, overview, say, toSee, withCommand } from "#health/text.ts";
import { formatBytes } from "#ids/byte-size.ts";
import { counted } from "#ids/counted.ts";
import { jsonIn } from "#ids/json.ts";
import { type CephWork, defineJob, type Remembers } from "#node/define-job.ts";
import type { JobTopic } from "#node/jobs.ts";
import { PeriodicTask } from "#process/periodic-task.ts";
import { retryWhile } from "#process/wait-until.ts";
import {
  type ImportOutcome,
  type ImportResult,
  importEndpoints,
  importOutcome,
  importPlan,
} from "./contract.ts";
import { runTask } from "./import-task.ts";
import { outcomeText } from "./import-text.ts";
import { type Credentials, credentials, digestOf, identityOf, importSource, sourceTitle } from "./sources.ts";

const callTimeoutMs = 15_000;
const stopPollMs = 1_000;
/** After a power cut, the old NAS or the disk may need longer to return than this host. */
const resumePatienceMs = 600_000;

export const importOrder = z.object({
  name: z.string(),
  id: z.string().exactOptional(),
  /** The subject of the earlier imports, if the share has been renamed since. */
  subject: z.string().optional(),
  /** Tells the share from a later one with the same name. */
  createdAt: z.string(),
  source: importSource,
  to: z.array(z.string()),
  checksum: z.boolean(),
  copies: z.boolean(),
  movesDeleted: z.boolean().optional(),
  continues: z.string().optional(),
  keepsFolders: z.boolean().optional(),
  needsKey: z.boolean().optional(),
});
type Order = Shape<typeof importOrder>;

export function topicOf(order: Order): JobTopic {
  const { name, source, to, needsKey = false } = importOrder.parse(order);
  const subject = order.subject ?? importSubject(order);
  const title = `The import from ${sourceTitle(source)} into the share ${name}`;
  return { key: digestOf([subject, identityOf(source), source.folder, to]), subject, title, needsKey };
}

/** A job's record must not contain a password, so the monitors keep it until the job ends. */
function credentialsKey(order: Order, { cluster }: Pick<CephWork, "cluster">): string {
  return `microceph/imports/${digestOf([cluster.self, importOrder.parse(order)])}/credentials`;
}

/** The value is encoded, because the monitors' client would parse JSON. */
export function storeCredentials(
  order: Order,
  secrets: Credentials,
  call: Pick<CephWork, "cluster" | "ceph" | "signal">,
): Promise<void> {
  const encoded = Buffer.from(JSON.stringify(secrets)).toString("base64");
  return call.ceph.setSecret(credentialsKey(order, call), encoded, {
    deadlineMs: callTimeoutMs,
    signal: call.signal,
  });
}

const importMemory = z.object({
  hasBegun: z.literal(true),
  /** The import began with nothing to compare, and has itself verified every file that it finds later. */
  isFirst: z.literal(true).exactOptional(),
});

/** Whether the continuation of an import with this memory compares the contents of unchanged files. */
export function stillCompares({ checksum }: Pick<Order, "checksum">, memory: unknown): boolean {
  return checksum && !importMemory.safeParse(memory).data?.isFirst;
}

export const importJob = defineJob({
  kind: "share.import",
  request: importOrder,
  result: importEndpoints.importShare.result,
  memory: importMemory,
  needs: "ceph",
  cancellable: true,
  topic: (order) => (order.copies ? topicOf(order) : null),
  run: async (order, work): Promise<ImportResult> => {
    const { cluster, ceph, signal } = work;
    const [key, call] = [credentialsKey(order, work), { deadlineMs: callTimeoutMs, signal }];
    const isShareGone = (): boolean =>
      shareWithId(cluster.document.view().services, idOfShare(order))?.createdAt !== order.createdAt;
    const stop = new AbortController();
    const check = (): void => {
      if (work.isCancelled?.())
        stop.abort(
          new MicrocephError("CANCELLED", "the import was cancelled. The files that have arrived are kept"),
        );
      if (isShareGone())
        stop.abort(new MicrocephError("NOT_FOUND", `the share ${order.name} was removed during the import`));
    };
    const watch = new PeriodicTask(check).start(stopPollMs);
    try {
      check();
      const encoded = "host" in order.source ? await ceph.secret(key, call) : undefined;
      const secrets = credentials.parse(jsonIn(Buffer.from(encoded ?? "", "base64").toString()) ?? {});
      return await runImport(order, secrets, { ...work, signal: AbortSignal.any([signal, stop.signal]) });
    } catch (error) {
      throw stop.signal.reason ?? error;
    } finally {
      void watch.stop();
      // A daemon that stops needs the credentials when it resumes the job.
      if ("host" in order.source && !signal.aborted)
        await ceph.removeSecret(key, call).catch(() => undefined);
    }
  },
});

const measured = z.object({ plan: importPlan, needed: z.number(), used: z.number(), pool: z.string() });

async function runImport(
  order: Order,
  secrets: Credentials,
  work: CephWork & Remembers<z.infer<typeof importMemory>>,
): Promise<ImportResult> {
  const { report, signal, isResumed } = work;
  const share = shareOfJob(work.cluster, order);
  const {
    source,
    to,
    movesDeleted = false,
    keepsFolders = false,
    continues = null,
  } = importOrder.parse(order);
  const checksum = stillCompares(order, work.memory);
  const places = { source, secrets, share, to, checksum, movesDeleted, keepsFolders, continues };
  report(0, `connecting to ${sourceTitle(source)}`);
  const measure = (): Promise<unknown> =>
    runTask("plan", places, work, ({ listed }) => [1, `listed ${counted(listed ?? 0, "file")}`]);
  const mayReturn = (error: unknown): boolean => isResumed && isMicrocephError(error, "IMPORT_SOURCE_FAILED");
  const space = measured.parse(
    await retryWhile(mayReturn, measure, { deadlineMs: resumePatienceMs, intervalMs: 10_000, signal }),
  );
  const { plan } = space;
  await requireSpace(share, space, work);
  if (!order.copies) {
    const last = jobOutcomes(work.cluster).find(({ topic }) => topic.key === topicOf(order).key);
    const readers = accountsOf(work.cluster.document.view().services).flatMap((account) =>
      smbAccessOf(share, account) === null ? [] : account.name,
    );
    return {
      plan: { ...plan, readers, ...(last?.state === "failure" && { is_unfinished: true }) },
      outcome: null,
    };
  }

  if (work.memory === null)
    work.remember({ hasBegun: true, ...(checksum && plan.unknown.files === 0 && { isFirst: true }) });
  const total = {
    files: plan.new.files + plan.changed.files,
    bytes: plan.new.bytes + plan.changed.bytes + plan.unknown.bytes,
  };
  // A new file takes about as long as this much data.
  const effort = ({ files, bytes }: typeof total): number => bytes + files * 512 * 1024;
  const outcome = importOutcome.parse(
    await runTask("copy", places, work, ({ copied = { files: 0, bytes: 0 } }) => [
      2 + Math.floor(97 * Math.min(1, effort(copied) / Math.max(1, effort(total)))),
      `imported ${copied.files} of ${counted(total.files, "file")} (${formatBytes(copied.bytes)} of ${formatBytes(total.bytes)})`,
    ]),
  );
  requireComplete(outcome);
  return { plan, outcome };
}

/** Throws IMPORT_INCOMPLETE, so that nobody erases the source because of a success. */
function requireComplete(outcome: ImportOutcome): void {
  if (outcome.missing > 0) throw new MicrocephError("IMPORT_INCOMPLETE", outcomeText(outcome));
}

/** A full cluster blocks every client's writes, so an import that cannot fit does not begin. Throws IMPORT_REFUSED. */
async function requireSpace(
  { name, quotaBytes, pendingRecycle }: Share,
  { plan, needed, used, pool }: z.output<typeof measured>,
  { daemon, signal }: CephWork,
): Promise<void> {
  if (needed === 0) return;
  const free = (await writableBytes(daemon, signal))[pool];
  if (free === undefined) {
    throw new MicrocephError("IMPORT_REFUSED", `the free space of the pool ${pool} is unknown`, {
      hint: say`follow the advice of ${overview} if {the pool has unavailable data|data is unavailable}, and run the import again`,
    });
  }
  if (needed > free) {
    throw new MicrocephError(
      "IMPORT_REFUSED",
      `the import needs ${formatBytes(needed)}, but the cluster can store only ${formatBytes(free)} more`,
      { hint: say`add a disk, or import a smaller folder. ${toSee("the free space", "showCapacity")}` },
    );
  }
  const total = used + plan.new.bytes + plan.changed.bytes;
  if (quotaBytes === null || total <= quotaBytes) return;
  const gibibytes = Math.ceil((used + needed) / 1024 ** 3);
  throw new MicrocephError(
    "IMPORT_REFUSED",
    `the import would bring the share ${name} to ${formatBytes(total)}, but its quota is ${formatBytes(quotaBytes)}`,
    {
      hint: say`raise the quota${withCommand("raiseShareQuota", { name, size: `${gibibytes}G` })}.${inTerminal(say`${pendingBinAdvice(name, pendingRecycle?.rule)}`)}`,
    },
  );
}
