import { createHash } from "node:crypto";
import type { CallOptions, CephCommands } from "../../ceph/command/commands.ts";
import { type CertificatePair, certificatePair } from "../../control/services/given-certificate.ts";

/** Certificates of gateways are kept in the monitors' key store, each under its digest. */
const nameOf = (digest: string): string => `microceph/rgw-certificate/${digest}`;

/** Keep it for the gateways. @returns its digest */
export async function keepCertificate(
  ceph: CephCommands,
  pair: CertificatePair,
  call: CallOptions,
): Promise<string> {
  const digest = createHash("sha256").update(`${pair.certificate}\n${pair.key}`).digest("hex");
  // Not as JSON, which `ceph` would hand out as what it says itself.
  await ceph.setSecret(nameOf(digest), Buffer.from(JSON.stringify(pair)).toString("base64"), call);
  return digest;
}

/** Undefined when it is not there. */
export async function readCertificate(
  ceph: CephCommands,
  digest: string,
  call: CallOptions,
): Promise<CertificatePair | undefined> {
  const text = await ceph.secret(nameOf(digest), call);
  return text === undefined
    ? undefined
    : certificatePair.parse(JSON.parse(Buffer.from(text, "base64").toString("utf8")));
}
