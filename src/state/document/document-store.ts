import type { Logger } from "pino";
import { MicrocephError, messageOf } from "../../errors/microceph-error.ts";
import { type ClusterId, isPeerId, type PeerId } from "../../ids/ids.ts";
import type { Json } from "../../ids/json.ts";
import type { LocalStore } from "../store/local-store.ts";
import type { AdmissionMode } from "./admission-policy.ts";
import type { Approval } from "./approval-policy.ts";
import type { Edit } from "./automerge-map.ts";
import { checkFacts, validateEntryJson, validateInput } from "./check-input.ts";
import type {
  ClusterDocument,
  DocumentProblem,
  JoinToken,
  NodeFacts,
  NodeLabels,
  OsdRemoval,
} from "./cluster-document.ts";
import type { SyncSession } from "./durable-document.ts";
import { type Entries, keyOf, labelNames, readEntries } from "./entries.ts";
import {
  admissionRequest,
  joinToken,
  labelValue,
  nodeFacts,
  osdRemoval,
  osdUuid,
  serviceName,
  settingName,
  settingValue,
  tokenId,
} from "./entry-schemas.ts";
import { FactsWriter } from "./facts-writer.ts";
import { type Declarations, KeyRules } from "./key-rules.ts";
import { type LostEdit, lostEdits, noteLosses } from "./lost-edits.ts";
import { OwnFacts } from "./own-facts.ts";
import { Replica } from "./replica.ts";
import { encodeDocument } from "./saved-document.ts";
import { type DecodedFacts, decodeFacts, type Sign, type Verify } from "./signed-facts.ts";
import { resolveView, type TimeIndependentView, timeIndependentView } from "./view.ts";

export interface DocumentOptions extends Declarations {
  readonly self: PeerId;
  readonly cluster: ClusterId;
  /**
   * Set where other members have the document: after joining, and after the store's file was set aside. Only
   * looked at when nothing is stored yet.
   */
  readonly refetch?: boolean;
}

export interface DocumentDeps {
  readonly store: LocalStore;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
  readonly log: Logger;
  readonly sign: Sign;
  readonly verify: Verify;
  /** Whether every member is known to have this copy's settings. Default: no. */
  readonly isEverywhere?: () => boolean;
  /** Automerge's WebAssembly has aborted, so the process must restart. */
  readonly onAbort?: (error: unknown) => void;
}

/** A change arrived; `local`: made on this node. */
export type DocumentListener = (change: { readonly local: boolean }) => void;

/** The length of a history that is reported. Only a document in its first epoch can reach it. */
const manyChanges = 50_000;

/**
 * What operators want and what each node says of itself, as one replicated document. Readable and writable on
 * every member, alone too. A call that writes returns when the write is on disk; it throws USAGE for a value
 * that the document would ignore, and DISK_FULL. `setFacts` is the exception: see there.
 */
export class DocumentStore {
  readonly self: PeerId;
  readonly cluster: ClusterId;
  readonly #options: DocumentOptions;
  readonly #deps: DocumentDeps;
  readonly #listeners = new Set<DocumentListener>();
  readonly #factsWriter: FactsWriter<NodeFacts>;
  readonly #rules: KeyRules;
  #raw: Replica | undefined;
  #invalid: { readonly of: Entries; readonly problems: DocumentProblem[] } | undefined;
  #timeIndependent: { readonly of: Entries; readonly view: TimeIndependentView } | undefined;
  #entries: Entries | undefined;
  #decoded = new Map<string, DecodedFacts>();
  readonly #ownFacts: OwnFacts;

  constructor(options: DocumentOptions, deps: DocumentDeps) {
    this.self = options.self;
    this.cluster = options.cluster;
    this.#options = options;
    this.#deps = deps;
    this.#rules = new KeyRules(options);
    this.#ownFacts = new OwnFacts(options, deps);
    this.#factsWriter = new FactsWriter<NodeFacts>({
      write: (facts) => this.#ownFacts.write(this.replica, facts, this.#read().nodes.get(this.self)),
      now: deps.now,
      onError: (error) =>
        deps.log.warn(
          { error: messageOf(error) },
          "could not store this node's addresses, disks and services",
        ),
    });
  }

  /** Load what is stored, or begin. Damaged content is set aside in the store and `refetching` set. */
  open(): void {
    const { self, cluster, refetch = false } = this.#options;
    this.#raw = new Replica(
      { self, cluster, refetch, rules: this.#rules },
      { isEverywhere: () => false, ...this.#deps, onChange: (local) => this.#changed(local) },
    );
  }

  /** Writes facts that wait, then makes no more changes. The store stays open. */
  close(): void {
    if (this.#raw === undefined) return;
    try {
      this.#factsWriter.stop();
    } catch (error) {
      this.#deps.log.warn(
        { error: messageOf(error) },
        "could not store this node's addresses, disks and services",
      );
    }
    this.#raw.automerge.close();
    this.#raw = undefined;
    this.#entries = undefined;
    this.#decoded.clear();
  }

  /** The untyped copy, for synchronisation and compaction. */
  get replica(): Replica {
    return this.#open();
  }

  view(): ClusterDocument {
    const entries = this.#read();
    if (this.#timeIndependent?.of !== entries)
      this.#timeIndependent = { of: entries, view: timeIndependentView(entries) };
    return resolveView(entries, this.#deps.now(), this.#timeIndependent.view).view;
  }

  problems(): DocumentProblem[] {
    const entries = this.#read();
    if (this.#invalid?.of !== entries)
      this.#invalid = { of: entries, problems: this.#rules.invalidServices(entries.services) };
    const problems = [...resolveView(entries, this.#deps.now()).problems, ...this.#invalid.problems];
    const changes = this.replica.automerge.changeCount();
    if (changes > manyChanges)
      problems.push({
        path: "",
        text: `the cluster's shared configuration (the document) has a history of ${changes} changes, which takes much memory. It is compacted when the cluster switches to the newest format; \`microceph mesh status\` shows what that switch waits for`,
      });
    return problems;
  }

  /** The approvals of each node that is not denied, including those that `view` omits because of their time. */
  storedApprovals(): [PeerId, readonly Approval[]][] {
    return [...this.#read().approvals].filter(
      ([, approvals]) => approvals.length > 0 && approvals.every(({ verdict }) => verdict === "approve"),
    );
  }

  lostEdits(): LostEdit[] {
    const { labels, nodes } = this.#read();
    const nameOf = (peer: string): string =>
      (isPeerId(peer) && (labels.get(peer)?.name ?? nodes.get(peer)?.name)) || peer;
    const { store, now } = this.#deps;
    return lostEdits(this.replica.losses(), { store, rules: this.#rules, now: now(), nameOf });
  }

  size(): { readonly changes: number; readonly bytes: number } {
    const { automerge, observations } = this.replica;
    return { changes: automerge.changeCount(), bytes: automerge.storedBytes() + observations.storedBytes() };
  }

  /** Hashes (hex) of the latest changes and of the observations. Equal heads mean equal documents. */
  heads(): string[] {
    return this.replica.heads();
  }

  hasHeads(heads: readonly string[]): boolean {
    return this.replica.hasHeads(heads);
  }

  /** It grows with each compaction. A member that meets a later epoch adopts it. */
  get epoch(): number {
    return this.replica.automerge.epoch;
  }

  /** True from the loss of stored content until a first completed sync with a node that has it. */
  get refetching(): boolean {
    return this.replica.automerge.refetching;
  }

  /** There is nobody to fetch from, or it was fetched: what is here is the document. */
  endRefetch(): void {
    if (!this.refetching) return;
    // These conflicts are dated by their edits, so that a new member does not warn about old conflicts again.
    noteLosses(this.#deps.store, this.replica.losses(), ({ at }) => at);
    this.replica.automerge.endRefetch();
  }

  /** The whole document, for `putDocument`. */
  save(): Uint8Array {
    const { automerge, observations } = this.replica;
    return encodeDocument({
      epoch: automerge.epoch,
      settings: automerge.save(),
      observations: observations.list(),
    });
  }

  /** One side of Automerge's sync protocol with one other node. */
  session(): SyncSession {
    return this.replica.automerge.session();
  }

  /** Set, or with null unset, settings; many at once go in small commits and one durable write. */
  setSettings(settings: Readonly<Record<string, string | null>>): void {
    this.#change(
      Object.entries(settings).map(([name, value]) => ({
        key: keyOf.setting(validateInput(settingName, name, "setting")),
        value: value === null ? null : validateInput(settingValue, value, `value of ${name}`),
      })),
    );
  }

  setSetting(name: string, value: string | null): void {
    this.setSettings({ [name]: value });
  }

  /** Stores a feature's entry, or removes it with null. Features call it through their `EntryKind`. */
  setService(name: string, entry: Json): void {
    const value = entry === null ? null : validateEntryJson(JSON.stringify(entry), name);
    this.#change([{ key: keyOf.service(validateInput(serviceName, name, "service")), value }]);
  }

  /** Request that an OSD is taken out, or, with null, no longer request it. */
  setRemoval(uuid: string, spec: Pick<OsdRemoval, "osd" | "mode"> | null): void {
    const key = keyOf.removal(validateInput(osdUuid, uuid, "uuid of an OSD"));
    const stamped = { ...spec, at: this.#time(), by: this.self };
    const value = spec === null ? null : JSON.stringify(validateInput(osdRemoval, stamped, "removal"));
    this.#change([{ key, value }]);
  }

  /** Say that there is a token, or that it was used; with null it is deleted. */
  setToken(id: string, token: Omit<JoinToken, "at" | "by"> | null): void {
    const key = keyOf.token(validateInput(tokenId, id, "id of a token"));
    const stamped = { ...token, at: this.#time(), by: this.self };
    const value = token === null ? null : JSON.stringify(validateInput(joinToken, stamped, "token"));
    this.#change([{ key, value }]);
  }

  /** Set labels of a node; null unsets one, an absent one stays. */
  setLabels(peer: PeerId, labels: { readonly [label in keyof NodeLabels]?: string | null }): void {
    const edits: Edit[] = [];
    for (const label of labelNames) {
      const value = labels[label];
      if (value === undefined) continue;
      edits.push({
        key: keyOf.label(peer, label),
        value: value === null ? null : validateInput(labelValue, value, label),
      });
    }
    this.#change(edits);
  }

  /** `until` (RFC 3339) ends `auto`; with null it lasts. It replaces every request that this node has seen. */
  setAdmission(mode: AdmissionMode, until: string | null): void {
    const spec = validateInput(
      admissionRequest,
      { mode, until, at: this.#time(), by: this.self },
      "admission",
    );
    this.#change([{ key: keyOf.admission, value: JSON.stringify(spec) }]);
  }

  approve(peer: PeerId): void {
    this.#setVerdict(peer, "approve");
  }

  deny(peer: PeerId): void {
    this.#setVerdict(peer, "deny");
  }

  /** Remove what is said of a node and what it said: after its removal from the cluster. */
  forget(peer: PeerId): void {
    const keys = [
      keyOf.approval(peer),
      ...labelNames.map((label) => keyOf.label(peer, label)),
      keyOf.node(peer),
    ];
    this.#change(keys.map((key) => ({ key, value: null })));
  }

  /** Take back an approval or a denial. */
  forgetApproval(peer: PeerId): void {
    this.#change([{ key: keyOf.approval(peer), value: null }]);
  }

  /**
   * Say what this node is now. Unchanged facts (but for `updatedAt`) write nothing; changes that follow one
   * another closely are written once, up to a second later. The facts are known again after a restart, so
   * nothing is lost with those that wait.
   */
  setFacts(facts: NodeFacts): void {
    this.#open();
    const checked = validateInput(nodeFacts, facts, "facts");
    checkFacts(this.cluster, this.self, checked);
    this.#factsWriter.set(checked);
  }

  /** Write own facts that wait still. Throws DISK_FULL. */
  flushFacts(): void {
    this.#open();
    this.#factsWriter.flush();
  }

  /** Listen to changes, which are on disk already. Returns the way to stop it. */
  on(_event: "change", listener: DocumentListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  #setVerdict(peer: PeerId, verdict: "approve" | "deny"): void {
    if (!isPeerId(peer)) throw new MicrocephError("USAGE", "not a PeerId");
    this.#change([
      { key: keyOf.approval(peer), value: JSON.stringify({ verdict, at: this.#time(), by: this.self }) },
    ]);
  }

  #change(edits: readonly Edit[]): void {
    this.replica.change(edits);
  }

  #changed(local: boolean): void {
    this.#entries = undefined;
    if (!local && this.#ownFacts.wereReplacedIn(this.replica)) this.#factsWriter.heal();
    for (const listener of this.#listeners) {
      try {
        listener({ local });
      } catch (error) {
        this.#deps.log.error(
          { error: messageOf(error) },
          "could not process a change of the cluster's shared configuration",
        );
      }
    }
  }

  #read(): Entries {
    if (this.#entries === undefined) {
      const before = this.#decoded;
      this.#decoded = new Map();
      this.#entries = readEntries(this.replica, (peer, text) => {
        const id = `${peer} ${text}`;
        const result = before.get(id) ?? decodeFacts(text, this.cluster, peer, this.#deps.verify);
        this.#decoded.set(id, result);
        return result;
      });
    }
    return this.#entries;
  }

  #open(): Replica {
    if (this.#raw === undefined)
      throw new MicrocephError("INTERNAL", "the cluster's shared configuration is not loaded");
    return this.#raw;
  }

  #time(): string {
    return new Date(this.#deps.now()).toISOString();
  }
}
