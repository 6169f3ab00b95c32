import { z } from "zod";
import { runAsAdmin } from "#ceph/command/admin-task.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { adminTimeoutMs, radosgwAdminOf } from "#features/access/s3/radosgw-admin.ts";
import { s3UsersOf } from "#features/access/s3/s3-users.ts";
import type { CephWork } from "#node/define-job.ts";
import { pathsOf } from "#node/runtime-of.ts";
import type { S3UserRecord } from "../catalog.ts";

type Work = Pick<CephWork, "cluster" | "signal">;

const zone = z.object({ user_uid_pool: z.string() });
const storedKeys = z.object({
  data: z.object({
    keys: z.array(z.object({ user: z.string(), access_key: z.string(), secret_key: z.string() })),
  }),
});

/**
 * Reads all S3 users. `radosgw-admin` prints only one user in each run, so one task reads what Ceph stores of all users,
 * and a previous record is repeated if those bytes are the same.
 */
export async function s3UserRecords(work: Work, previous: readonly S3UserRecord[]): Promise<S3UserRecord[]> {
  const names = (await s3UsersOf(work).list()).map(({ name }) => name);
  // The digests are taken first, so a user that changes meanwhile is read again by the next backup.
  const digests = await digestsOf(work, names).catch((error: unknown) => {
    work.signal.throwIfAborted();
    work.cluster.deps.log.warn({ error: messageOf(error) }, "could not tell which S3 users have changed");
    return new Map<string, string>();
  });
  const known = new Map(previous.map((one) => [one.name, one]));
  const records: S3UserRecord[] = [];
  for (const name of names) {
    const [digest, record] = [digests.get(name), known.get(name)];
    if (digest !== undefined && record?.digest === digest) records.push(record);
    else {
      const metadata = await radosgwAdminOf(work)(["metadata", "get", `user:${name}`], adminTimeoutMs);
      records.push({ name, metadata: z.json().parse(metadata), ...(digest && { digest }) });
    }
  }
  return records;
}

async function digestsOf(work: Work, names: readonly string[]): Promise<Map<string, string>> {
  if (names.length === 0) return new Map();
  const place = zone.parse(await radosgwAdminOf(work)(["zone", "get"], adminTimeoutMs)).user_uid_pool;
  const [pool, namespace = ""] = place.split(":");
  const task = { name: "backup.s3_users:digests", request: { pool, namespace, names } };
  const found = await runAsAdmin(pathsOf(work.cluster), task, { signal: work.signal });
  return new Map(Object.entries(z.record(z.string(), z.string()).parse(found)));
}

/** A key of the user itself, as opposed to a key of a subuser. */
export function keyIn(
  record: S3UserRecord | undefined,
): { access_key: string; secret_key: string } | undefined {
  const key = storedKeys
    .safeParse(record?.metadata)
    .data?.data.keys.find(({ user }) => user === record?.name);
  return key && { access_key: key.access_key, secret_key: key.secret_key };
}
