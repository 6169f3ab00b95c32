import type { AnyFeature } from "./feature.ts";
import type { ReconcilerFactory } from "./member/reconciler.ts";
import type { NodeContext, Resident, ResidentKind } from "./node-context.ts";
import { SecretStore } from "./secret-store.ts";

/** The long-running components (`Resident`) of all features, and the store of their secrets. */
export class Residents {
  readonly #all: Resident[] = [];
  #secrets: SecretStore | undefined;

  /** On a member, the residents reconcile whenever the document changes. */
  readonly reconcilers: ReconcilerFactory = () => [
    {
      triggers: ["document"],
      failureMessage: "could not apply a change of the cluster's settings",
      run: () => this.follow(),
    },
  ];

  /** Creates the residents. Call this once the node's components exist. */
  make(node: NodeContext, features: readonly AnyFeature[]): void {
    this.#secrets = new SecretStore(
      node,
      features.flatMap(({ secrets = [] }) => secrets),
    );
    // The residents are created in the order of the feature list, so a resident's constructor may use the residents of
    // earlier features.
    for (const Kind of features.flatMap(({ resident = [] }) => resident)) this.#all.push(new Kind(node));
  }

  get secrets(): SecretStore {
    if (this.#secrets === undefined) throw new Error("the node has not opened its store yet");
    return this.#secrets;
  }

  of<One extends Resident>(kind: ResidentKind<One>): One {
    const found = this.#all.find((one): one is One => one instanceof kind);
    if (found === undefined) throw new Error(`no feature registers ${kind.name}`);
    return found;
  }

  async follow(): Promise<void> {
    this.#secrets?.reconcile();
    await Promise.all(this.#all.map((one) => one.follow()));
  }

  async checkSoleMonitor(): Promise<void> {
    await Promise.all(this.#all.map((one) => one.checkSoleMonitor?.()));
  }

  async stop(): Promise<void> {
    this.#secrets?.stop();
    await Promise.all(this.#all.map((one) => one.stop()));
  }
}
