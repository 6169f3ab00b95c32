import { hash } from "node:crypto";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { type CertificatePair, certificatePair } from "#control/services/given-certificate.ts";

/** The gateways' certificates are stored in the monitors' key store, each under its digest. */
export const certificateKey = (digest: string): string => `microceph/rgw-certificate/${digest}`;

/** Stores a certificate and its key for the gateways. @returns the digest */
export async function storeCertificatePair(
  ceph: CephCommands,
  pair: CertificatePair,
  call: CallOptions,
): Promise<string> {
  const digest = hash("sha256", `${pair.certificate}\n${pair.key}`);
  // The JSON is encoded as base64, because `ceph` would return plain JSON as if it were the command's own output.
  await ceph.setSecret(certificateKey(digest), Buffer.from(JSON.stringify(pair)).toString("base64"), call);
  return digest;
}

/** Returns undefined if no certificate with this digest is stored. */
export async function readCertificate(
  ceph: CephCommands,
  digest: string,
  call: CallOptions,
): Promise<CertificatePair | undefined> {
  const text = await ceph.secret(certificateKey(digest), call);
  return text === undefined
    ? undefined
    : certificatePair.parse(JSON.parse(Buffer.from(text, "base64").toString("utf8")));
}
