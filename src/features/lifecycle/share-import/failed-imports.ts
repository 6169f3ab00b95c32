// The incident of an import that has failed, and the request that continues it.
import type { ReplyOf } from "#api/contract/endpoint.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { failedJobConditions } from "#features/cluster/jobs/failed-jobs.ts";
import { jobOutcomes, type MemberOutcome } from "#features/cluster/jobs/outcomes.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import { isImportInto, sharesOf } from "#features/storage/share-volumes/stored-shares.ts";
import type { Condition } from "#health/condition.ts";
import { mention, run, say, withCommand, worded } from "#health/text.ts";
import type { Call } from "#node/call.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import type { importEndpoints } from "./contract.ts";
import { importOrder, stillCompares } from "./job.ts";
import { addressOf } from "./sources.ts";

function failedImports(outcomes: readonly MemberOutcome[], share: Share): MemberOutcome[] {
  return outcomes.filter(({ state, topic }) => state === "failure" && isImportInto(share, topic.subject));
}

export function failedImportConditions(cluster: KnowsMembers): Condition[] {
  const outcomes = jobOutcomes(cluster);
  return sharesOf(cluster.document.view().services).flatMap((share) =>
    failedImports(outcomes, share).flatMap((one) => {
      const again = { name: share.name, member: one.member, needsKey: one.topic.needsKey === true };
      return failedJobConditions(one, say`To copy the remaining files, ${run("repeatImport", again)}`);
    }),
  );
}

/**
 * Whether an import compares contents if its request does not say so. Only the continuation of an interrupted import
 * does not. An import that has left files out was not interrupted, so the next import may be the last pass.
 */
export function comparesByDefault(topicKey: string | undefined, { cluster, daemon }: Call): boolean {
  const last = jobOutcomes(cluster).find(({ topic }) => topic.key === topicKey);
  const job = last && daemon.jobs.get(last.id);
  const order = importOrder.safeParse(job?.request).data;
  if (job === undefined || order === undefined) return true;
  // Only an equal order joins the running job.
  if (job.state === "running") return order.checksum;
  return (
    job.state === "success" || job.error?.code === "IMPORT_INCOMPLETE" || stillCompares(order, job.memory)
  );
}

/** An import with an incident comes before one whose failure somebody has seen. Throws NOT_FOUND. */
export async function lastFailedImport(
  share: Share,
  { cluster, daemon }: Call,
): Promise<ReplyOf<typeof importEndpoints.failedImport>> {
  const own = failedImports(jobOutcomes(cluster), share).filter(({ member }) => member.id === cluster.self);
  const last = own.findLast(({ failure }) => failure !== undefined) ?? own.at(-1);
  const job = last && daemon.jobs.get(last.id);
  const order = importOrder.safeParse(job?.request).data;
  if (order === undefined) {
    throw new MicrocephError(
      "NOT_FOUND",
      `${daemon.settings.name} has no failed import into the share ${share.name}`,
      {
        hint: worded(
          say`name the source, as in ${mention("open", { words: ["share", "import", "NAME", "SOURCE"] })}, or name the member that ran the import with --target`,
          say`start a new import${withCommand("open", { words: ["share", "import", "NAME", "SOURCE"] })}`,
        ),
      },
    );
  }
  const { source, to, movesDeleted, keepsFolders, continues } = order;
  const checksum = stillCompares(order, job?.memory);
  const choices = { checksum, move_deleted: movesDeleted, keep_folders: keepsFolders, continues };
  return {
    from: await addressOf(source),
    folder: "host" in source ? "" : source.folder.join("/"),
    to: to.join("/"),
    ...choices,
  };
}
