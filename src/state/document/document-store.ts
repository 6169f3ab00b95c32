import type { Logger } from "pino";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { type ClusterId, isPeerId, type PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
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
import { nodeFacts } from "./node-facts.ts";
import { OwnFacts } from "./own-facts.ts";
import { Replica } from "./replica.ts";
import { encodeDocument, readSavedDocument, type SavedView } from "./saved-document.ts";
import { type DecodedFacts, decodeFacts, type Sign, type Verify } from "./signed-facts.ts";
import { resolveView, type TimeIndependentView, timeIndependentView } from "./view.ts";

export interface DocumentOptions extends Declarations {
  readonly self: PeerId;
  readonly cluster: ClusterId;
  /**
   * Set this if other members already have the document, for example after this node has joined a cluster or has
   * replaced a damaged local store. If this node has no stored document, its new, empty copy is then marked as
   * incomplete until it has been fetched from another member. The option has no effect if a document is already stored.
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
  /** Returns whether every member is known to have the same settings as this node. Default: always false. */
  readonly isEverywhere?: () => boolean;
  /** Called if Automerge's WebAssembly module has crashed. The module is then unusable, so the process must restart. */
  readonly onAbort?: (error: unknown) => void;
}

/** Called after each change. `local` is true if the change was made on this node. */
export type DocumentListener = (change: { readonly local: boolean }) => void;

/**
 * A history with more changes than this is reported as a problem. Only a document that has never been compacted can
 * have such a long history.
 */
const manyChanges = 50_000;

/**
 * The replicated document with the desired state and each node's facts. Every member can read and write the document,
 * even while the member is isolated.
 *
 * A write method returns once the change is on disk, except that `setFacts` may defer its write. Write methods throw
 * USAGE for an invalid value, and DISK_FULL if the disk is full.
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
  /** Undefined after a change. */
  #entries: Entries | undefined;
  #lastEntries: Entries | undefined;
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

  /**
   * Loads the stored document, or creates an empty one. If the stored document is damaged, it is copied aside for
   * inspection, and `refetching` is true until the document has been fetched from another member.
   */
  open(): void {
    const { self, cluster, refetch = false } = this.#options;
    this.#raw = new Replica(
      { self, cluster, refetch, rules: this.#rules },
      { isEverywhere: () => false, ...this.#deps, onChange: (local) => this.#changed(local) },
    );
  }

  /** Writes any pending facts and closes the document. The local store stays open. */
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

  /**
   * Raw access to this node's copy of the document, without parsing of entries. Used for synchronisation and
   * compaction.
   */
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

  /**
   * The stored approvals of each node that has no denial. Unlike `view`, this includes approvals that have expired or
   * are dated in the future.
   */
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

  /**
   * Returns the hashes (hex) of the document's latest Automerge changes. Once the document has been compacted, a digest
   * of the observations follows the hashes. Two members have the same document if this method returns the same list on
   * both.
   */
  heads(): string[] {
    return this.replica.heads();
  }

  hasHeads(heads: readonly string[]): boolean {
    return this.replica.hasHeads(heads);
  }

  /**
   * The document epoch, which increases with each compaction. A member that finds a later epoch on a peer switches to
   * that epoch.
   */
  get epoch(): number {
    return this.replica.automerge.epoch;
  }

  /**
   * Whether this node's copy of the document is incomplete, for example because stored content was lost. The flag is
   * cleared by the first complete sync with a member that has the document.
   */
  get refetching(): boolean {
    return this.replica.automerge.refetching;
  }

  /** Declares the local copy complete, because it has been fetched or there is no member to fetch it from. */
  endRefetch(): void {
    if (!this.refetching) return;
    // The fetched document may contain old conflicts between concurrent edits. A member warns the owner about a
    // conflict for some time after first noticing it. Record these conflicts as noticed when the losing edit was made,
    // and not now, so that a new member does not warn about old conflicts again.
    noteLosses(this.#deps.store, this.replica.losses(), ({ at }) => at);
    this.replica.automerge.endRefetch();
  }

  /** Serialises the whole document in the form that `putDocument` accepts. */
  save(): Uint8Array {
    const { automerge, observations } = this.replica;
    return encodeDocument({
      epoch: automerge.epoch,
      settings: automerge.save(),
      observations: observations.list(),
    });
  }

  /** Reads a document that `save` has written on any cluster. Throws BACKUP_REFUSED. */
  readSaved(bytes: Uint8Array): SavedView {
    return readSavedDocument(bytes, this.#rules, this.#deps.now());
  }

  /** Starts one side of Automerge's sync protocol with one other node. */
  session(): SyncSession {
    return this.replica.automerge.session();
  }

  /**
   * Sets the given settings, and unsets each setting whose value is null. All of them are stored in one durable write.
   */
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

  /**
   * Stores a document entry that a feature has defined, or removes the entry if `entry` is null. Features call this
   * method through their `EntryKind`.
   */
  setService(name: string, entry: Json): void {
    const value = entry === null ? null : validateEntryJson(JSON.stringify(entry), name);
    this.#change([{ key: keyOf.service(validateInput(serviceName, name, "service")), value }]);
  }

  /** Requests the removal of an OSD, or withdraws the request if `spec` is null. */
  setRemoval(uuid: string, spec: Pick<OsdRemoval, "osd" | "mode"> | null): void {
    const key = keyOf.removal(validateInput(osdUuid, uuid, "uuid of an OSD"));
    const stamped = { ...spec, at: this.#time(), by: this.self };
    const value = spec === null ? null : JSON.stringify(validateInput(osdRemoval, stamped, "removal"));
    this.#change([{ key, value }]);
  }

  /** Stores a new join token or records its use. Null deletes the token. */
  setToken(id: string, token: Omit<JoinToken, "at" | "by"> | null): void {
    const key = keyOf.token(validateInput(tokenId, id, "id of a token"));
    const stamped = { ...token, at: this.#time(), by: this.self };
    const value = token === null ? null : JSON.stringify(validateInput(joinToken, stamped, "token"));
    this.#change([{ key, value }]);
  }

  /** Sets a node's labels. Null unsets a label, and omitted labels are unchanged. */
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

  /**
   * Sets the admission mode, and replaces every earlier request for a mode that this node has seen. The mode `auto`
   * ends at `until` (RFC 3339), or never if `until` is null. Unless `isChosen` is set, an `auto` with an end time is the
   * founding period.
   */
  setAdmission(mode: AdmissionMode, until: string | null, { isChosen = false } = {}): void {
    const spec = validateInput(
      admissionRequest,
      { mode, until, ...(isChosen && { isChosen }), at: this.#time(), by: this.self },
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

  /** Deletes a node's approval, labels and facts, after its removal from the cluster. */
  forget(peer: PeerId): void {
    const keys = [
      keyOf.approval(peer),
      ...labelNames.map((label) => keyOf.label(peer, label)),
      keyOf.node(peer),
    ];
    this.#change(keys.map((key) => ({ key, value: null })));
  }

  /** Withdraws an approval or a denial. */
  forgetApproval(peer: PeerId): void {
    this.#change([{ key: keyOf.approval(peer), value: null }]);
  }

  /**
   * Updates this node's facts. Nothing is written if only `updatedAt` has changed. Changes in quick succession are
   * combined into one write, up to a second later. A crash loses nothing, because the facts are collected again after a
   * restart.
   */
  setFacts(facts: NodeFacts): void {
    this.#open();
    const checked = validateInput(nodeFacts, facts, "facts");
    checkFacts(this.cluster, this.self, checked);
    this.#factsWriter.set(checked);
  }

  /** Writes this node's pending facts now. Throws DISK_FULL. */
  flushFacts(): void {
    this.#open();
    this.#factsWriter.flush();
  }

  /** Calls the listener after each change is on disk. Returns a function that removes the listener. */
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
      this.#entries = readEntries(
        this.replica,
        (peer, text) => {
          const id = `${peer} ${text}`;
          const result = before.get(id) ?? decodeFacts(text, this.cluster, peer, this.#deps.verify);
          this.#decoded.set(id, result);
          return result;
        },
        this.#lastEntries,
      );
      this.#lastEntries = this.#entries;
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
