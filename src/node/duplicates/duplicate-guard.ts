import { randomUUID } from "node:crypto";
import type { Logger } from "pino";
import { messageOf } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { duplicateAction, type KeyUsage } from "#mesh/duplicates/duplicate-key.ts";
import { KeyProbe, parseKeyProbe } from "#mesh/duplicates/key-probe.ts";
import type { LobbyHandler } from "#mesh/lobby/lobby-host.ts";
import type { InterfaceFact } from "#mesh/membership/cidr.ts";
import type { LobbyCaller, LobbyDiscovery } from "#mesh/membership/context.ts";
import type { LocalStore } from "#state/store/local-store.ts";
import { reachableAddresses } from "../network/interface-facts.ts";
import { type Duplicate, DuplicateSearch } from "./duplicate-search.ts";
import { type Hardware, isSameMachine } from "./hardware.ts";
import {
  type LobbyAddress,
  lobbiesOn,
  type MachineRecord,
  readMachineRecord,
  writeMachineRecord,
} from "./machine-record.ts";
import { startupCheck } from "./startup-check.ts";

export interface DuplicateGuardOptions {
  readonly self: PeerId;
  readonly name: string;
  readonly hardware: Hardware;
  /** Whether Ceph daemons from an earlier run of microcephd are still running on this machine. */
  readonly cephIsRunning: boolean;
}

export interface DuplicateGuardDeps {
  readonly store: Pick<LocalStore, "get" | "put">;
  readonly binding: () => KeyUsage["binding"];
  /** A copy of a host-local node is a separate cluster that cannot disturb the original, so no search is needed. */
  readonly isHostLocal: () => boolean;
  readonly discovery: LobbyDiscovery;
  /** Configured peer addresses at which no other node has answered. */
  readonly silentPeers: () => readonly LobbyAddress[];
  readonly interfaces: () => readonly InterfaceFact[];
  readonly lobbyPort: () => number;
  /** Deletes the node key and restarts the daemon. Returns false if the key could not be deleted. */
  readonly replaceKey: () => boolean;
  /** Called when the guard's `stage` or its list of duplicates may have changed. */
  readonly onChange: () => void;
  readonly now: () => number;
  readonly steadyNow: () => number;
  readonly log: Logger;
}

const scanIntervalMs = { startup: 100, later: 5_000 };
const slowCheckMs = 5_000;

/**
 * Keeps two machines from acting as one node. A member that boots searches the network for another machine with
 * its key before it starts anything, and every node keeps searching while it runs. The guard never stops a Ceph
 * daemon.
 */
export class DuplicateGuard {
  readonly #options: DuplicateGuardOptions;
  readonly #deps: DuplicateGuardDeps;
  readonly #run = randomUUID();
  readonly #probe: KeyProbe;
  readonly #search: DuplicateSearch;
  readonly #moved: boolean;
  readonly #formerLobbies: readonly LobbyAddress[];
  /** Resolves when the startup check has ended, with any result. */
  readonly #checked = Promise.withResolvers<void>();
  readonly #slow = Promise.withResolvers<void>();
  readonly #running = Promise.withResolvers<void>();
  #record: MachineRecord;
  #isStored: boolean;
  #stage: KeyUsage["stage"];
  /**
   * True during the startup check for duplicates. On a member, the check delays the start of Ceph. A fresh node runs
   * the check if its hardware has changed, and the check then only delays the node's answer to a cluster's claim.
   */
  #isChecking: boolean;
  #startedAt = 0;
  #networkSince: number | null = null;
  #timer: NodeJS.Timeout | undefined;
  #unsubscribe: (() => void)[] = [];
  #isActive = false;
  #isStopped = false;
  #isReplacingKey = false;

  constructor(options: DuplicateGuardOptions, deps: DuplicateGuardDeps) {
    const { self, hardware, cephIsRunning } = options;
    this.#options = options;
    this.#deps = deps;
    this.#probe = new KeyProbe(self, deps);
    this.#search = new DuplicateSearch({
      hints: () => this.#hints(),
      probe: (lobby) => this.#probe.send(lobby, deps.lobbyPort()),
      onDuplicate: (duplicate) => this.#react(duplicate),
      steadyNow: deps.steadyNow,
    });
    const stored = readMachineRecord(deps.store, self);
    this.#isStored = stored !== null;
    this.#record = stored ?? { peer: self, hardware, lobbies: [], lastStart: 0, blockedBy: null };
    this.#moved = !isSameMachine(this.#record.hardware, hardware);
    this.#formerLobbies = this.#record.lobbies;
    const needsCheck = !cephIsRunning && !deps.isHostLocal();
    const isBootingMember = deps.binding() === "member" && needsCheck;
    this.#stage = this.#record.blockedBy !== null ? "blocked" : isBootingMember ? "starting" : "running";
    this.#isChecking = this.#stage !== "blocked" && needsCheck && (isBootingMember || this.#moved);
    if (!this.#isChecking) this.#checked.resolve();
    if (this.#stage === "running") this.#running.resolve();
  }

  get stage(): KeyUsage["stage"] {
    return this.#stage;
  }

  get mayRun(): boolean {
    return this.#stage === "running";
  }

  get own(): KeyUsage {
    return {
      run: this.#run,
      name: this.#options.name.slice(0, 63),
      binding: this.#deps.binding(),
      stage: this.#stage,
      moved: this.#moved,
      lastStart: this.#record.lastStart,
    };
  }

  get blockedBy(): MachineRecord["blockedBy"] {
    return this.#record.blockedBy;
  }

  get duplicates(): Duplicate[] {
    return this.#search.duplicates;
  }

  get isReplacingKey(): boolean {
    return this.#isReplacingKey;
  }

  get hasNetwork(): boolean {
    const connected = this.#deps
      .interfaces()
      .filter(({ hostOnly, outage }) => !hostOnly && outage === undefined);
    return reachableAddresses(connected).length > 0;
  }

  whenChecked(): Promise<void> {
    return this.#checked.promise;
  }

  /**
   * Resolves when the startup check for duplicates has ended. Resolves earlier if the check is slow or the machine has
   * no network, so that the API does not stay closed for long.
   */
  whenCheckedOrSlow(): Promise<void> {
    return Promise.race([this.#checked.promise, this.#slow.promise]);
  }

  /** Resolves when this machine may start its Ceph daemons and join the mesh. */
  whenRunning(): Promise<void> {
    return this.#running.promise;
  }

  /** Starts the search. Call this once the lobby is listening, or has failed to open its port. */
  start(): void {
    if (this.#isStopped) return;
    this.#isActive = true;
    this.#startedAt = this.#deps.steadyNow();
    this.#unsubscribe = (["seen", "changed"] as const).map((event) =>
      this.#deps.discovery.on(event, ({ txt }) => {
        if (txt.id === this.#options.self) void this.scan();
      }),
    );
    this.#tick();
  }

  async stop(): Promise<void> {
    this.#isActive = false;
    this.#isStopped = true;
    this.#checked.resolve();
    clearTimeout(this.#timer);
    for (const unsubscribe of this.#unsubscribe) unsubscribe();
    await this.#probe.stop();
  }

  /** Probes the possible addresses of a duplicate, except those that were probed within `olderThanMs`. */
  async scan(olderThanMs?: number): Promise<void> {
    if (this.#isActive && !this.#deps.isHostLocal()) await this.#search.scan(olderThanMs);
  }

  /** Lets this machine run as the member, at an operator's request. Throws if that cannot be stored. */
  unblock(): void {
    this.#write({ ...this.#currentRecord(), lastStart: this.#deps.now(), blockedBy: null });
    this.#endCheck("running");
  }

  /**
   * Handles a lobby request. A key probe, which asks whether this machine has the caller's node key, is answered at
   * once. Every other request waits until the startup check for duplicates has ended, and is refused if this machine
   * was blocked as a duplicate.
   */
  async handleLobby(from: LobbyCaller, request: Json, next: LobbyHandler): Promise<Json> {
    const probe = parseKeyProbe(request);
    if (probe === undefined) {
      await this.#checked.promise;
      return this.#stage === "running" && !this.#isReplacingKey ? next(from, request) : { error: "blocked" };
    }
    const caller = { address: from.address, port: probe.port };
    if (!this.#probe.isOwn(probe) && this.#search.addCaller(caller)) void this.scan();
    return this.#probe.reply(probe, this.own);
  }

  #tick(): void {
    if (!this.#isActive) return;
    void this.scan();
    if (this.#isChecking && !this.#isReplacingKey && this.#isCheckComplete()) {
      this.#tryWrite({ ...this.#currentRecord(), lastStart: this.#deps.now() });
      this.#endCheck("running");
    }
    if (!this.#isChecking && this.#stage === "running") this.#tryWrite(this.#currentRecord());
    const intervalMs = this.#isChecking ? scanIntervalMs.startup : scanIntervalMs.later;
    this.#timer = setTimeout(() => this.#tick(), intervalMs).unref();
  }

  #isCheckComplete(): boolean {
    const now = this.#deps.steadyNow();
    this.#networkSince = this.hasNetwork ? (this.#networkSince ?? now) : null;
    if (this.#networkSince === null || now - this.#startedAt >= slowCheckMs) this.#slow.resolve();
    const verdict = startupCheck({
      moved: this.#moved,
      isMember: this.#stage === "starting",
      elapsedMs: now - this.#startedAt,
      networkMs: this.#networkSince === null ? null : now - this.#networkSince,
      hasUntried: this.#search.hasUntried,
    });
    return verdict === "complete";
  }

  #react(duplicate: Duplicate): void {
    if (!this.#isActive || this.#isReplacingKey) return;
    const { log } = this.#deps;
    const { address, port, name } = duplicate;
    switch (duplicateAction(this.own, duplicate)) {
      case "replace-key":
        log.warn({ address }, "another machine has this node's key; replacing the key of this machine");
        this.#isReplacingKey = this.#deps.replaceKey();
        if (this.#isReplacingKey) this.#checked.resolve();
        break;
      case "block":
        log.error(
          { address },
          "another machine is running as this member; Ceph is not started on this machine",
        );
        this.#tryWrite({ ...this.#record, blockedBy: { address, port, name } });
        this.#endCheck("blocked");
        break;
      case "continue":
        this.#deps.onChange();
    }
  }

  #endCheck(stage: "running" | "blocked"): void {
    this.#stage = stage;
    this.#isChecking = false;
    this.#checked.resolve();
    if (stage === "running") this.#running.resolve();
    this.#deps.onChange();
  }

  #hints(): LobbyAddress[] {
    const { discovery, silentPeers, binding, interfaces, lobbyPort } = this.#deps;
    const { blockedBy } = this.#record;
    // A member whose hardware has changed keeps probing the IP addresses stored from its previous hardware, even after
    // the startup check. This machine may be a clone that booted on an isolated network. The original machine then
    // still has those addresses, and becomes reachable once the networks are connected.
    const needsFormer = this.#isChecking || (this.#moved && binding() === "member");
    const announced = discovery
      .discovered()
      .filter(({ txt }) => txt.id === this.#options.self)
      .flatMap(({ addresses, port }) => addresses.slice(0, 4).map((address) => ({ address, port })));
    const hints = [
      ...(blockedBy === null ? [] : [blockedBy]),
      ...(needsFormer && this.hasNetwork ? this.#formerLobbies : []),
      ...announced,
      ...(binding() === "none" ? silentPeers() : []),
    ];
    if (hints.length === 0) return [];
    const own = new Set(
      interfaces().flatMap(({ address, outage }) => (outage === undefined ? [address] : [])),
    );
    return hints.filter(({ address, port }) => port !== lobbyPort() || !own.has(address.split("%")[0] ?? ""));
  }

  /**
   * The `MachineRecord` with this machine's current hardware and addresses. While the network is down, the previously
   * stored addresses are kept.
   */
  #currentRecord(): MachineRecord {
    const { interfaces, lobbyPort } = this.#deps;
    const lobbies = this.hasNetwork ? lobbiesOn(interfaces(), lobbyPort()) : this.#record.lobbies;
    return { ...this.#record, hardware: this.#options.hardware, lobbies };
  }

  #write(record: MachineRecord): void {
    if (this.#isStored && JSON.stringify(record) === JSON.stringify(this.#record)) return;
    writeMachineRecord(this.#deps.store, record);
    this.#record = record;
    this.#isStored = true;
  }

  /**
   * Stores the `MachineRecord`, or keeps it only in memory if the write fails. A full disk must not keep Ceph from
   * starting. Nor may a full disk make this machine forget that it is blocked as a duplicate.
   */
  #tryWrite(record: MachineRecord): void {
    try {
      this.#write(record);
    } catch (error) {
      this.#record = record;
      this.#isStored = false;
      this.#deps.log.debug(
        { error: messageOf(error) },
        "could not store the record that distinguishes this machine from its clones",
      );
    }
  }
}
