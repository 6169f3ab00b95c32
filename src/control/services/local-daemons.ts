import type { DaemonKind, LocalDaemon, LocalNode } from "./daemon-kind.ts";

/** This node's daemon of every kind. */
export class LocalDaemons {
  readonly #byKind: ReadonlyMap<DaemonKind, LocalDaemon>;

  constructor(kinds: readonly DaemonKind[], node: Omit<LocalNode, "virtualPorts" | "rebindAll">) {
    const local: LocalNode = {
      ...node,
      virtualPorts: () => this.#virtualPorts(),
      rebindAll: () => this.rebindAll(),
    };
    this.#byKind = new Map(kinds.map((kind) => [kind, kind.daemon(local)]));
  }

  /** The daemon of a registered kind, with the methods that the kind adds. */
  of<Config, Local extends LocalDaemon<Config>>(kind: DaemonKind<Config, Local>): Local {
    const daemon = this.#byKind.get(kind);
    if (daemon === undefined) throw new Error(`no feature has registered the service ${kind.type}`);
    return daemon as Local;
  }

  all(): { readonly kind: DaemonKind; readonly daemon: LocalDaemon }[] {
    return [...this.#byKind].map(([kind, daemon]) => ({ kind, daemon }));
  }

  async rebindAll(): Promise<void> {
    await Promise.all(this.all().map(({ daemon }) => daemon.rebind?.()));
  }

  async #virtualPorts(): Promise<readonly number[] | null> {
    const ports = await Promise.all(this.all().map(({ daemon }) => daemon.virtualPorts?.() ?? null));
    return ports.find((one) => one !== null) ?? null;
  }
}
