import { join } from "node:path";
import { pino } from "pino";
import { features } from "#features/features.ts";
import type { ClusterId, PeerId } from "#ids/ids.ts";
import { loadOrCreateIdentity, type NodeIdentity } from "#mesh/identity/node-identity.ts";
import { declarationsOf } from "#node/feature.ts";
import { nodeSigner, nodeVerifier } from "#node/node-signature.ts";
import { DocumentStore } from "#state/document/document-store.ts";
import { keyOf } from "#state/document/entries.ts";
import { encodeFacts } from "#state/document/signed-facts.ts";
import { LocalStore } from "#state/store/local-store.ts";
import type { Lab } from "./lab.ts";

export function stateDirOf(lab: Lab, node: string): string {
  return lab.hosts.node(node).files.state;
}

/** The document of a lab member whose daemon is stopped, opened with the member's own key. */
export class StoppedMember {
  readonly self: PeerId;
  readonly store: LocalStore;
  document: DocumentStore;
  readonly #identity: NodeIdentity;

  private constructor(directory: string, identity: NodeIdentity) {
    this.#identity = identity;
    this.self = identity.peerId;
    this.store = LocalStore.open(join(directory, "state.db"));
    this.store.db.exec("PRAGMA synchronous = OFF");
    this.document = this.#load();
  }

  static async open(lab: Lab, node: string): Promise<StoppedMember> {
    const directory = stateDirOf(lab, node);
    return new StoppedMember(directory, await loadOrCreateIdentity(directory));
  }

  /** Two signed states of this member's facts, each of at least 3 kB, as on a host with a dead disk. */
  alternatingFacts(): [string, string] {
    const facts = this.document.view().nodes[this.self];
    if (facts === undefined) throw new Error("the member has published no facts");
    const signed = (error: string): string =>
      encodeFacts(
        this.document.cluster,
        this.self,
        { ...facts, ...{ filler: error.padEnd(3000 - JSON.stringify(facts).length) } },
        nodeSigner(this.#identity),
      );
    return [signed("starting"), signed("waiting")];
  }

  changeFacts(times: number): void {
    const texts = this.alternatingFacts();
    for (let n = 0; n < times; n += 1) {
      this.document.replica.change([{ key: keyOf.node(this.self), value: texts[n % 2] ?? null }]);
    }
  }

  /** As a restart of the daemon does. */
  reopen(): void {
    this.document.close();
    this.document = this.#load();
  }

  close(): void {
    this.document.close();
    this.store.close();
  }

  #load(): DocumentStore {
    const cluster = this.store.db.prepare("SELECT cluster FROM document").get()?.cluster as ClusterId;
    const document = new DocumentStore(
      { self: this.self, cluster, ...declarationsOf(features) },
      {
        store: this.store,
        now: Date.now,
        log: pino({ level: "silent" }),
        sign: nodeSigner(this.#identity),
        verify: nodeVerifier(),
      },
    );
    document.open();
    return document;
  }
}
