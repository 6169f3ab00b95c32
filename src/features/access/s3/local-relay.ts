import { existsSync } from "node:fs";
import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { unitName } from "#ceph/daemons/deps.ts";
import {
  ensureHaproxy,
  type HaproxyFiles,
  haproxyDescription,
  mayBecomeNobody,
  restartHaproxy,
} from "#ceph/daemons/haproxy.ts";
import { listens } from "#ceph/daemons/listens.ts";
import type { LocalNode } from "#control/services/daemon-kind.ts";
import { assertPortFreeOn } from "#control/services/free-port-of.ts";
import { probeHttp } from "#control/services/probes.ts";
import { isMicrocephError, messageOf } from "#errors/microceph-error.ts";
import { waitUntil } from "#process/wait-until.ts";
import { loopback, rgwSettings } from "./radosgw.ts";
import { loopbackFor, type RelaySettings, relayConfig, relayPort, relaySettings } from "./relay-config.ts";
import { relayToken } from "./relay-facts.ts";
import { exemptFromNat, mayMasquerade, removeNatExemption } from "./relay-nat.ts";
import { answersThroughRelay } from "./relay-probe.ts";
import { addRelayRoutes, removeRelayRoutes } from "./relay-routes.ts";
import { portsOf } from "./spec.ts";

export const relayUnitType = "rgw-relay";

const settingsKey = "ceph/rgw-relay";
const deadlineMs = 20_000;

/** The relay of this node's gateway. It runs while this node has a gateway and the virtual IP serves S3. */
export class LocalRelay {
  readonly #node: LocalNode;
  #work: Promise<void> = Promise.resolve();
  #startFailure: string | undefined;
  #probeFailure: string | undefined;

  constructor(node: LocalNode) {
    this.#node = node;
  }

  /** Why the relay does not work. */
  get obstacle(): string | undefined {
    return this.#startFailure ?? this.#probeFailure;
  }

  /** Stores and applies the settings, which are null if the cluster needs no relays. */
  async configure(settings: RelaySettings | null): Promise<void> {
    if (isDeepStrictEqual(settings, this.#settings())) return;
    this.#node.memory.put(settingsKey, settings);
    await this.apply();
  }

  /** Starts, reloads or removes the relay. A failure becomes the `obstacle`, because the gateway must still serve. */
  apply(): Promise<void> {
    return this.#inOrder(async () => {
      await this.#apply();
      this.#startFailure = undefined;
    });
  }

  restart(): Promise<void> {
    return this.#inOrder(async () => {
      if ((await this.#node.runner.status(this.#unit)) !== undefined)
        await restartHaproxy(this.#node, this.#unit);
    });
  }

  /** Sends a request through the relay. If only the relay fails, repairs it, for example by adding its rule again. */
  async verify(signal: AbortSignal): Promise<void> {
    if (this.#startFailure !== undefined) await this.apply();
    const node = this.#node;
    const settings = this.#settings();
    const gateway = settings && (await rgwSettings(node, node.handle));
    const ports = gateway === null ? [] : portsOf(gateway);
    const [port] = ports;
    if (settings === null || port === undefined) return;
    const host = loopbackFor(settings.vip);
    // A reload of the host's firewall can delete the exemption, and the probe would not notice that.
    await this.#inOrder(async () => {
      if (mayMasquerade() && existsSync(this.#directory)) await exemptFromNat(node, host, ports);
    });
    const direct = { host: loopback, port, tls: port !== gateway?.port };
    const isAtFault = async (): Promise<boolean> => {
      await this.#work;
      const request = { host: loopback, vip: settings.vip, token: relayToken(node.memory), tls: direct.tls };
      if (!(await answersThroughRelay(request, signal))) return (await probeHttp(direct, signal)) === null;
      this.#probeFailure = undefined;
      return false;
    };
    if (!(await isAtFault())) return;
    if ((await haproxyDescription(this.#files.socket)) === null) await this.restart();
    await this.apply();
    if (!(await isAtFault())) return;
    this.#probeFailure = (await listens({ host, port }))
      ? `requests through its relay on port ${relayPort} get no answer`
      : `the gateway does not listen on ${host} until it is restarted`;
  }

  forget(): Promise<void> {
    this.#node.memory.delete(settingsKey);
    return this.apply();
  }

  async #apply(): Promise<void> {
    const node = this.#node;
    const settings = this.#settings();
    const gateway = settings && (await rgwSettings(node, node.handle));
    if (settings === null || gateway === null) return this.#remove();
    if ((await node.runner.status(this.#unit)) === undefined) {
      // A unit that keeps exiting would be reported as a failure of the gateway.
      await node.run("haproxy", ["-v"], { deadlineMs });
      await assertPortFreeOn(node.handle, relayPort);
    }
    await mkdir(this.#directory, { recursive: true, mode: 0o700 });
    await addRelayRoutes(node, loopbackFor(settings.vip), portsOf(gateway));
    await exemptFromNat(node, loopbackFor(settings.vip), portsOf(gateway));
    const { socket } = this.#files;
    const host = { socket, token: relayToken(node.memory), dropsRoot: await mayBecomeNobody() };
    await ensureHaproxy(node, this.#unit, this.#files, relayConfig(settings, gateway, host));
    const answers = async (): Promise<string | undefined> => (await haproxyDescription(socket)) ?? undefined;
    await waitUntil("the gateway's relay to start", answers, { deadlineMs, intervalMs: 100 });
  }

  /** The directory is created first and deleted last, so that an interrupted removal is completed. */
  async #remove(): Promise<void> {
    this.#probeFailure = undefined;
    if (!existsSync(this.#directory)) return;
    await this.#node.runner.stop(this.#unit, { removeAlso: true });
    await removeRelayRoutes(this.#node);
    await removeNatExemption(this.#node);
    await rm(this.#directory, { recursive: true, force: true });
  }

  #inOrder(work: () => Promise<void>): Promise<void> {
    this.#work = this.#work.then(work).catch((error: unknown) => {
      // No unit may start during a shutdown. The relay's file is already written, and is loaded at the next start.
      if (!isMicrocephError(error, "NOT_READY")) this.#startFailure = messageOf(error);
    });
    return this.#work;
  }

  #settings(): RelaySettings | null {
    return relaySettings.safeParse(this.#node.memory.get(settingsKey)).data ?? null;
  }

  get #unit(): string {
    return unitName(relayUnitType, this.#node.handle);
  }

  get #directory(): string {
    return this.#node.paths.dataDir(relayUnitType, this.#node.handle);
  }

  get #files(): HaproxyFiles {
    const base = join(this.#node.paths.run, relayUnitType);
    return { config: join(this.#directory, "haproxy.cfg"), pid: `${base}.pid`, socket: `${base}.sock` };
  }
}
