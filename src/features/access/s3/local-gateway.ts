import { networkInterfaces } from "node:os";
import { unitName } from "#ceph/daemons/deps.ts";
import type {
  Deployment,
  LocalDaemon,
  LocalNode,
  ProbeFailure,
  Restart,
} from "#control/services/daemon-kind.ts";
import { DeploymentRecord } from "#control/services/deployment-record.ts";
import { assertPortFreeOn } from "#control/services/free-port-of.ts";
import { certificatePair } from "#control/services/given-certificate.ts";
import { storedHostKey } from "#control/services/key-only-daemon.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { isLocalAddress } from "#process/free-port.ts";
import type { DecisionNumber } from "#state/journal/types.ts";
import { untilForwarded } from "./forwarding.ts";
import { LocalRelay } from "./local-relay.ts";
import { GatewayProbe } from "./probe.ts";
import {
  forgetOtherCertificates,
  ipv6Loopback,
  keepRgwSettings,
  loopback,
  prepareRgw,
  removeRgw,
  rgwSettings,
  runsRgw,
  type StoredGateway,
  startRgw,
  waitRgwServing,
} from "./radosgw.ts";
import { type GatewayConfig, gatewayFingerprint, isLoopback, portsOf } from "./spec.ts";

/** The first gateway of a cluster initialises its pools before it listens, which takes long on a slow machine. */
const startTimeoutMs = 120_000;

function isSame(one: GatewayConfig | null, other: GatewayConfig): boolean {
  return one !== null && gatewayFingerprint(one) === gatewayFingerprint(other);
}

/** The addresses of this host at which a gateway starts to listen when it gives up the bind address `former`. */
function gainedAddresses(former: string, { address }: StoredGateway): string[] {
  const all = Object.values(networkInterfaces()).flatMap((one = []) => one.map((each) => each.address));
  return (address === undefined ? all : [address]).filter(
    (one) => ![former, loopback, ipv6Loopback].includes(one),
  );
}

/**
 * This node's S3 gateway. Without a bind address it listens on all addresses, unless the virtual IP uses one of its
 * ports on this node: then it listens on the host's own address only. The journal does not record that choice, because
 * each host makes it locally.
 */
export class LocalS3Gateway implements LocalDaemon<GatewayConfig> {
  readonly relay: LocalRelay;
  readonly #node: LocalNode;
  readonly #here: DeploymentRecord;
  readonly #probe = new GatewayProbe();

  constructor(node: LocalNode) {
    this.relay = new LocalRelay(node);
    this.#node = node;
    this.#here = new DeploymentRecord(node.memory, "ceph/rgw-decision");
  }

  get isHere(): boolean {
    return this.#here.isHere;
  }

  /** Throws PORT_IN_USE and ADDRESS_UNAVAILABLE before anything is changed, and DEADLINE_EXCEEDED. */
  deploy({ key, config, secrets, cluster, by, confirm, signal }: Deployment<GatewayConfig>): Promise<void> {
    return this.#here.inOrder(async () => {
      const node = this.#node;
      const { handle } = node;
      const pair = certificatePair.optional().parse(secrets.tls);
      const before = await rgwSettings(node, handle);
      const ownPorts = before !== null && (await runsRgw(node, handle)) ? portsOf(before) : [];
      const settings = await this.#withAddress(config, before);
      const addresses = settings.address === undefined ? undefined : [settings.address, loopback];
      if (config.bind !== undefined && !(await isLocalAddress(config.bind)))
        throw new MicrocephError(
          "ADDRESS_UNAVAILABLE",
          `${config.bind} is not assigned to any interface of ${handle}`,
        );
      // A gateway that changes its address keeps its port, which another program may use at the new address.
      const gained =
        before?.bind === undefined || before.bind === config.bind
          ? []
          : gainedAddresses(before.bind, settings);
      for (const port of portsOf(config))
        await assertPortFreeOn(handle, port, ownPorts.includes(port) ? gained : addresses);
      await confirm();
      this.#here.placed(by, before !== null && !isSame(before, config));
      await prepareRgw(node, { handle, key, settings, pair });
      await startRgw(node, handle);
      await this.relay.apply();
      await waitRgwServing(node, handle, { deadlineMs: startTimeoutMs, signal });
      this.#here.serves(by);
      await forgetOtherCertificates(node, handle, config);
      const { virtualIp } = cluster;
      if (isLoopback(config.bind) || !virtualIp?.services.includes("rgw")) return;
      if (!(await untilForwarded(config, virtualIp, signal)))
        node.log.warn("requests to the virtual IP do not reach this node's S3 gateway yet");
    });
  }

  /** A deployment has taken effect if its gateway runs, or if it has replaced the settings of an earlier one. */
  undo(config: GatewayConfig): Promise<boolean> {
    return this.#here.inOrder(async () => {
      const node = this.#node;
      if (!isSame(await rgwSettings(node, node.handle), config)) return true;
      if (this.#here.isChanged || (await runsRgw(node, node.handle))) return false;
      await this.#remove();
      this.#here.forget();
      return true;
    });
  }

  start(): Promise<void> {
    return this.#here.inOrder(async () => {
      await this.#updateAddress();
      await startRgw(this.#node, this.#node.handle);
      await this.relay.apply();
    });
  }

  /** Throws PROGRAM_FAILED if the relay worked only before the restart, so that the trial of an update fails. */
  async restart({ signal }: Restart): Promise<void> {
    const node = this.#node;
    const formerObstacle = this.relay.obstacle;
    await this.relay.restart();
    await node.runner.restart(unitName("rgw", node.handle));
    await waitRgwServing(node, node.handle, { deadlineMs: startTimeoutMs, signal });
    await this.relay.verify(signal);
    const { obstacle } = this.relay;
    if (formerObstacle === undefined && obstacle !== undefined)
      throw new MicrocephError(
        "PROGRAM_FAILED",
        `the S3 gateway has restarted, but its relay has failed: ${obstacle}`,
      );
  }

  /** Throws DEADLINE_EXCEEDED. */
  rebind(): Promise<void> {
    return this.#here.inOrder(async () => {
      if (!(await this.#updateAddress())) return;
      const node = this.#node;
      // A gateway that was stopped uses the new address at its next start.
      if ((await node.runner.status(unitName("rgw", node.handle)))?.state === "stopped") return;
      await startRgw(node, node.handle);
      await waitRgwServing(node, node.handle, { deadlineMs: startTimeoutMs });
    });
  }

  async probe(signal: AbortSignal): Promise<ProbeFailure | null> {
    const stored = await rgwSettings(this.#node, this.#node.handle);
    return stored && this.#probe.run(stored, signal);
  }

  remove(by: DecisionNumber): Promise<boolean> {
    return this.#here.drop(by, () => this.#remove());
  }

  async #remove(): Promise<void> {
    await removeRgw(this.#node, this.#node.handle);
    await this.relay.apply();
  }

  async forget(): Promise<void> {
    await this.relay.forget();
    this.#here.forget();
  }

  storedKey(): ReturnType<LocalDaemon["storedKey"]> {
    return storedHostKey(this.#node, "rgw");
  }

  /** Stores the address on which the gateway should listen. @returns whether that address has changed */
  async #updateAddress(): Promise<boolean> {
    const stored = await rgwSettings(this.#node, this.#node.handle);
    if (stored === null) return false;
    // At boot the host may not have its address yet.
    const settings = await this.#withAddress(stored, stored).catch(() => stored);
    if (settings.address === stored.address) return false;
    await keepRgwSettings(this.#node, this.#node.handle, settings);
    return true;
  }

  /** Adds the address on which the gateway listens, unless it listens on all. Throws ADDRESS_UNAVAILABLE. */
  async #withAddress(
    { port, tls, bind }: GatewayConfig,
    before: StoredGateway | null,
  ): Promise<StoredGateway> {
    const config = { port, ...(tls === undefined ? {} : { tls }) };
    if (bind !== undefined) return { ...config, bind, address: bind };
    const virtualPorts = await this.#node.virtualPorts();
    if (virtualPorts === null) return config;
    const sharesPort = portsOf(config).some((one) => virtualPorts.includes(one));
    // When the virtual IP moves to another port, the former port is in use until the new one serves.
    const isAlreadyBound = before?.address !== undefined && isSame(before, config);
    if (!sharesPort && !isAlreadyBound) return config;
    const address = this.#node.publicAddress() ?? before?.address;
    if (address !== undefined) return { ...config, address };
    throw new MicrocephError(
      "ADDRESS_UNAVAILABLE",
      `${this.#node.handle} has no address in Ceph's public network`,
    );
  }
}
