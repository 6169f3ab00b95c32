import type { Logger } from "pino";
import { isMicrocephError, messageOf } from "#errors/microceph-error.ts";
import type { EntryId, PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { Draft, Entry } from "#state/journal/types.ts";
import { Refusals, type Trouble } from "./refusals.ts";
import { Repeats } from "./repeats.ts";

/** A decision that a planner proposes. */
export interface Proposal extends Draft {
  /**
   * Decisions in one lane run one after another, and decisions in different lanes run in parallel. The lane `a`
   * includes every lane `a/b`.
   */
  readonly lane: string;
  /** True if clients may be waiting for the decision, so that the pause between its attempts must stay short. */
  readonly isUrgent?: boolean;
  /**
   * Tries the decision without changing anything. True means that it fails for the reason that the journal already
   * has. The attempt then ends without a record.
   */
  readonly stillFails?: (signal: AbortSignal) => Promise<boolean>;
}

/** A decision that was made several times before, and that waits for its next attempt. */
export interface Postponed {
  readonly proposal: Proposal;
  readonly dueAt: number;
}

export type Outcome =
  | { readonly state: "done"; readonly result: Json; readonly reason: string }
  | {
      readonly state: "abandoned";
      readonly reason: string;
      readonly cancelAcknowledged: boolean;
      /** True if the agent has been declared permanently lost, and so cannot acknowledge the cancellation. */
      readonly agentGone?: boolean;
      /** True if the change was refused, so that the same decision would probably be refused again. See `Refusals`. */
      readonly isRefused?: boolean;
    };

/**
 * Reads facts and proposes decisions. A planner runs only while this node holds the lease, and `epoch` is the lease
 * epoch. If the planner writes to etcd or the journal itself, it must pass `epoch` with the write. That keeps a plan
 * from one leadership term from being written in a later term.
 */
export type Planner = (signal: AbortSignal, epoch: number) => Promise<readonly Proposal[]>;

/**
 * Carries out an open decision, and returns its outcome. After any failure, the executor runs again on whichever node
 * is the leader then.
 */
export type Executor = (entry: Entry, signal: AbortSignal) => Promise<Outcome>;

export interface DecisionWriter {
  open(
    draft: { kind: string; body: Json; agent: PeerId | null; reason: string },
    options: { readonly epoch: number },
  ): Promise<Entry>;
  close(
    entry: EntryId,
    state: "done" | "abandoned",
    closing: { result?: Json; reason: string; cancelAcknowledged?: boolean; agentGone?: boolean },
  ): Promise<Entry>;
  restampOpen(): Promise<readonly Entry[]>;
}

export interface ControllerDeps {
  /** The epoch of the lease while this node holds it; otherwise null. */
  readonly epoch: () => number | null;
  readonly writer: DecisionWriter;
  readonly openEntries: () => readonly Entry[];
  readonly laneOf: (entry: Entry) => string;
  readonly planners: Readonly<Record<string, Planner>>;
  readonly executors: Readonly<Record<string, Executor>>;
  /** Wakes the controller after this many milliseconds. */
  readonly later: (ms: number) => void;
  readonly now: () => number;
  /** See `RepeatsDeps`. */
  readonly circumstances: () => string;
  readonly log: Logger;
}

export interface ControllerOptions {
  /**
   * The interval at which the controller's loop runs if no event wakes it. This polling is only a safeguard against
   * missed events.
   */
  readonly idleMs: number;
  /** The first and the longest delay before a failed decision or planner is retried. */
  readonly retryMs: { readonly first: number; readonly longest: number };
  /**
   * The first and the longest delay before an identical decision is made again. A different decision in the same lane
   * resets the delay. `Repeats` adds longer pauses while the circumstances stay the same.
   */
  readonly repeatMs: { readonly first: number; readonly longest: number };
}

/** One period in which this node holds the lease. */
interface Term {
  readonly epoch: number;
  readonly ended: AbortController;
}

/** How often an identical decision is made with the delays of `repeatMs` alone. */
const freeRepeats = 8;
/**
 * The longest pause of an urgent decision, as a multiple of `repeatMs.longest`. A service can stay offline this long
 * after a repair.
 */
const longestRepeatFactor = 3;
/** For this long after an operator's request, every attempt is recorded, because the job reads its error from the journal. */
const operatorWaitsMs = 60_000;
const repeatPrefix = "again ";

interface Retry {
  readonly at: number;
  readonly pauseMs: number;
}

/**
 * Runs the planners and executors while this node holds the lease. At the start of a term, the controller gives every
 * open decision a new decision number. It resumes the open decisions, and then asks the planners for new decisions, one
 * at a time in each lane. Events only wake the controller, which always works from the journal and the document.
 */
export class Controller {
  readonly #options: ControllerOptions;
  readonly #deps: ControllerDeps;
  readonly #running = new Map<EntryId, Promise<void>>();
  readonly #planning = new Map<string, Promise<void>>();
  /** The names of the planners that must run again, because their inputs may have changed since their last run. */
  readonly #stale = new Set<string>();
  /** The lanes in which a decision is being written to the journal. */
  readonly #lanes = new Set<string>();
  readonly #retries = new Map<string, Retry>();
  /** The last decision of each lane in this term. */
  readonly #lastInLane = new Map<string, string>();
  /** The error of the last attempt of each open decision, and the time of its first failure. */
  readonly #lastErrors = new Map<EntryId, Omit<Trouble, "entry">>();
  /** The postponed proposals of each planner's last run. */
  readonly #postponed = new Map<string, readonly Postponed[]>();
  readonly #refusals: Refusals;
  readonly #repeats: Repeats;
  #stop = new AbortController();
  #term: Term | null = null;
  #wake: (() => void) | null = null;
  #woken = false;
  #operatorWaitsUntil = Number.NEGATIVE_INFINITY;
  #loop: Promise<void> | null = null;

  constructor(options: ControllerOptions, deps: ControllerDeps) {
    this.#options = options;
    this.#deps = deps;
    this.#refusals = new Refusals(options.repeatMs.first);
    const { longest } = options.repeatMs;
    this.#repeats = new Repeats(
      { freeCount: freeRepeats, firstPauseMs: longest, longestPauseMs: longestRepeatFactor * longest },
      deps,
    );
  }

  start(): void {
    this.#stop = new AbortController();
    this.#loop = this.#run();
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    this.#endTerm();
    this.wake();
    await this.#loop;
    await Promise.allSettled([...this.#running.values(), ...this.#planning.values()]);
  }

  /** Runs all planners again soon, because something has changed. */
  wake(): void {
    this.#makeStale();
    this.#nudge();
  }

  /** Shortens the delay before each repeated decision to the initial delay, because an operator is waiting. */
  retrySoon(): void {
    const { first } = this.#options.repeatMs;
    this.#repeats.clear();
    this.#operatorWaitsUntil = this.#deps.now() + operatorWaitsMs;
    for (const [key, { at, pauseMs }] of this.#retries) {
      if (key.startsWith(repeatPrefix)) this.#retries.set(key, { at: at - pauseMs + first, pauseMs: first });
    }
    this.wake();
  }

  /** The open decisions whose last attempt failed, and the refused decisions that are still needed. */
  troubles(): readonly Trouble[] {
    const failing = this.#deps.openEntries().flatMap((entry) => {
      const failure = this.#lastErrors.get(entry.id);
      return failure === undefined ? [] : [{ entry, ...failure }];
    });
    return [...failing, ...this.#refusals.list()];
  }

  /** The repeated decisions that are still needed, and that wait for their next attempt. */
  postponed(): readonly Postponed[] {
    return [...this.#postponed.values()].flat();
  }

  /** Aborts all running planners and executors at once, because this node has lost the lease. */
  leaseLost(): void {
    this.#endTerm();
    this.wake();
  }

  async #run(): Promise<void> {
    while (!this.#stop.signal.aborted) {
      this.#woken = false;
      try {
        await this.#pass();
      } catch (error) {
        if (endsTerm(error)) this.#endTerm();
        else
          this.#deps.log.warn(
            { error: messageOf(error) },
            "the leader could not check the cluster for needed changes",
          );
        this.#postpone("pass");
      }
      if (!this.#woken) await this.#idle();
    }
  }

  async #pass(): Promise<void> {
    const epoch = this.#deps.epoch();
    if (epoch === null || !this.#isDue("pass")) {
      if (epoch === null) this.#endTerm();
      return;
    }
    const term = await this.#enterTerm(epoch);
    if (!term) return;
    for (const entry of this.#deps.openEntries()) this.#startExecutor(entry, term.ended.signal);
    for (const name of Object.keys(this.#deps.planners)) this.#plan(name, term);
    this.#retries.delete("pass");
  }

  async #enterTerm(epoch: number): Promise<Term | null> {
    if (this.#term?.epoch === epoch) return this.#term;
    this.#endTerm();
    // The planners and executors of this node's previous term must have ended before the open decisions get new numbers
    // and are executed again.
    await Promise.allSettled([...this.#running.values(), ...this.#planning.values()]);
    await this.#deps.writer.restampOpen();
    if (this.#deps.epoch() !== epoch) return null;
    this.#retries.clear();
    this.#lastInLane.clear();
    this.#lastErrors.clear();
    this.#refusals.enterTerm(epoch);
    this.#makeStale();
    this.#term = { epoch, ended: new AbortController() };
    return this.#term;
  }

  #endTerm(): void {
    this.#term?.ended.abort();
    this.#term = null;
    this.#postponed.clear();
  }

  /**
   * Wakes the controller's loop, so that it starts the executors and planners that are due. Unlike `wake`, this does
   * not make every planner run again.
   */
  #nudge(): void {
    this.#woken = true;
    this.#wake?.();
  }

  #makeStale(): void {
    for (const name of Object.keys(this.#deps.planners)) this.#stale.add(name);
  }

  /** Each planner runs independently, so that a planner that waits for Ceph does not delay the others. */
  #plan(name: string, term: Term): void {
    const planner = this.#deps.planners[name];
    const key = `planner ${name}`;
    if (!planner || this.#planning.has(name) || !this.#stale.has(name) || !this.#isDue(key)) return;
    this.#stale.delete(name);
    const work = this.#runPlanner(name, planner, term).finally(() => {
      this.#planning.delete(name);
      if (this.#stale.has(name)) this.#nudge();
    });
    this.#planning.set(name, work);
  }

  async #runPlanner(name: string, planner: Planner, term: Term): Promise<void> {
    const { signal } = term.ended;
    const key = `planner ${name}`;
    try {
      const proposals = await planner(signal, term.epoch);
      if (!signal.aborted) this.#refusals.noteProposals(name, proposals);
      const postponed: Postponed[] = [];
      for (const proposal of proposals) await this.#decide(proposal, term, postponed);
      if (!signal.aborted) this.#postponed.set(name, postponed);
      this.#retries.delete(key);
    } catch (error) {
      if (signal.aborted) return;
      if (endsTerm(error)) this.#endTerm();
      else
        this.#deps.log.warn({ planner: name, error: messageOf(error) }, "the leader could not plan a change");
      this.#stale.add(name);
      this.#postpone(key);
    }
  }

  /** Opens the decision if it is due. A repeated decision that must wait is added to `postponed`. */
  async #decide(
    proposal: Proposal,
    { epoch, ended: { signal } }: Term,
    postponed: Postponed[],
  ): Promise<void> {
    const { kind, body, agent, reason, lane } = proposal;
    const taken = [...this.#lanes, ...this.#deps.openEntries().map((entry) => this.#deps.laneOf(entry))];
    if (signal.aborted || taken.some((other) => lanesOverlap(lane, other))) return;
    const dueAt = this.#refusals.dueAt(proposal);
    if (this.#deps.now() < dueAt) {
      postponed.push({ proposal, dueAt });
      return;
    }
    // A planner that proposes a decision again right after its completion has not seen the decision's effect. Identical
    // decisions are therefore delayed with a backoff, so that such a planner cannot fill the journal with them.
    const repeatKey = `${repeatPrefix}${JSON.stringify([kind, body])}`;
    const before = this.#retries.get(repeatKey);
    if (before !== undefined && !this.#isDue(repeatKey)) {
      // The first delay is routine, because a planner often needs a moment to see a decision's effect.
      if (before.pauseMs > this.#options.repeatMs.first) {
        postponed.push({ proposal, dueAt: Math.max(before.at, this.#repeats.dueAt(repeatKey)) });
      }
      this.#deps.later(before.at - this.#deps.now());
      return;
    }
    // A refused decision has its own pause, which ends as soon as no planner proposes the decision.
    const pauseMs = this.#refusals.has(proposal) ? 0 : this.#repeats.claim(repeatKey, !proposal.isUrgent);
    if (pauseMs > 0) {
      postponed.push({ proposal, dueAt: this.#repeats.dueAt(repeatKey) });
      this.#deps.later(pauseMs);
      return;
    }
    // If a different decision was made in this lane in between, the backoff starts over, because the operator may have
    // reverted a change. Two planners that undo each other's work are still slowed down by `Repeats`.
    if (this.#lastInLane.get(lane) !== repeatKey) this.#retries.delete(repeatKey);
    this.#lastInLane.set(lane, repeatKey);
    this.#postpone(repeatKey, this.#options.repeatMs);
    this.#lanes.add(lane);
    try {
      if (proposal.stillFails && this.#deps.now() >= this.#operatorWaitsUntil) {
        const fails = await proposal.stillFails(signal);
        if (fails) this.#deps.log.info({ kind, reason }, "a dry run shows that a decision would still fail");
        if (fails || signal.aborted) return this.wake();
      }
      const entry = await this.#deps.writer.open({ kind, body, agent, reason }, { epoch });
      this.#deps.log.info({ entry: entry.id, kind, reason }, "decided");
      this.#startExecutor(entry, signal);
    } finally {
      this.#lanes.delete(lane);
    }
  }

  #startExecutor(entry: Entry, signal: AbortSignal): void {
    // Some kinds of decisions, such as admissions, have no executor. The planner that opens such a decision also
    // carries it out.
    if (!(entry.kind in this.#deps.executors)) return;
    // The term may have ended while the decision was being written. The next leader then executes it.
    if (signal.aborted) return;
    if (this.#running.has(entry.id) || !this.#isDue(`entry ${entry.id}`)) return;
    const done = this.#execute(entry, signal).finally(() => {
      this.#running.delete(entry.id);
      this.wake();
    });
    this.#running.set(entry.id, done);
  }

  async #execute(entry: Entry, signal: AbortSignal): Promise<void> {
    const key = `entry ${entry.id}`;
    try {
      const outcome = await this.#outcome(entry, signal);
      if (outcome === null || signal.aborted) return;
      const { state, ...closing } = outcome;
      // This precedes the write, because a planner may propose the decision again as soon as its lane is free.
      const isRefused = outcome.state === "abandoned" && outcome.isRefused === true;
      this.#refusals.noteOutcome(entry, isRefused ? outcome.reason : null, this.#deps.now());
      await this.#deps.writer.close(entry.id, state, closing);
      this.#retries.delete(key);
      this.#lastErrors.delete(entry.id);
      this.#deps.log.info(
        { entry: entry.id, state: outcome.state, reason: outcome.reason },
        "decision closed",
      );
    } catch (error) {
      if (signal.aborted) return;
      if (endsTerm(error)) this.#endTerm();
      this.#deps.log.warn(
        { entry: entry.id, error: messageOf(error) },
        "could not record the outcome of a decision; will retry",
      );
      this.#postpone(key);
    }
  }

  /** Runs the entry's executor. Returns null if the entry has to be retried. */
  async #outcome(entry: Entry, signal: AbortSignal): Promise<Outcome | null> {
    try {
      return (await this.#deps.executors[entry.kind]?.(entry, signal)) ?? null;
    } catch (error) {
      if (signal.aborted) return null;
      if (isMicrocephError(error, "LEASE_LOST")) this.#endTerm();
      this.#deps.log.warn(
        { entry: entry.id, kind: entry.kind, error: messageOf(error) },
        "could not complete a decision; will retry",
      );
      const since = this.#lastErrors.get(entry.id)?.since ?? this.#deps.now();
      this.#lastErrors.set(entry.id, { error: messageOf(error), since });
      this.#postpone(`entry ${entry.id}`);
      return null;
    }
  }

  #isDue(key: string): boolean {
    const retry = this.#retries.get(key);
    return retry === undefined || retry.at <= this.#deps.now();
  }

  #postpone(key: string, backoff = this.#options.retryMs): void {
    const { first, longest } = backoff;
    const before = this.#retries.get(key);
    const pauseMs = before ? Math.min(longest, before.pauseMs * 2) : first;
    this.#retries.set(key, { at: this.#deps.now() + pauseMs, pauseMs });
  }

  /** Waits until the controller is woken, the next retry is due, or the idle time has passed. */
  async #idle(): Promise<void> {
    const now = this.#deps.now();
    const next = [...this.#retries.values()].map((retry) => retry.at - now).filter((ms) => ms > 0);
    const pause = Math.max(10, Math.min(this.#options.idleMs, ...next));
    await new Promise<void>((resolve) => {
      const timer = setTimeout(() => {
        if (pause === this.#options.idleMs) this.#makeStale();
        resolve();
      }, pause);
      timer.unref();
      this.#wake = () => {
        clearTimeout(timer);
        resolve();
      };
    });
    this.#wake = null;
  }
}

/** Whether two lanes are the same, or one includes the other. */
function lanesOverlap(a: string, b: string): boolean {
  return a === b || a.startsWith(`${b}/`) || b.startsWith(`${a}/`);
}

/**
 * Whether the lease was lost, even briefly. The open decisions must then get new decision numbers before anything else
 * happens.
 */
function endsTerm(error: unknown): boolean {
  return isMicrocephError(error, "LEASE_LOST") || isMicrocephError(error, "NOT_READY");
}
