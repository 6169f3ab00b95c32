import { z } from "zod";
import { Exclusive } from "#ceph/disks/exclusive.ts";
import type { CertificatePair } from "#control/services/given-certificate.ts";
import { nextVersion } from "#state/secret-store/merging.ts";
import type { Replica } from "#state/secret-store/replica.ts";
import { covers } from "./authority.ts";
import { clockSettleMs, earliestRealTime, isNotYetValid, renewBeforeMs, validityOf } from "./expiry.ts";
import { issueServerCertificate } from "./issue.ts";
import { type CertificateStore, certificateOf, type HostNames, isInstalled } from "./own-certificate.ts";
import {
  type Authority,
  type CertificateState,
  type HostCertificate,
  hostCertificate,
  pageAuthorityOf,
} from "./state.ts";

const addressesKey = "ui/address-certificates";
const maxAddresses = 16;
/** If the members disagree about the time, renewals must not form a tight loop. */
const renewalPauseMs = 600_000;
/** A member whose clock is wrong considers a renewal due all the time, and reads the voters' clocks only this often. */
const clockCheckMs = 60_000;

interface OwnCertificate {
  readonly pair: CertificatePair;
  readonly isInstalled: boolean;
}

export interface ServedCertificateDeps {
  readonly store: CertificateStore;
  readonly replica: Pick<Replica<CertificateState>, "state" | "isCurrent" | "note">;
  /** The addresses of this node. */
  readonly addresses: () => readonly string[];
  /** The cluster's names and its virtual IP, which move between members. */
  readonly sharedHosts: () => readonly string[];
  readonly hostNames: () => HostNames;
  /** The time that most voters' clocks have reached; null if too few voters answer. */
  readonly majorityTime: () => Promise<number | null>;
  readonly now: () => number;
  readonly steadyNow: () => number;
}

/**
 * Chooses the certificate for each name and address of the page, and renews it. All members present the same certificate
 * at a shared host, so a browser that has accepted a self-signed certificate keeps working after a failover.
 */
export class ServedCertificates {
  readonly #deps: ServedCertificateDeps;
  /** Two concurrent runs would each issue a certificate for this node. */
  readonly #turns = new Exclusive();
  #own: OwnCertificate | undefined;
  #byAddress: readonly HostCertificate[];
  /** By the steady clock. */
  #noRenewalBefore = -Infinity;
  /** The first reconciliation, by the steady clock. */
  #startedAt = Infinity;

  constructor(deps: ServedCertificateDeps) {
    this.#deps = deps;
    this.#byAddress = z.array(hostCertificate).safeParse(deps.store.get(addressesKey)).data ?? [];
  }

  /** `host` is the name that the client asked for, or else the address to which it connected. Call `reconcile` first. */
  for(host: string): CertificatePair {
    const own = this.#own;
    if (own === undefined) throw new Error("the certificates have not been loaded yet");
    if (own.isInstalled) return own.pair;
    const shared = this.#deps.sharedHosts().includes(host) ? this.#deps.replica.state.certificates : [];
    const issued = [...shared, ...this.#byAddress].find((one) => one.host === host);
    if (issued === undefined || isNotYetValid(validityOf(issued.certificate), this.#deps.now()))
      return own.pair;
    return issued;
  }

  /** Issues the certificates that are missing or will expire soon. Throws DISK_FULL if this node has none at all. */
  reconcile(options: { readonly hasAccounts: boolean }): Promise<void> {
    return this.#turns.run(["certificates"], () => this.#reconcile(options.hasAccounts));
  }

  async #reconcile(hasAccounts: boolean): Promise<void> {
    const { replica, sharedHosts, now, steadyNow } = this.#deps;
    this.#startedAt = Math.min(this.#startedAt, steadyNow());
    await this.#loadOwn();
    if (!replica.isCurrent) return;
    const { certificates } = replica.state;
    const authority = pageAuthorityOf(replica.state);
    await this.#reconcileAddresses(authority);
    // A cluster that uses neither feature keeps the certificates that browsers have accepted.
    if (!hasAccounts && authority === null) return;
    const missing = sharedHosts().filter((host) => existingFor(host, certificates, authority) === undefined);
    if (missing.length > 0) await this.#issueShared(missing, now());
    if (steadyNow() >= this.#noRenewalBefore) await this.#renewShared();
  }

  /** The voters' clocks decide, so that members whose clocks differ do not replace each other's certificates. */
  async #renewShared(): Promise<void> {
    const { majorityTime, now, steadyNow } = this.#deps;
    if (this.#sharedDueAt(now(), true).length === 0) return;
    this.#noRenewalBefore = steadyNow() + clockCheckMs;
    const agreed = await majorityTime();
    const isAgreed = agreed !== null && agreed >= earliestRealTime;
    // Without the voters' time, this member still renews a certificate that is about to expire by its own clock.
    const time = isAgreed ? agreed : now();
    const due = this.#sharedDueAt(time, isAgreed);
    if (due.length === 0) return;
    this.#noRenewalBefore = steadyNow() + renewalPauseMs;
    await this.#issueShared(due, time);
  }

  /** The shared hosts whose certificates need renewal at this time. */
  #sharedDueAt(time: number, isAgreed: boolean): string[] {
    const { replica, sharedHosts, steadyNow } = this.#deps;
    const { certificates } = replica.state;
    const authority = pageAuthorityOf(replica.state);
    return sharedHosts().filter((host) => {
      const existing = existingFor(host, certificates, authority);
      if (existing === undefined || !isDue(existing, time)) return false;
      if (!isNotYetValid(validityOf(existing.certificate), time)) return true;
      // Browsers warn after each replacement of a self-signed certificate.
      const isSettled = steadyNow() - this.#startedAt >= clockSettleMs;
      return isAgreed && (existing.issuer !== null || isSettled);
    });
  }

  async #issueShared(hosts: readonly string[], time: number): Promise<void> {
    const { replica } = this.#deps;
    const { certificates } = replica.state;
    const authority = pageAuthorityOf(replica.state);
    const issued = await Promise.all(
      hosts.map((host) => certificateFor(host, certificates, authority, time)),
    );
    void replica.note({ certificates: issued });
  }

  /** Makes this node's self-signed certificate the shared one, so that the browser that is connected now sees no change. */
  async shareOwn(): Promise<void> {
    const { replica, sharedHosts, now } = this.#deps;
    const { pair, isInstalled } = await this.#turns.run(["certificates"], () => this.#loadOwn());
    const missing = sharedHosts().filter(
      (host) => !replica.state.certificates.some((one) => one.host === host),
    );
    if (isInstalled || missing.length === 0) return;
    const version = nextVersion(null, now());
    await replica.note({ certificates: missing.map((host) => ({ ...pair, host, issuer: null, version })) });
  }

  async #loadOwn(): Promise<OwnCertificate> {
    const { store, addresses, now, hostNames } = this.#deps;
    const pair = await certificateOf(store, addresses, now(), hostNames());
    this.#own = { pair, isInstalled: isInstalled(pair) };
    return this.#own;
  }

  async #reconcileAddresses(authority: Authority | null): Promise<void> {
    if (authority === null) return;
    const { store, addresses, sharedHosts, now } = this.#deps;
    const before = this.#byAddress;
    const shared = sharedHosts();
    const desired = addresses()
      .filter((address) => covers(authority, address) && !shared.includes(address))
      .slice(0, maxAddresses)
      .map((address) => certificateFor(address, before, authority, now()));
    this.#byAddress = await Promise.all(desired);
    if (this.#byAddress.every((one) => before.includes(one))) return;
    store.put(addressesKey, [...this.#byAddress]);
  }
}

function signerOf(host: string, authority: Authority | null): Authority | null {
  return authority !== null && covers(authority, host) ? authority : null;
}

/** The certificate of a host, provided that it has the right issuer. */
function existingFor(
  host: string,
  existing: readonly HostCertificate[],
  authority: Authority | null,
): HostCertificate | undefined {
  const issuer = signerOf(host, authority)?.id ?? null;
  return existing.find((one) => one.host === host && one.issuer === issuer);
}

function isDue({ certificate }: HostCertificate, now: number): boolean {
  const validity = validityOf(certificate);
  return isNotYetValid(validity, now) || validity.to - now <= renewBeforeMs;
}

/** The existing certificate of a host if it is still right, and otherwise a new one. */
async function certificateFor(
  host: string,
  existing: readonly HostCertificate[],
  authority: Authority | null,
  now: number,
): Promise<HostCertificate> {
  const previous = existing.find((one) => one.host === host);
  const signer = signerOf(host, authority);
  const issuer = signer?.id ?? null;
  if (previous?.issuer === issuer && !isDue(previous, now)) return previous;
  return {
    ...(await issueServerCertificate([host], signer, now)),
    host,
    issuer,
    version: nextVersion(previous, now),
  };
}
