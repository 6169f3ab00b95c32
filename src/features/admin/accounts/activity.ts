import { randomUUID } from "node:crypto";
import type { Job } from "#api/contract/jobs.ts";
import { changed, type Outcome, type OutcomeKind, outcomeOfRequestError } from "#api/contract/outcome.ts";
import { codedError } from "#api/envelopes.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import {
  type ChangeName,
  type ChangeRequest,
  type ChangeResult,
  changeNames,
  hasStartedJob,
  outcomeOfJob,
  shortfallOf,
} from "#features/outcomes.ts";
import { isPeerId } from "#ids/ids.ts";
import type { Replica } from "#state/secret-store/replica.ts";
import { actionOf, reasonOf, subjectOf, withNodeName } from "./activity-text.ts";
import type { ActivityRow } from "./contract.ts";
import type { ActivityEntry, SharedState } from "./state.ts";

/** Stands in for the account's name where there is no account. Names cannot contain parentheses. */
export const actors = { link: "(sign-in link)", terminal: "(terminal)", shareUser: "(share user)" } as const;

/** The `path` of these routes names a user's file. */
const fileRoutes = ["restoreSnapshot", "restoreBackup", "undeleteFile"];
/** Version 0.4.0 knows only these outcomes. */
const coarseOutcomes: Readonly<Record<OutcomeKind, ActivityEntry["outcome"]>> = {
  changed: "done",
  unchanged: "done",
  partial: "done",
  failed: "failed",
  cancelled: "failed",
  unknown: "requested",
};

export type JobState = Pick<Job, "kind" | "state" | "result" | "error">;

export interface ActivityDeps {
  readonly replica: Pick<Replica<SharedState>, "state" | "note">;
  /** The name of the member that a request names, or else of this node. */
  readonly nodeName: (target: string | undefined) => string;
  /** Resolves when this node's job has ended, or after a while. Undefined if the job is another node's. */
  readonly waitForOwnJob: (id: string) => Promise<JobState | undefined>;
  readonly now: () => number;
  /** False while a member may run a version that drops the `ending` of an entry. */
  readonly storesEndings: () => boolean;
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
    return entries.map(({ at, account, action, subject, node, outcome, job, ending }) => ({
      at: new Date(at).toISOString(),
      account,
      action,
      // Earlier versions recorded an approved node by its ID.
      subject: isPeerId(subject) ? this.#deps.nodeName(subject) : subject,
      node,
      outcome,
      ...(ending && { ending }),
      ...(job !== null && { job }),
    }));
  }

  record(described: Described): void {
    void this.#deps.replica.note({ activity: [this.#entry(described, randomUUID())] });
  }

  /** Records a change that was made in a terminal. */
  recordCommand(route: string, input: RecordedCall["input"], shortfall?: Outcome): void {
    const described = { account: actors.terminal, action: actionOf(route), subject: subjectOf(input) };
    const change = { kind: "change", ...described, outcome: "done" } as const;
    if (shortfall === undefined) this.record(change);
    else void this.#end(this.#entry(change, randomUUID()), shortfall);
  }

  /** Records that a user of shares has changed their own password, or has tried to. */
  recordSharePassword(user: string, address: string, outcome: Outcome): void {
    // Strangers can cause failures, which must not push changes out of the history.
    const kind = outcome.kind === "failed" || outcome.kind === "unknown" ? "sign-in" : "change";
    const described = {
      account: actors.shareUser,
      action: "change own password",
      subject: `${user} from ${address}`,
    };
    const entry = this.#entry({ kind, ...described, outcome: "requested" }, randomUUID());
    void this.#end(entry, outcome);
  }

  recordSignIn(account: string, address: string, outcome: "done" | "failed"): void {
    this.record({ kind: "sign-in", account, action: "sign in", subject: `from ${address}`, outcome });
  }

  /**
   * Records a change before it starts, because it may take this host down, and again with its outcome. A browser resends
   * a request whose connection broke, so an ID that is already recorded throws REQUEST_REPEATED.
   */
  async run<Reply>(
    account: string,
    call: RecordedCall & { readonly name: ChangeName },
    work: () => Promise<Reply>,
  ): Promise<Reply> {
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
      action: actionOf(name, input),
      subject: subjectOf(withNodeName(recorded, this.#deps.nodeName)),
    };
    const entry = this.#entry({ kind: "change", ...described, outcome: "requested" }, id, target);
    await replica.note({ activity: [entry] });
    const reply = await work().catch((error: unknown) => {
      void this.#end(entry, outcomeOfRequestError(codedError(error)), input);
      throw error;
    });
    if (hasStartedJob(name, reply)) {
      void replica.note({ activity: [{ ...entry, outcome: "started", job: reply.id }] });
    } else {
      const subject = name === "cancelJob" ? (reply as Job).kind.replace(/[.-]/g, " ") : entry.subject;
      void this.#end(
        { ...entry, subject },
        shortfallOf(name, reply as ChangeResult<ChangeName>, input as ChangeRequest<ChangeName>) ??
          changed(""),
        input,
      );
    }
    return reply;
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
      const route = changeNames.find((name) => actionOf(name) === entry.action);
      const outcome = job && outcomeOfJob(job, route);
      if (outcome) await this.#end(entry, outcome);
    });
    await Promise.all(waits);
  }

  #end(entry: ActivityEntry, { kind, text }: Outcome, input: RecordedCall["input"] = {}): Promise<void> {
    const ending = { kind, ...(kind !== "changed" && { reason: reasonOf(text, input) }) };
    const ended = { ...entry, outcome: coarseOutcomes[kind], ...(this.#deps.storesEndings() && { ending }) };
    return this.#deps.replica.note({ activity: [ended] });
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
