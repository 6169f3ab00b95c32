import { z } from "zod";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { authorityIn } from "#features/cluster/certificates/gateway-certificate.ts";
import { readCertificate } from "#features/cluster/certificates/gateway-store.ts";
import { run, say, toSee, withCommand, worded } from "#health/text.ts";
import { hostPort } from "#ids/host-port.ts";
import type { Call } from "#node/call.ts";
import { defineJob } from "#node/define-job.ts";
import type { JobTools } from "#node/jobs.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { activeVirtualIp } from "#node/services/active-virtual-ip.ts";
import { placedOn, placedReport, specOf, virtualIpOf } from "#node/services/placed-report.ts";
import { type BucketStats, bucketRow, bucketStats, qualifiedName } from "./bucket-stats.ts";
import { type S3Bucket, type S3User, type S3UserRow, s3Endpoints } from "./contract.ts";
import { s3Kind } from "./kind.ts";
import { holdsVersions, lockRemedy, usesObjectLock } from "./object-lock.ts";
import { adminTimeoutMs, hasGateway, type RadosgwAdmin, radosgwAdminOf } from "./radosgw-admin.ts";
import { removeBucket } from "./remove-bucket.ts";
import { commonCertificate, isLoopback } from "./spec.ts";

const userSchema = z.object({
  user_id: z.string(),
  display_name: z.string().default(""),
  /** Ceph sorts the keys by `access_key`, and reports `create_date` in UTC. */
  keys: z
    .array(z.object({ access_key: z.string(), secret_key: z.string(), create_date: z.string().default("") }))
    .default([]),
  swift_keys: z.array(z.object({ user: z.string(), secret_key: z.string() })).default([]),
  subusers: z.array(z.object({ id: z.string() })).default([]),
});

/** Manages the users and buckets of the S3 gateways through radosgw-admin(8). Throws GATEWAY_NEEDED. */
export class S3Users {
  readonly #run: RadosgwAdmin;
  readonly #endpoints: () => string[];
  readonly #httpEndpoints: () => string[];
  readonly #authority: () => Promise<string[] | undefined>;

  constructor(
    run: RadosgwAdmin,
    endpoints: () => string[],
    authority: () => Promise<string[] | undefined> = async () => undefined,
    httpEndpoints: () => string[] = () => [],
  ) {
    this.#httpEndpoints = httpEndpoints;
    this.#authority = authority;
    this.#run = run;
    this.#endpoints = endpoints;
  }

  #admin(args: readonly string[], user = ""): Promise<unknown> {
    return this.#run(args, adminTimeoutMs).catch((error: unknown) => {
      throw refusal(error, user) ?? error;
    });
  }

  async list(): Promise<S3UserRow[]> {
    const names = z.array(z.string()).parse(await this.#admin(["user", "list"]));
    return names.sort().map((name) => ({ name }));
  }

  /** Throws NOT_FOUND. */
  async get(name: string): Promise<S3User> {
    return this.#user(["user", "info"], name);
  }

  /**
   * With `swift`, also creates a Swift key. If the call is interrupted before that, `newSwiftKey` creates it. Throws
   * NAME_TAKEN, USAGE.
   */
  async create(name: string, displayName: string, swift: boolean): Promise<S3User> {
    const tenant = /^([^$]*)\$/.exec(name)?.[1] ?? "";
    if (/\W/.test(tenant)) {
      throw new MicrocephError(
        "USAGE",
        `the part before $ names a tenant, and ${tenant} is not a valid tenant`,
        {
          hint: "Choose a name without $, or use only the letters a to z, digits and underscores before it.",
        },
      );
    }
    const created = await this.#user(["user", "create"], name, `--display-name=${displayName}`);
    return swift ? this.newSwiftKey(name) : created;
  }

  /** The new key comes last, even if a clock was wrong. Throws NOT_FOUND. */
  async addKey(name: string): Promise<S3User> {
    // `key create` also fails for an unknown user, but with a message that is not recognised as NOT_FOUND.
    const before = (await this.get(name)).keys.map(({ access_key }) => access_key);
    const user = await this.#user(
      ["key", "create"],
      name,
      "--key-type=s3",
      "--gen-access-key",
      "--gen-secret",
    );
    const rank = ({ access_key }: S3User["keys"][number]): number => (before.includes(access_key) ? 0 : 1);
    return { ...user, keys: user.keys.toSorted((a, b) => rank(a) - rank(b)) };
  }

  /** Throws NOT_FOUND, USAGE. */
  async removeKey(name: string, accessKey: string): Promise<S3User> {
    const { keys } = await this.get(name);
    if (!keys.some(({ access_key }) => access_key === accessKey)) {
      throw new MicrocephError("NOT_FOUND", `the S3 user ${name} has no key ${accessKey}`, {
        hint: toSee("the user's keys", "open", { words: ["s3", "user", "key", name] }),
      });
    }
    if (keys.length === 1) {
      throw new MicrocephError(
        "USAGE",
        `${accessKey} is the only key of ${name}, and the cluster needs a key to back up and configure that user's buckets`,
        {
          hint: say`create another key${withCommand("open", { words: ["s3", "user", "key", name, "--new"] })}, and then remove this key`,
        },
      );
    }
    return this.#user(["key", "rm"], name, "--key-type=s3", `--access-key=${accessKey}`);
  }

  /**
   * Swift authenticates a user through a subuser, which has one key. The previous key stops working. Throws NOT_FOUND.
   */
  async newSwiftKey(name: string): Promise<S3User> {
    const { subusers } = userSchema.parse(await this.#admin(["user", "info", `--uid=${name}`], name));
    const swift = `${name}:swift`;
    const args = subusers.some(({ id }) => id === swift)
      ? ["key", "create"]
      : ["subuser", "create", "--access=full"];
    return this.#user(args, name, `--subuser=${swift}`, "--key-type=swift", "--gen-secret");
  }

  /** Refuses a removal that would fail, before its job starts. Throws NOT_FOUND, USER_HAS_BUCKETS. */
  async checkRemoval(name: string, purgeData: boolean): Promise<void> {
    await this.#removableBuckets(name, purgeData);
  }

  /**
   * Removes the buckets one by one, and then the user. An interrupted removal continues when it is run again. Throws
   * USER_HAS_BUCKETS, and as `removeBucket`.
   */
  async remove(name: string, purgeData: boolean, report: JobTools["report"]): Promise<S3UserRow> {
    try {
      const buckets = await this.#removableBuckets(name, purgeData);
      for (const [done, stats] of buckets.entries()) {
        await removeBucket(
          this.#run,
          { name: qualifiedName(stats), marker: stats.marker, purgeData },
          (percent, step) => report(Math.floor((90 * (done + percent / 100)) / buckets.length), step),
        );
      }
      report(90, `removing ${name}`);
      // With Ceph's `--purge-data`, this would also delete the locked objects of a bucket that was created meanwhile.
      await this.#admin(["user", "rm", `--uid=${name}`], name);
    } catch (error) {
      // An earlier run of this job has already removed the user.
      if (!isMicrocephError(error, "NOT_FOUND")) throw error;
    }
    return { name };
  }

  /** The user's buckets, if all of them may be deleted. Throws NOT_FOUND, USER_HAS_BUCKETS. */
  async #removableBuckets(name: string, purgeData: boolean): Promise<BucketStats[]> {
    await this.#admin(["user", "info", `--uid=${name}`], name);
    const listed = z.array(bucketStats).parse(await this.#admin(["bucket", "stats", `--uid=${name}`], name));
    // For a user in an account, Ceph lists the account's buckets.
    const buckets = listed.filter(({ owner }) => owner === name);
    if (!purgeData && buckets.length > 0) throw hasBuckets(name);
    const withLock: BucketStats[] = [];
    const locked: string[] = [];
    for (const stats of buckets) {
      if (!(await usesObjectLock(this.#run, stats))) continue;
      withLock.push(stats);
      if (await holdsVersions(this.#run, stats)) locked.push(qualifiedName(stats));
    }
    // Ceph may still refuse to remove a bucket with object lock. That must happen before any object is deleted.
    if (locked.length === 0) return [...withLock, ...buckets.filter((stats) => !withLock.includes(stats))];
    throw new MicrocephError(
      "USER_HAS_BUCKETS",
      `the S3 user ${name} has buckets that use object lock and still hold objects or delete markers: ${locked.join(", ")}`,
      { hint: `--delete-objects cannot be used for these buckets. ${lockRemedy}`, data: { buckets: locked } },
    );
  }

  /** The buckets of all users, or those that the arguments select. */
  async buckets(args: readonly string[] = []): Promise<S3Bucket[]> {
    const stats = z.array(bucketStats).parse(await this.#admin(["bucket", "stats", ...args]));
    return stats.map(bucketRow).sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** Runs a command that prints the user. */
  async #user(command: readonly string[], name: string, ...flags: string[]): Promise<S3User> {
    // The certificate is read first, so that its failure cannot hide a key that has been created.
    const authority = await this.#authority();
    const answer = await this.#admin([...command, `--uid=${name}`, ...flags], name);
    const { user_id, display_name, keys, swift_keys } = userSchema.parse(answer);
    const http_endpoints = this.#httpEndpoints();
    return {
      name: user_id,
      display_name,
      endpoints: this.#endpoints(),
      ...(http_endpoints.length > 0 && { http_endpoints }),
      keys: keys
        .toSorted((a, b) => a.create_date.localeCompare(b.create_date))
        .map(({ access_key, secret_key }) => ({ access_key, secret_key })),
      swift_keys,
      ...(authority && { authority }),
    };
  }
}

/** Each method of the result throws GATEWAY_NEEDED if no gateway is deployed. */
export function s3UsersOf(call: Pick<Call, "cluster" | "signal">): S3Users {
  return new S3Users(
    radosgwAdminOf(call),
    () => endpoints(call.cluster),
    () => gatewayAuthority(call),
    () => httpEndpoints(call.cluster),
  );
}

/** The lines of the authority's certificate; undefined unless the gateways use the cluster's authority. */
async function gatewayAuthority({
  cluster,
  signal,
}: Pick<Call, "cluster" | "signal">): Promise<string[] | undefined> {
  const spec = specOf(cluster, s3Kind);
  const digest = spec === null ? undefined : commonCertificate(spec);
  if (digest === undefined) return undefined;
  const pair = await readCertificate(commandsOf(cluster), digest, { deadlineMs: adminTimeoutMs, signal });
  return pair && authorityIn(pair.certificate)?.trim().split("\n");
}

/** The job of `s3 user remove`. */
export const removeS3UserJob = defineJob({
  kind: "s3.user.remove",
  request: z.object({ user: z.string(), purgeData: z.boolean() }),
  result: s3Endpoints.removeS3User.result,
  needs: "ceph",
  run: ({ user, purgeData }, work) => s3UsersOf(work).remove(user, purgeData, work.report),
});

const hasBuckets = (user: string): MicrocephError =>
  new MicrocephError("USER_HAS_BUCKETS", `the S3 user ${user} has buckets`);

/** Translates the message of a failed `radosgw-admin` into one of our errors; null if the message is not recognised. */
function refusal(error: unknown, user: string): MicrocephError | null {
  if (!isMicrocephError(error, "PROGRAM_FAILED")) return null;
  const message = error.message;
  if (/no user info saved|user does not exist/.test(message))
    return new MicrocephError("NOT_FOUND", `there is no S3 user ${user}`, {
      hint: worded(
        say`to see the users, ${run("open", { words: ["s3", "user", "list"] })}. To create this one, ${run("open", { words: ["s3", "user", "add", user] })}`,
        toSee("the users", "open", { words: ["s3", "user", "list"] }),
      ),
    });
  if (/user: .+ exists/s.test(message))
    return new MicrocephError("NAME_TAKEN", `the S3 user ${user} already exists`);
  if (/must specify purge data/.test(message)) return hasBuckets(user);
  return null;
}

/** Lists the S3 gateways' URLs. If the virtual IP forwards requests to a gateway, its URL comes first. */
export function endpoints(cluster: Call["cluster"]): string[] {
  const virtualIp = activeVirtualIp(cluster);
  const holders = virtualIp?.services.includes(s3Kind.type) && hasGateway(cluster) ? virtualIp.nodes : [];
  const nodes = [...holders, ...placedReport(cluster, s3Kind).nodes];
  return [
    ...new Set(nodes.flatMap(({ url, state }) => (url?.startsWith("http") && state === "placed" ? url : []))),
  ];
}

/** The unencrypted counterparts of the HTTPS endpoints, for devices that cannot import a certificate. */
function httpEndpoints(cluster: Call["cluster"]): string[] {
  const virtualIp = virtualIpOf(cluster);
  const plainPorts = new Map<string | null, number>();
  for (const [{ id }, gateway] of placedOn(cluster, s3Kind)) {
    if (gateway === undefined || gateway.config.port === null) continue;
    const { port, bind } = gateway.config;
    plainPorts.set(bind ?? cluster.publicAddress(id), port);
    if (virtualIp !== null && !isLoopback(bind))
      plainPorts.set(virtualIp.address, virtualIp.ports[0] ?? port);
  }
  return endpoints(cluster).flatMap((url) => {
    const host = /^https:\/\/\[?(.+?)\]?:\d+$/.exec(url)?.[1] ?? "";
    const port = plainPorts.get(host);
    return port === undefined ? [] : `http://${hostPort(host, port)}`;
  });
}
