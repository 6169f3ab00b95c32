import type { AnyFeature } from "./feature.ts";
import type { ReconcilerFactory } from "./member/reconciler.ts";
import type { NodeContext, Resident, ResidentKind } from "./node-context.ts";

/** The long-running components (`Resident`) of all features. */
export class Residents {
  #all: readonly Resident[] = [];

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
    this.#all = features.flatMap(({ resident = [] }) => resident).map((Kind) => new Kind(node));
  }

  of<One extends Resident>(kind: ResidentKind<One>): One {
    const found = this.#all.find((one): one is One => one instanceof kind);
    if (found === undefined) throw new Error(`no feature registers ${kind.name}`);
    return found;
  }

  async follow(): Promise<void> {
    await Promise.all(this.#all.map((one) => one.follow()));
  }

  async checkSoleMonitor(): Promise<void> {
    await Promise.all(this.#all.map((one) => one.checkSoleMonitor?.()));
  }

  async stop(): Promise<void> {
    await Promise.all(this.#all.map((one) => one.stop()));
  }
}
