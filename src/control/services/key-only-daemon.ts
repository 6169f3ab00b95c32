import { z } from "zod";
import { askAdminSocket } from "#ceph/command/admin-socket.ts";
import { unitName } from "#ceph/daemons/deps.ts";
import {
  answersOnSocket,
  entityOf,
  hasKeyedDaemon,
  prepareKeyedDaemon,
  removeKeyedDaemon,
  storedKey,
} from "#ceph/daemons/keyed-daemon.ts";
import { waitUntil } from "#process/wait-until.ts";
import type { DecisionNumber } from "#state/journal/types.ts";
import type { Cephx, Deployment, LocalDaemon, LocalNode, ProbeFailure, Restart } from "./daemon-kind.ts";
import { DeploymentRecord } from "./deployment-record.ts";
import { probeTimeoutMs } from "./probes.ts";

const answerTimeoutMs = 120_000;

/** The fields `config` and `fingerprint` for a `DaemonKind` whose daemons have no settings. */
export const withoutConfig = { config: z.object({}), fingerprint: (): string => "" };

/** Builds the field `cephx` for a `DaemonKind` whose Ceph user is named after the daemon's host, as in `mgr.n1`. */
export function hostUser(capabilities: Cephx["capabilities"]): Cephx {
  return { capabilities, entity: ({ type, handle }) => entityOf(type, handle) };
}

export interface KeyOnlyProgram {
  /** Throws if the daemon cannot run on this node. Nothing has been changed at that point. */
  readonly check?: () => Promise<void>;
  /** Starts the daemon, or adopts the running one. */
  readonly start: () => Promise<void>;
  /** Runs after the daemon was started by a deployment. It does not run after a boot or a restart. */
  readonly afterDeployment?: () => Promise<unknown>;
  /** The admin socket of the process with this pid. Default: the one that is named after the daemon. */
  readonly adminSocket?: (pid: number) => string;
  /**
   * Restarts the daemon. If omitted, the daemon's supervisor restarts it, and the caller waits until the daemon answers
   * on its admin socket.
   */
  readonly restart?: (signal: AbortSignal) => Promise<void>;
}

/** A local daemon whose only state is its key, such as a manager or a mirror daemon. */
export class KeyOnlyDaemon implements LocalDaemon {
  readonly #type: string;
  readonly #node: LocalNode;
  readonly #program: KeyOnlyProgram;
  readonly #here: DeploymentRecord;

  constructor(type: string, node: LocalNode, program: KeyOnlyProgram) {
    this.#type = type;
    this.#node = node;
    this.#program = program;
    this.#here = new DeploymentRecord(node.memory, `ceph/${type}-decision`);
  }

  get isHere(): boolean {
    return this.#here.isHere;
  }

  deploy({ key, by, confirm }: Pick<Deployment<unknown>, "key" | "by" | "confirm">): Promise<void> {
    return this.#here.inOrder(async () => {
      await this.#program.check?.();
      await confirm();
      this.#here.placed(by);
      await prepareKeyedDaemon(this.#node, this.#type, { handle: this.#node.handle, key });
      await this.#program.start();
      await this.#program.afterDeployment?.();
    });
  }

  async undo(): Promise<boolean> {
    return true;
  }

  start(): Promise<void> {
    return this.#here.inOrder(async () => {
      if (await hasKeyedDaemon(this.#node, this.#type, this.#node.handle)) await this.#program.start();
    });
  }

  async restart({ signal }: Restart): Promise<void> {
    const { restart } = this.#program;
    if (restart !== undefined) {
      // A custom `restart` function may start the daemon even if it is not running, and so could bring back a removed
      // daemon. The function is therefore serialised with removals, and is skipped if the daemon has been removed.
      return this.#here.inOrder(async () => {
        if (await hasKeyedDaemon(this.#node, this.#type, this.#node.handle)) await restart(signal);
      });
    }
    await this.#node.runner.restart(unitName(this.#type, this.#node.handle));
    await waitForAdminSocket(this.#node, this.#type, signal);
  }

  async probe(signal: AbortSignal): Promise<ProbeFailure | null> {
    const { runner, paths, handle } = this.#node;
    const pid = (await runner.status(unitName(this.#type, handle)))?.pid ?? 0;
    const socket = this.#program.adminSocket?.(pid) ?? paths.adminSocket(this.#type, handle);
    return askAdminSocket(socket, { prefix: "version" }, { deadlineMs: probeTimeoutMs, signal }).then(
      () => null,
      () => ({ problem: "does not answer on its admin socket" }),
    );
  }

  remove(by: DecisionNumber): Promise<boolean> {
    return this.#here.drop(by, () => removeKeyedDaemon(this.#node, this.#type, this.#node.handle));
  }

  forget(): void {
    this.#here.forget();
  }

  storedKey(): ReturnType<LocalDaemon["storedKey"]> {
    return storedHostKey(this.#node, this.#type);
  }
}

/** The stored key of a daemon whose Ceph user is named after this host. */
export async function storedHostKey(
  node: Pick<LocalNode, "paths" | "handle">,
  type: string,
): ReturnType<LocalDaemon["storedKey"]> {
  const key = await storedKey(node, type, node.handle);
  return key === undefined ? undefined : { entity: entityOf(type, node.handle), key };
}

/** Throws DEADLINE_EXCEEDED. */
export async function waitForAdminSocket(
  node: Pick<LocalNode, "paths" | "handle">,
  type: string,
  signal: AbortSignal,
): Promise<void> {
  await waitUntil(
    `${unitName(type, node.handle)} to answer`,
    async () => (await answersOnSocket(node, type, node.handle)) || undefined,
    { deadlineMs: answerTimeoutMs, signal },
  );
}
