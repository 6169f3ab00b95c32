import { randomUUID } from "node:crypto";
import type { Job } from "#api/contract/jobs.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { isPeerId } from "#ids/ids.ts";
import { fieldsOf, type Json } from "#ids/json.ts";
import type { Replica } from "#state/secret-store/replica.ts";
import type { ActivityRow } from "./contract.ts";
import type { ActivityEntry, SharedState } from "./state.ts";

/** Stands in for the account's name where there is no account. Names cannot contain parentheses. */
export const actors = { link: "(sign-in link)", terminal: "(terminal)" } as const;

/** Only these fields are recorded, so a password or a URL never reaches the history. */
const subjectFields = [
  "name",
  "node",
  "nodes",
  "osdid",
  "path",
  "bucket",
  "user",
  "pseudo_path",
  "target",
  "source",
  "sources",
  "snapshot",
  "mode",
  "status",
  "vip",
];
const discardingFields = ["wipe", "delete_files", "purge_data"];
/** The `path` of these routes names a user's file. */
const fileRoutes = ["restoreSnapshot", "restoreBackup"];
const maxSubjectLength = 100;
/** After these errors the operation may still be running. */
const uncertainCodes = ["DEADLINE_EXCEEDED", "PEER_UNREACHABLE", "DAEMON_NOT_RUNNING", "CANCELLED"];

export type JobState = Pick<Job, "state" | "result">;

export interface ActivityDeps {
  readonly replica: Pick<Replica<SharedState>, "state" | "note">;
  /** The name of the member that a request names, or else of this node. */
  readonly nodeName: (target: string | undefined) => string;
  /** Resolves when this node's job has ended, or after a while. Undefined if the job is another node's. */
  readonly waitForOwnJob: (id: string) => Promise<JobState | undefined>;
  readonly now: () => number;
}

/** A request that an account has made on the web page. */
export interface RecordedCall {
  /** The name of the route. */
  readonly name: string;
  readonly input: Readonly<Record<string, unknown>>;
  /** The member that answers; undefined for the page's own host. */
  readonly target: string | undefined;
  /** Identifies the request if the browser sends it twice. */
  readonly id: string | undefined;
}

type Described = Pick<ActivityEntry, "kind" | "account" | "action" | "subject" | "outcome">;

/** The record of who did what on the web page. */
export class Activity {
  readonly #deps: ActivityDeps;
  /** The IDs of the entries whose jobs this node is waiting for. */
  readonly #awaited = new Set<string>();

  constructor(deps: ActivityDeps) {
    this.#deps = deps;
  }

  /** The newest entries, oldest first. */
  list(limit: number): ActivityRow[] {
    const entries = this.#deps.replica.state.activity.slice(-limit);
    return entries.map(({ at, account, action, subject, node, outcome, job }) => ({
      at: new Date(at).toISOString(),
      account,
      action,
      // Earlier versions recorded an approved node by its ID.
      subject: isPeerId(subject) ? this.#deps.nodeName(subject) : subject,
      node,
      outcome,
      ...(job !== null && { job }),
    }));
  }

  record(described: Described): void {
    void this.#deps.replica.note({ activity: [this.#entry(described, randomUUID())] });
  }

  /** Records a change that was made in a terminal. */
  recordCommand(route: string, input: RecordedCall["input"]): void {
    const described = { account: actors.terminal, action: actionOf(route), subject: subjectOf(input) };
    this.record({ kind: "change", ...described, outcome: "done" });
  }

  recordSignIn(account: string, address: string, outcome: "done" | "failed"): void {
    this.record({ kind: "sign-in", account, action: "sign in", subject: `from ${address}`, outcome });
  }

  /**
   * Records a change before it starts, because it may take this host down, and again with its outcome. A browser resends
   * a request whose connection broke, so an ID that is already recorded throws REQUEST_REPEATED.
   */
  async run<Reply>(account: string, call: RecordedCall, work: () => Promise<Reply>): Promise<Reply> {
    const { replica } = this.#deps;
    const { id = randomUUID(), name, input, target } = call;
    const isPlan = name === "importShare" && input.consent !== true;
    if (isPlan || input.dry_run === true || input.check_only === true) return work();
    if (replica.state.activity.some((one) => one.id === id)) {
      throw new MicrocephError("REQUEST_REPEATED", "the cluster has already received this request");
    }
    // Viewers read the history, and may not learn the names of users' files.
    const recorded = fileRoutes.includes(name) ? { ...input, path: undefined } : input;
    const described = {
      account,
      action: actionOf(name),
      subject: subjectOf(withNodeName(recorded, this.#deps.nodeName)),
    };
    const entry = this.#entry({ kind: "change", ...described, outcome: "requested" }, id, target);
    await replica.note({ activity: [entry] });
    try {
      const reply = await work();
      const progress = isJob(reply)
        ? { outcome: "started" as const, job: reply.id }
        : { outcome: outcomeOf(reply) };
      void replica.note({ activity: [{ ...entry, ...progress }] });
      return reply;
    } catch (error) {
      const isUncertain = isMicrocephError(error) && uncertainCodes.includes(error.code);
      if (!isUncertain) void replica.note({ activity: [{ ...entry, outcome: "failed" }] });
      throw error;
    }
  }

  /**
   * Records the end of each job that runs on this node. The job's own node does this, so the end is also recorded if a
   * daemon restarts or the page's host fails meanwhile. Call it after each change of the history, and every few seconds.
   */
  async recordEnds(): Promise<void> {
    const { replica, waitForOwnJob } = this.#deps;
    const waits = replica.state.activity.map(async (entry) => {
      if (entry.outcome !== "started" || entry.job === null || this.#awaited.has(entry.id)) return;
      this.#awaited.add(entry.id);
      const job = await waitForOwnJob(entry.job).finally(() => this.#awaited.delete(entry.id));
      if (job === undefined || job.state === "running") return;
      const outcome = job.state === "success" ? outcomeOf(job.result) : "failed";
      await replica.note({ activity: [{ ...entry, outcome }] });
    });
    await Promise.all(waits);
  }

  #entry(described: Described, id: string, target?: string): ActivityEntry {
    return {
      ...described,
      id,
      at: Math.floor(this.#deps.now()),
      node: this.#deps.nodeName(target),
      job: null,
    };
  }
}

/** A route's name in words: `createS3Bucket` becomes "create S3 bucket". */
export function actionOf(route: string): string {
  const words = route.replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);
  return words.replace(/\b(?:s3|nfs|smb)\b/g, (word) => word.toUpperCase()).replace(/\bosd\b/, "disk");
}

/** A request's input as a person reads it, with a node's name in place of its ID. */
export function withNodeName(
  input: RecordedCall["input"],
  nodeName: (id: string) => string,
): RecordedCall["input"] {
  const named = (value: unknown): unknown => (isPeerId(value) ? nodeName(value) : value);
  return {
    ...input,
    node: named(input.node),
    ...(Array.isArray(input.nodes) && { nodes: input.nodes.map(named) }),
  };
}

export function subjectOf(input: Readonly<Record<string, unknown>>): string {
  const values = subjectFields.flatMap((field) => input[field] ?? []);
  const role = typeof input.role === "string" ? ` as ${input.role}` : "";
  const { name: user } = fieldsOf((input.new_user ?? null) as Json);
  const newUser = typeof user === "string" ? ` with the new user ${user}` : "";
  const text = values.filter((value) => typeof value !== "object").join(" ") + role + newUser;
  const note = discardingFields.some((field) => input[field] === true) ? " (discarding data)" : "";
  return text.slice(0, maxSubjectLength).replace(/[\p{Cc}\p{Cs}]/gu, " ") + note;
}

/** A request that handles several channels or disks succeeds, and reports an error for each one that failed. */
function outcomeOf(result: unknown): "done" | "failed" {
  const rows = Array.isArray(result) ? result : fieldsOf(result as Json).report;
  return Array.isArray(rows) && rows.some((row) => fieldsOf(row).error) ? "failed" : "done";
}

function isJob(reply: unknown): reply is Job {
  return typeof reply === "object" && reply !== null && "progress" in reply && "step" in reply;
}
