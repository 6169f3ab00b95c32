import { X509Certificate } from "node:crypto";
import type { CertificatePair } from "#control/services/given-certificate.ts";
import { isIpAddress } from "#ids/address.ts";
import { covers, permits } from "./authority.ts";
import { isNotYetValid, renewBeforeMs, validityOf } from "./expiry.ts";
import { issueServerCertificate, selfSignedName } from "./issue.ts";
import type { Authority } from "./state.ts";

// The gateways can use a certificate from the cluster's authority. It is stored like an operator's certificate, and
// only its subject marks it as ours.

const purpose = "S3 gateways";

/** One certificate for all gateways and the ingress, followed by the authority's. Hosts that the authority does not permit are omitted. */
export async function issueGatewayCertificate(
  hosts: readonly string[],
  authority: Authority,
  now: number,
): Promise<CertificatePair> {
  const permitted = [...new Set(hosts)].filter((host) => permits(authority, host));
  const { certificate, key } = await issueServerCertificate(permitted, authority, now, purpose);
  return { certificate: `${certificate}${authority.certificate}`, key };
}

/** The PEM certificate of the authority that has issued this chain; null if the chain is the operator's. */
export function authorityIn(chain: string): string | null {
  if (new X509Certificate(chain).subject !== `CN=${selfSignedName} ${purpose}`) return null;
  return chain.split(/(?=-----BEGIN CERTIFICATE-----)/)[1] ?? null;
}

/** The DNS names, wildcards and IP addresses for which clients reject this certificate. */
export function unlistedHosts(leaf: X509Certificate, hosts: readonly string[]): string[] {
  return hosts.filter((host) => {
    const name = host.replace("*", "any-bucket");
    return !(isIpAddress(host) ? leaf.checkIP(host) : leaf.checkHost(name));
  });
}

/** Whether a chain from `issueGatewayCertificate` has to be replaced. Each replacement restarts the gateways. */
export function needsRenewal(
  chain: string,
  hosts: readonly string[],
  authority: Authority,
  now: number,
): boolean {
  const root = new X509Certificate(authority.certificate);
  // Either this clock was reset and would issue an expired certificate, or the authority must be backdated first.
  if (now < validityOf(root).from) return false;
  const leaf = new X509Certificate(chain);
  return (
    isOutdated(leaf, hosts, authority) ||
    validityOf(leaf).to - now <= renewBeforeMs ||
    [leaf, authorityIn(chain) ?? root].some((one) => isNotYetValid(validityOf(one), now))
  );
}

/** Whether the authority or the hosts have changed, so that the leader replaces this certificate. */
export function isOutdated(leaf: X509Certificate, hosts: readonly string[], authority: Authority): boolean {
  return (
    !leaf.verify(new X509Certificate(authority.certificate).publicKey) ||
    unlistedHosts(leaf, hosts).some((host) => covers(authority, host))
  );
}
