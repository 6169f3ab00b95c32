import { X509Certificate } from "node:crypto";
import { expect, it } from "vitest";
import { parseCertificate } from "#control/services/given-certificate.ts";
import { createAuthority } from "#features/cluster/certificates/authority.ts";
import {
  authorityIn,
  issueGatewayCertificate,
  needsRenewal,
} from "#features/cluster/certificates/gateway-certificate.ts";
import { issueServerCertificate } from "#features/cluster/certificates/issue.ts";

const dayMs = 86_400_000;
const now = Date.now();
const hosts = ["nas.local", "192.0.2.5"];
const scope = { hosts, networks: ["192.0.2.0/24"] };
const authority = await createAuthority(scope, null, now);
const pair = await issueGatewayCertificate([...hosts, "other.example"], authority, now);
const leaf = new X509Certificate(pair.certificate);

it("omits a name that the authority does not cover, for which clients would reject the whole certificate", () => {
  expect(leaf.subjectAltName).toBe("DNS:nas.local, IP Address:192.0.2.5");
  expect(needsRenewal(pair.certificate, [...hosts, "other.example"], authority, now)).toBe(false);
});

it("recognises its own certificates, and no others", async () => {
  expect(authorityIn(parseCertificate(pair, now).certificate)).toBe(authority.certificate);
  const foreign = await issueServerCertificate(hosts, authority, now);
  expect(authorityIn(`${foreign.certificate}${authority.certificate}`)).toBeNull();
});

it("renews a certificate 30 days before it expires", () => {
  expect(needsRenewal(pair.certificate, hosts, authority, now + 789 * dayMs)).toBe(false);
  expect(needsRenewal(pair.certificate, hosts, authority, now + 791 * dayMs)).toBe(true);
});

it("renews a certificate for a new address, and for a new authority", async () => {
  expect(needsRenewal(pair.certificate, [...hosts, "192.0.2.200"], authority, now)).toBe(true);
  expect(needsRenewal(pair.certificate, hosts, await createAuthority(scope, null, now), now)).toBe(true);
});

it("replaces a certificate from a clock that was ahead, and issues none with a clock that was reset", async () => {
  const early = (await issueGatewayCertificate(hosts, authority, now + 9 * dayMs)).certificate;
  expect(needsRenewal(early, hosts, authority, now)).toBe(true);
  expect(needsRenewal(pair.certificate, hosts, authority, 0)).toBe(false);
});
