import { X509Certificate } from "node:crypto";
import type { CephCommands } from "#ceph/command/commands.ts";
import { managers } from "#control/services/fail-over.ts";
import { clockSettleMs, isNotYetValid, validityOf } from "#features/cluster/certificates/expiry.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";
import { majorityTime } from "#node/member/voting/voter-clocks.ts";
import { localEndpoint, type ModuleEndpoint } from "./probe.ts";

const checkIntervalMs = 300_000;
const connectTimeoutMs = 5_000;
const callTimeoutMs = 30_000;
/** Ceph's certificate is valid from the second of its creation, and the managers' clocks differ slightly. */
const clockToleranceMs = 3_600_000;
/** The subject and the issuer of a certificate from `ceph dashboard create-self-signed-cert`. */
const generatedName = "O=IT\nCN=ceph-dashboard";

export interface DashboardCertificateDeps {
  readonly handle: string;
  /** Null unless this node runs the active manager with the dashboard. */
  readonly endpoint: (signal: AbortSignal) => Promise<ModuleEndpoint | null>;
  readonly ceph: () => CephCommands | null;
  readonly majorityTime: (signal: AbortSignal) => Promise<number | null>;
  readonly now: () => number;
  readonly steadyNow: () => number;
}

/**
 * Replaces a certificate that Ceph generated for its dashboard while the clock was ahead. The active manager's host does
 * this, because Ceph dates the new certificate by that host's clock. The check reads the certificate that the dashboard
 * presents, so an interrupted replacement is repeated until the dashboard has loaded a valid one.
 */
export class DashboardCertificate {
  readonly #deps: DashboardCertificateDeps;
  /** By the steady clock. */
  #nextCheckAt: number;
  /** The fingerprint of the last replaced certificate. It stays in use if the operator has set it for one manager. */
  #replaced: string | null = null;

  constructor(deps: DashboardCertificateDeps) {
    this.#deps = deps;
    this.#nextCheckAt = deps.steadyNow() + clockSettleMs;
  }

  async reconcile(signal: AbortSignal): Promise<void> {
    const deps = this.#deps;
    const ceph = deps.ceph();
    if (ceph === null || deps.steadyNow() < this.#nextCheckAt) return;
    this.#nextCheckAt = deps.steadyNow() + checkIntervalMs;
    const endpoint = await deps.endpoint(signal);
    const served = endpoint && (await presentedCertificate(endpoint));
    if (served === null || !isGenerated(served) || served.fingerprint256 === this.#replaced) return;
    const isAheadOf = (time: number | null): boolean =>
      time !== null && isNotYetValid(validityOf(served), time + clockToleranceMs);
    if (!isAheadOf(deps.now()) || !isAheadOf(await deps.majorityTime(signal))) return;
    const call = { deadlineMs: callTimeoutMs, signal };
    const { active, activeId } = await managers(ceph, call);
    // The operator may have installed a certificate that the dashboard has not loaded yet.
    const stored = await ceph.secret("mgr/dashboard/crt", call);
    if (active !== deps.handle || stored === undefined || !isGenerated(new X509Certificate(stored))) return;
    await ceph.run(["dashboard", "create-self-signed-cert"], call);
    // The dashboard reads its certificate only when it starts. Disabling and enabling the module would restart it too,
    // but a crash between those two commands would leave it disabled.
    await ceph.run(["mgr", "fail", String(activeId)], call);
    this.#replaced = served.fingerprint256;
  }
}

export const reconcileDashboardCertificate: ReconcilerFactory = (member) => {
  const certificate = new DashboardCertificate({
    handle: member.handle,
    endpoint: (signal) => localEndpoint("dashboard", member, signal),
    ceph: () => member.deps.cephNode.commands,
    majorityTime: (signal) => majorityTime(member, signal),
    now: () => member.deps.now(),
    steadyNow: () => member.deps.steadyNow(),
  });
  return [
    {
      triggers: [],
      failureMessage: "could not check or replace the certificate of Ceph's dashboard",
      run: (signal) => certificate.reconcile(signal),
    },
  ];
};

function isGenerated({ subject, issuer }: X509Certificate): boolean {
  return subject === generatedName && issuer === generatedName;
}

/** Null if the TLS handshake fails, which the dashboard's probe reports. */
function presentedCertificate({ host, port }: ModuleEndpoint): Promise<X509Certificate | null> {
  const { promise, resolve } = Promise.withResolvers<X509Certificate | null>();
  // Verification would reject the certificate that is to be inspected. Nothing is sent over the connection.
  const options = { host, port, rejectUnauthorized: false, timeout: connectTimeoutMs };
  const socket = process.getBuiltinModule("node:tls").connect(options);
  socket.on("secureConnect", () => resolve(socket.getPeerX509Certificate() ?? null));
  for (const event of ["timeout", "error", "close"]) socket.on(event, () => resolve(null));
  return promise.finally(() => socket.destroy());
}
