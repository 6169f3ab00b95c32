import { z } from "zod";
import { adminConnection } from "../../ceph/command/rbd.ts";
import { isMicrocephError, MicrocephError } from "../../errors/microceph-error.ts";
import type { Call } from "../../node/call.ts";
import { defineJob } from "../../node/define-job.ts";
import type { JobTools } from "../../node/jobs.ts";
import type { MemberContext } from "../../node/member/member-context.ts";
import { activeVirtualIp, placedOn, placedReport } from "../../node/services/placed-report.ts";
import { runProgram } from "../../process/run-program.ts";
import type { S3Bucket, S3User, S3UserRow } from "./contract.ts";
import { s3Kind } from "./kind.ts";

const callMs = 100_000;
/** Of one bucket with all that is in it; then what is left is counted, and it goes on where it was. */
const roundMs = 120_000;

const shownUser = z.object({
  user_id: z.string(),
  display_name: z.string().default(""),
  keys: z.array(z.object({ access_key: z.string(), secret_key: z.string() })).default([]),
  swift_keys: z.array(z.object({ user: z.string(), secret_key: z.string() })).default([]),
  subusers: z.array(z.object({ id: z.string() })).default([]),
});
const shownBucket = z.object({
  bucket: z.string(),
  owner: z.string().default(""),
  usage: z
    .record(
      z.string(),
      z.object({ size_actual: z.number().default(0), num_objects: z.number().default(0) }).loose(),
    )
    .default({}),
});

/** Run `radosgw-admin` and read the JSON that it prints. */
export type AskGateways = (words: readonly string[], deadlineMs: number) => Promise<unknown>;

/** Users and buckets of the S3 gateways, by `radosgw-admin` (radosgw-admin(8)). Throws GATEWAY_NEEDED. */
export class S3Users {
  readonly #run: AskGateways;
  readonly #endpoints: () => string[];

  constructor(run: AskGateways, endpoints: () => string[]) {
    this.#run = run;
    this.#endpoints = endpoints;
  }

  #ask(words: readonly string[], user = ""): Promise<unknown> {
    return this.#run(words, callMs).catch((error: unknown) => {
      throw refusal(error, user) ?? error;
    });
  }

  async list(): Promise<S3UserRow[]> {
    const names = z.array(z.string()).parse(await this.#ask(["user", "list"]));
    return names.sort().map((name) => ({ name }));
  }

  /** Throws NOT_FOUND. */
  async get(name: string): Promise<S3User> {
    return this.#user(["user", "info"], name);
  }

  /** With `swift` also a key for Swift: cut off before it, `newSwiftKey` makes that. Throws NAME_TAKEN. */
  async create(name: string, displayName: string, swift: boolean): Promise<S3User> {
    const made = await this.#user(["user", "create"], name, `--display-name=${displayName}`);
    return swift ? this.newSwiftKey(name) : made;
  }

  /** Throws NOT_FOUND. */
  async addKey(name: string): Promise<S3User> {
    // `key create` makes a user that is not there no key, but says so in words of its own.
    await this.get(name);
    return this.#user(["key", "create"], name, "--key-type=s3", "--gen-access-key", "--gen-secret");
  }

  /** Swift knows a user by a subuser of his, which has one key: the one that was there no longer works. Throws NOT_FOUND. */
  async newSwiftKey(name: string): Promise<S3User> {
    const { subusers } = shownUser.parse(await this.#ask(["user", "info", `--uid=${name}`], name));
    const swift = `${name}:swift`;
    const words = subusers.some(({ id }) => id === swift)
      ? ["key", "create"]
      : ["subuser", "create", "--access=full"];
    return this.#user(words, name, `--subuser=${swift}`, "--key-type=swift", "--gen-secret");
  }

  /** Refuse at once what a removal could not do. Throws NOT_FOUND, USER_HAS_BUCKETS. */
  async checkRemoval(name: string, purgeData: boolean): Promise<void> {
    await this.get(name);
    if (!purgeData && (await this.#bucketsOf(name)).length > 0) throw hasBuckets(name);
  }

  /**
   * Bucket after bucket, and then the user: cut off anywhere, it goes on where it was. Throws USER_HAS_BUCKETS,
   * DEADLINE_EXCEEDED when no object went in one round.
   */
  async remove(name: string, purgeData: boolean, report: JobTools["report"]): Promise<S3UserRow> {
    try {
      // Another tenant may have a bucket of the same name: whose is which, `user rm` knows.
      if (purgeData)
        await (name.includes("$") ? this.#purge(name, report) : this.#removeBuckets(name, report));
      report(90, `removing ${name}`);
      // A bucket may have been made meanwhile.
      await this.#ask(["user", "rm", `--uid=${name}`, ...(purgeData ? ["--purge-data"] : [])], name);
    } catch (error) {
      // By the run before this one.
      if (!isMicrocephError(error, "NOT_FOUND")) throw error;
    }
    return { name };
  }

  async #purge(name: string, report: JobTools["report"]): Promise<void> {
    const left = async (): Promise<number | undefined> => {
      const buckets = await this.buckets([`--uid=${name}`]);
      return buckets.length === 0 ? undefined : buckets.reduce((sum, { objects }) => sum + objects, 0);
    };
    if ((await left()) === undefined) return;
    await this.#inRounds(["user", "rm", `--uid=${name}`, "--purge-data"], left, (objects) =>
      report(0, `${objects} objects of ${name} are left`),
    );
  }

  async #removeBuckets(name: string, report: JobTools["report"]): Promise<void> {
    const buckets = await this.#bucketsOf(name);
    for (const [done, bucket] of buckets.entries()) {
      const tell = (text: string): void => report(Math.floor((90 * done) / buckets.length), text);
      tell(`removing bucket ${bucket} (${done + 1} of ${buckets.length})`);
      const left = async (): Promise<number | undefined> =>
        (await this.buckets([`--uid=${name}`])).find((one) => one.name === bucket)?.objects;
      await this.#inRounds(["bucket", "rm", `--bucket=${bucket}`, "--purge-objects"], left, (objects) =>
        tell(`${objects} objects are left in bucket ${bucket}`),
      );
    }
  }

  /** As often as fewer objects are `left` after it; undefined: what it removes is gone. */
  async #inRounds(
    words: readonly string[],
    left: () => Promise<number | undefined>,
    tell: (objects: number) => void,
  ): Promise<void> {
    let before = Number.POSITIVE_INFINITY;
    for (;;) {
      try {
        await this.#run(words, roundMs);
        return;
      } catch (error) {
        const objects = await left();
        if (objects === undefined) return;
        if (!isMicrocephError(error, "DEADLINE_EXCEEDED") || objects >= before) throw error;
        before = objects;
        tell(objects);
      }
    }
  }

  async #bucketsOf(name: string): Promise<readonly string[]> {
    return z.array(z.string()).parse(await this.#ask(["bucket", "list", `--uid=${name}`], name));
  }

  /** Of all users, or as the words say. */
  async buckets(words: readonly string[] = []): Promise<S3Bucket[]> {
    const shown = z.array(shownBucket).parse(await this.#ask(["bucket", "stats", ...words]));
    return shown
      .map(({ bucket, owner, usage }) => {
        const parts = Object.values(usage);
        const sum = (of: "num_objects" | "size_actual"): number =>
          parts.reduce((total, part) => total + part[of], 0);
        return { name: bucket, owner, objects: sum("num_objects"), bytes: sum("size_actual") };
      })
      .sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** A command that answers with the user. */
  async #user(command: readonly string[], name: string, ...flags: string[]): Promise<S3User> {
    const answer = await this.#ask([...command, `--uid=${name}`, ...flags], name);
    const { user_id, display_name, keys, swift_keys } = shownUser.parse(answer);
    return { name: user_id, display_name, endpoints: this.#endpoints(), keys, swift_keys };
  }
}

/** Throws GATEWAY_NEEDED at each use where no gateway is placed. */
export function s3UsersOf({ cluster, signal }: Pick<Call, "cluster" | "signal">): S3Users {
  const run: AskGateways = async (words, deadlineMs) => {
    // Without one the program would make the pools itself, and wait for OSDs that are not there.
    if (placedOn(cluster, s3Kind).every(([, gateway]) => gateway === undefined || gateway.open)) {
      throw new MicrocephError("GATEWAY_NEEDED", "no S3 gateway is running yet");
    }
    const { paths } = cluster.deps.cephNode.deps;
    const { stdout } = await runProgram(
      "radosgw-admin",
      [...words, "--format=json", ...adminConnection(paths)],
      { deadlineMs, signal },
    );
    return stdout.trim() === "" ? null : JSON.parse(stdout);
  };
  return new S3Users(run, () => endpoints(cluster));
}

/** The job of `s3 user remove`. */
export const removeS3UserJob = defineJob({
  kind: "s3.user.remove",
  request: z.object({ user: z.string(), purgeData: z.boolean() }),
  needs: "ceph",
  run: ({ user, purgeData }, work) => s3UsersOf(work).remove(user, purgeData, work.report),
});

const hasBuckets = (user: string): MicrocephError =>
  new MicrocephError("USER_HAS_BUCKETS", `the S3 user ${user} has buckets`);

/** What `radosgw-admin` says in words only, as one of our codes. */
function refusal(error: unknown, user: string): MicrocephError | null {
  if (!isMicrocephError(error, "PROGRAM_FAILED")) return null;
  const said = error.message;
  if (/no user info saved/.test(said))
    return new MicrocephError("NOT_FOUND", `there is no S3 user ${user}`, {
      hint: "Run `microceph s3 user list` to see the users.",
    });
  if (/user: .+ exists/s.test(said))
    return new MicrocephError("NAME_TAKEN", `the S3 user ${user} already exists`);
  if (/must specify purge data/.test(said)) return hasBuckets(user);
  return null;
}

/** The URLs at which S3 is served: that of the virtual IP if there is one, then those of the gateways. */
export function endpoints(cluster: MemberContext): string[] {
  const nodes = [...(activeVirtualIp(cluster)?.nodes ?? []), ...placedReport(cluster, s3Kind).nodes];
  return [
    ...new Set(nodes.flatMap(({ url, state }) => (url?.startsWith("http") && state === "placed" ? url : []))),
  ];
}
