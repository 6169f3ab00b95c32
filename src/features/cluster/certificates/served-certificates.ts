import { X509Certificate } from "node:crypto";
import { z } from "zod";
import type { CertificatePair } from "../../../control/services/given-certificate.ts";
import type { Replica } from "../../../state/secret-store/replica.ts";
import {
  type Authority,
  type HostCertificate,
  hostCertificate,
  nextVersion,
} from "../../admin/accounts/state.ts";
import { covers } from "./authority.ts";
import { issueServerCertificate } from "./issue.ts";
import { type CertificateStore, certificateOf, type HostNames, isInstalled } from "./own-certificate.ts";

const addressesKey = "ui/address-certificates";
const maxAddresses = 16;
export const renewBeforeMs = 30 * 86_400_000;
/** Members whose clocks differ by years reject each other's certificates, and must not renew them in a tight loop. */
const renewalPauseMs = 600_000;

export interface ServedCertificateDeps {
  readonly store: CertificateStore;
  readonly replica: Pick<Replica, "state" | "isCurrent" | "note">;
  /** The addresses of this node. */
  readonly addresses: () => readonly string[];
  /** The cluster's names and its virtual IP, which move between members. */
  readonly sharedHosts: () => readonly string[];
  readonly hostNames: () => HostNames;
  readonly now: () => number;
  readonly steadyNow: () => number;
}

/**
 * Chooses the certificate for each name and address of the page, and renews it. All members present the same certificate
 * at a shared host, so a browser that has accepted a self-signed certificate keeps working after a failover.
 */
export class ServedCertificates {
  readonly #deps: ServedCertificateDeps;
  #own: { readonly pair: CertificatePair; readonly isInstalled: boolean } | undefined;
  #byAddress: readonly HostCertificate[];
  #issuedAt = -Infinity;

  constructor(deps: ServedCertificateDeps) {
    this.#deps = deps;
    this.#byAddress = z.array(hostCertificate).safeParse(deps.store.get(addressesKey)).data ?? [];
  }

  /** `host` is the name that the client asked for, or else the address to which it connected. */
  for(host: string): CertificatePair {
    const own = this.#own ?? this.#loadOwn();
    if (own.isInstalled) return own.pair;
    const shared = this.#deps.sharedHosts().includes(host) ? this.#deps.replica.state.certificates : [];
    return [...shared, ...this.#byAddress].find((one) => one.host === host) ?? own.pair;
  }

  /** Issues the certificates that are missing or will expire soon. Throws DISK_FULL if this node has none at all. */
  reconcile(): void {
    const { replica, sharedHosts, now, steadyNow } = this.#deps;
    this.#loadOwn();
    if (!replica.isCurrent) return;
    const { accounts, authority, certificates } = replica.state;
    this.#reconcileAddresses(authority);
    // A cluster that uses neither feature keeps the certificates that browsers have accepted.
    if (accounts.length === 0 && authority === null) return;
    const renewed = sharedHosts()
      .map((host) => certificateFor(host, certificates, authority, now()))
      .filter((one) => !certificates.includes(one));
    const isRenewal = ({ host, issuer }: HostCertificate): boolean =>
      certificates.some((one) => one.host === host && one.issuer === issuer);
    if (renewed.length === 0 || (renewed.every(isRenewal) && steadyNow() - this.#issuedAt < renewalPauseMs))
      return;
    this.#issuedAt = steadyNow();
    void replica.note({ certificates: renewed });
  }

  /** Makes this node's self-signed certificate the shared one, so that the browser that is connected now sees no change. */
  async shareOwn(): Promise<void> {
    const { replica, sharedHosts, now } = this.#deps;
    const { pair, isInstalled } = this.#loadOwn();
    const missing = sharedHosts().filter(
      (host) => !replica.state.certificates.some((one) => one.host === host),
    );
    if (isInstalled || missing.length === 0) return;
    const version = nextVersion(null, now());
    await replica.note({ certificates: missing.map((host) => ({ ...pair, host, issuer: null, version })) });
  }

  #loadOwn(): { readonly pair: CertificatePair; readonly isInstalled: boolean } {
    const { store, addresses, now, hostNames } = this.#deps;
    const pair = certificateOf(store, addresses, now(), hostNames());
    this.#own = { pair, isInstalled: isInstalled(pair) };
    return this.#own;
  }

  #reconcileAddresses(authority: Authority | null): void {
    if (authority === null) return;
    const { store, addresses, sharedHosts, now } = this.#deps;
    const before = this.#byAddress;
    const shared = sharedHosts();
    this.#byAddress = addresses()
      .filter((address) => covers(authority, address) && !shared.includes(address))
      .slice(0, maxAddresses)
      .map((address) => certificateFor(address, before, authority, now()));
    if (this.#byAddress.every((one) => before.includes(one))) return;
    store.put(addressesKey, [...this.#byAddress]);
  }
}

/** The existing certificate of a host if it is still right, and otherwise a new one. */
function certificateFor(
  host: string,
  existing: readonly HostCertificate[],
  authority: Authority | null,
  now: number,
): HostCertificate {
  const previous = existing.find((one) => one.host === host);
  const signer = authority !== null && covers(authority, host) ? authority : null;
  const issuer = signer?.id ?? null;
  if (previous?.issuer === issuer && !needsRenewal(previous, signer, now)) return previous;
  return {
    ...issueServerCertificate([host], signer, now),
    host,
    issuer,
    version: nextVersion(previous, now),
  };
}

function needsRenewal({ certificate }: CertificatePair, signer: Authority | null, now: number): boolean {
  const { validFrom, validTo } = new X509Certificate(certificate);
  // A clock that shows a time before the authority's creation is the one that is wrong.
  const isNotYetValid = signer !== null && now >= signer.version && Date.parse(validFrom) > now;
  return isNotYetValid || Date.parse(validTo) - now <= renewBeforeMs;
}
