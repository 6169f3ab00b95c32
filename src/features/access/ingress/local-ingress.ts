import { answersAt } from "#ceph/daemons/listens.ts";
import type {
  Deployment,
  LocalDaemon,
  LocalNode,
  ProbeFailure,
  Restart,
} from "#control/services/daemon-kind.ts";
import { DeploymentRecord } from "#control/services/deployment-record.ts";
import { virtualAddresses, virtualAddressesKey } from "#control/services/virtual-addresses.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { relayToken } from "#features/access/s3/relay-facts.ts";
import { readCertificate } from "#features/cluster/certificates/gateway-store.ts";
import { hostPort } from "#ids/host-port.ts";
import type { NodeFacts } from "#state/document/cluster-document.ts";
import type { DecisionNumber } from "#state/journal/types.ts";
import { frontOf } from "./backends.ts";
import type { Backend, Front } from "./daemon-config.ts";
import {
  checkIngressPrograms,
  forgetOtherIngressCertificates,
  haproxyAnswers,
  ingressCertificate,
  ingressSettings,
  keepIngressCertificate,
  prepareIngress,
  removeIngress,
  restartIngress,
  setPrecedence,
  startIngress,
  waitIngressServing,
} from "./daemons.ts";
import type { PriorityChange } from "./precedence.ts";
import { type IngressConfig, ingressFingerprint, ingressPorts } from "./spec.ts";

const backendsKey = "ceph/ingress-backends";
const ranksKey = "ceph/ingress-ranks";
const s3Key = "ceph/ingress-s3";
const certificateKey = "ceph/ingress-certificate";

const keys = [virtualAddressesKey, backendsKey, s3Key, ranksKey, certificateKey];

const keyStoreTimeoutMs = 20_000;
const startTimeoutMs = 30_000;
const restartTimeoutMs = 120_000;

/** haproxy and keepalived of this node. */
export class LocalIngress implements LocalDaemon<IngressConfig> {
  readonly #node: LocalNode;
  readonly #here: DeploymentRecord;
  /** Why this node could not run the gateways that follow the virtual IP. */
  obstacle: string | undefined;
  #precedence: PriorityChange = 0;
  #releases = 0;
  #precedenceWrite: Promise<void> = Promise.resolve();

  constructor(node: LocalNode) {
    this.#node = node;
    this.#here = new DeploymentRecord(node.memory, "ceph/ingress-decision");
  }

  /** Throws MISSING_PROGRAM and ADDRESS_UNAVAILABLE before anything is changed, and DEADLINE_EXCEEDED. */
  deploy({ config, cluster, by, confirm, signal }: Deployment<IngressConfig>): Promise<void> {
    return this.#here.inOrder(async () => {
      const deps = this.#node;
      const { vip, prefix } = config;
      await checkIngressPrograms(deps);
      const link = deps.interfaceIn(`${vip}/${prefix}`);
      if (link === null) {
        throw new MicrocephError(
          "ADDRESS_UNAVAILABLE",
          `${this.#node.handle} has no interface in the network of ${vip}/${prefix}`,
        );
      }
      await confirm();
      this.#here.placed(by);
      const before = [...virtualAddresses(deps.memory)].filter((address) => address !== vip);
      deps.memory.put(virtualAddressesKey, [...before, vip]);
      await prepareIngress(deps, this.#node.handle, { ...config, interface: link });
      await deps.rebindAll();
      await this.#apply(frontOf(cluster, deps.handle));
      await waitIngressServing(deps, { deadlineMs: startTimeoutMs, signal });
      deps.memory.put(virtualAddressesKey, [vip]);
    });
  }

  /** A deployment has taken effect as soon as it has stored its settings. */
  undo(config: IngressConfig): Promise<boolean> {
    return this.#here.inOrder(async () => {
      const stored = await ingressSettings(this.#node, this.#node.handle);
      return stored === null || ingressFingerprint(stored) !== ingressFingerprint(config);
    });
  }

  /** Whether this node runs the ingress. Most nodes do not, and need not track the backends. */
  get isHere(): boolean {
    return this.#here.isHere;
  }

  /** Applies the current backends and their certificate. Throws if the certificate cannot be read from the monitors. */
  updateBackends(front: Front): Promise<void> {
    return this.#here.inOrder(() => this.#apply(front));
  }

  async #apply({ backends, s3, ranks, certificate, standIn }: Front): Promise<void> {
    const deps = this.#node;
    if ((await ingressSettings(deps, this.#node.handle)) === null) return;
    deps.memory.put(
      backendsKey,
      backends.map(({ panel, rank, ...one }) => ({
        ...one,
        ...(panel === undefined ? {} : { panel }),
        ...(rank === undefined ? {} : { rank }),
      })),
    );
    deps.memory.put(s3Key, s3);
    deps.memory.put(ranksKey, [...ranks]);
    deps.memory.put(certificateKey, certificate);
    let path: string | null = null;
    try {
      path = certificate === null ? null : await this.#certificatePath(certificate);
    } finally {
      // haproxy starts even if the certificate could not be read. It then passes TLS through to the gateways.
      await startIngress(deps, this.#node.handle, {
        backends,
        s3,
        ranks,
        certificate: path,
        standIn,
        relayToken: relayToken(deps.memory),
      });
    }
    await forgetOtherIngressCertificates(deps, this.#node.handle, certificate);
  }

  /**
   * The local path of a certificate, which is fetched if necessary. It is null if the certificate is unavailable or
   * haproxy rejects it.
   */
  async #certificatePath(digest: string): Promise<string | null> {
    const localPath = await ingressCertificate(this.#node, this.#node.handle, digest);
    if (localPath !== null) return localPath;
    const commands = this.#node.commands();
    if (commands === null) return null;
    const pair = await readCertificate(commands, digest, { deadlineMs: keyStoreTimeoutMs });
    if (pair === undefined) return null;
    try {
      return await keepIngressCertificate(this.#node, this.#node.handle, digest, pair);
    } catch (error) {
      if (!isMicrocephError(error, "PROGRAM_FAILED")) throw error;
      this.#node.log.warn(
        { error: error.message },
        "haproxy rejected the TLS certificate of the S3 gateways",
      );
      return null;
    }
  }

  /** Starts or adopts the ingress at boot, with the backends that were stored last. */
  start(): Promise<void> {
    const { memory } = this.#node;
    const [backends, s3, ranks, digest] = keys.slice(1).map((key) => memory.get(key));
    return this.#here.inOrder(async () => {
      // If the local store was lost, the virtual IP must not be mistaken for an address of this node.
      const stored = await ingressSettings(this.#node, this.#node.handle);
      if (stored !== null && memory.get(virtualAddressesKey) === undefined)
        memory.put(virtualAddressesKey, [stored.vip]);
      const certificate =
        typeof digest === "string" ? await ingressCertificate(this.#node, this.#node.handle, digest) : null;
      await startIngress(this.#node, this.#node.handle, {
        backends: Array.isArray(backends) ? (backends as Backend[]) : [],
        s3: s3 !== false,
        ranks: Array.isArray(ranks) ? (ranks as number[]) : [],
        certificate,
        relayToken: relayToken(memory),
      });
    });
  }

  remove(by: DecisionNumber): Promise<boolean> {
    return this.#here.drop(by, async () => {
      await removeIngress(this.#node, this.#node.handle);
      for (const key of keys) this.#node.memory.delete(key);
      await this.#node.rebindAll();
    });
  }

  forget(): void {
    for (const key of keys) this.#node.memory.delete(key);
    this.#here.forget();
  }

  /** Sets how this node competes for the virtual IP. The writes are in order, but never wait for a deployment. */
  setPrecedence(change: PriorityChange): Promise<void> {
    this.#precedence = change;
    const write = (): Promise<void> => setPrecedence(this.#node, this.#releases > 0 ? -2 : this.#precedence);
    this.#precedenceWrite = this.#precedenceWrite.then(write, write);
    return this.#precedenceWrite;
  }

  async withoutVirtualIp(wait: () => Promise<unknown>): Promise<void> {
    this.#releases += 1;
    try {
      await this.setPrecedence(this.#precedence);
      await wait();
    } finally {
      this.#releases -= 1;
      await this.setPrecedence(this.#precedence);
    }
  }

  restart({ signal }: Restart): Promise<void> {
    return restartIngress(this.#node, this.#node.handle, { deadlineMs: restartTimeoutMs, signal });
  }

  /** Every ingress also connects to the virtual IP, because a host cannot tell from its own state that nobody holds it. */
  async probe(): Promise<ProbeFailure | null> {
    const node = this.#node;
    const config = await ingressSettings(node, node.handle);
    if (config === null) return null;
    if (!(await haproxyAnswers(node))) return { problem: "does not answer on haproxy's socket" };
    const ranks = node.memory.get(ranksKey);
    const nfsPort = Array.isArray(ranks) && ranks.length > 0 ? config.nfsPort : undefined;
    const port = node.memory.get(s3Key) === false ? nfsPort : config.port;
    if (port === undefined || (await answersAt(hostPort(config.vip, port)))) return null;
    return { problem: `gets no answer from the virtual IP ${config.vip} on port ${port}`, external: true };
  }

  async faults(): Promise<Partial<NodeFacts>> {
    return this.obstacle === undefined ? {} : { gatewayObstacle: this.obstacle };
  }

  async storedKey(): Promise<undefined> {
    return undefined;
  }

  async virtualPorts(): Promise<number[] | null> {
    const config = await ingressSettings(this.#node, this.#node.handle);
    return config === null ? null : ingressPorts(config);
  }
}
