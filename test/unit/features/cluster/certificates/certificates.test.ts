import { spawnSync } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { addAccount } from "../../../../../src/features/admin/accounts/account-admin.ts";
import { covers, createAuthority } from "../../../../../src/features/cluster/certificates/authority.ts";
import { issueServerCertificate } from "../../../../../src/features/cluster/certificates/issue.ts";
import {
  expiryWarning,
  keepCertificate,
} from "../../../../../src/features/cluster/certificates/own-certificate.ts";
import {
  renewBeforeMs,
  ServedCertificates,
} from "../../../../../src/features/cluster/certificates/served-certificates.ts";
import { TestCluster, type TestMember } from "../../admin/accounts/test-members.ts";

const scope = {
  hosts: ["nas.local", "192.0.2.5", "2001:db8:0:1::5", "203.0.113.9"],
  networks: ["192.0.2.5/25", "2001:db8:0:1::/64", "198.51.100.0/24", "0.0.0.0/0"],
};
const authority = createAuthority(scope, null, Date.now());
let folder = "";

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "page-authority-"));
  await writeFile(join(folder, "ca.crt"), authority.certificate);
});
afterAll(() => rm(folder, { recursive: true }));

it.each([
  ["nas.local", true],
  ["192.0.2.127", true],
  ["2001:db8:0:1::77", true],
  ["203.0.113.9", true],
  ["printer.local", false],
  ["bank.example", false],
  ["192.0.2.128", false],
  ["198.51.100.1", false],
  ["203.0.113.10", false],
  ["2001:db8:0:2::5", false],
])("OpenSSL trusts the authority's certificate for %s: %s", (host, isTrusted) => {
  const { certificate } = issueServerCertificate([host], authority, Date.now());
  const args = ["verify", "-x509_strict", "-purpose", "sslserver", "-CAfile", join(folder, "ca.crt")];
  const { stdout, stderr } = spawnSync("openssl", args, { input: certificate, encoding: "utf8" });
  expect(stdout + stderr).toContain(isTrusted ? "OK" : "permitted subtree violation");
  expect(covers(authority, host)).toBe(isTrusted);
});

it("constrains names even if the cluster has no name", async () => {
  const nameless = createAuthority({ hosts: ["192.0.2.5"], networks: [] }, null, Date.now());
  await writeFile(join(folder, "nameless.crt"), nameless.certificate);
  const { certificate: input } = issueServerCertificate(["bank.example"], nameless, Date.now());
  const { stdout, stderr } = spawnSync("openssl", ["verify", "-CAfile", join(folder, "nameless.crt")], {
    input,
  });
  expect(`${stdout}${stderr}`).toContain("permitted subtree violation");
});

async function twoMembers(): Promise<[TestCluster, TestMember, ServedCertificates, ServedCertificates]> {
  const cluster = new TestCluster();
  const [n1, n2] = [await cluster.add("n1"), await cluster.add("n2")];
  const served = async (
    { store, replica, now }: TestMember,
    address: string,
  ): Promise<ServedCertificates> => {
    await replica.current();
    const hostNames = { all: [], required: [] };
    const sharedHosts = (): string[] => ["nas.local", "192.0.2.100"];
    return new ServedCertificates({
      store,
      replica,
      now,
      steadyNow: () => cluster.uptime,
      sharedHosts,
      addresses: () => [address],
      hostNames: () => hostNames,
    });
  };
  return [cluster, n1, await served(n1, "192.0.2.1"), await served(n2, "192.0.2.2")];
}

it("changes no certificate until there is an account, and then shares the one that the browser knows", async () => {
  const [, n1, first, second] = await twoMembers();
  const [known, other] = [first.for("nas.local").certificate, second.for("nas.local").certificate];
  for (const one of [first, second]) one.reconcile();
  expect(second.for("nas.local").certificate).toBe(other);
  await first.shareOwn();
  await addAccount({ name: "alice", password: "tall green ladder", role: "administrator" }, n1);
  for (const one of [second, first]) one.reconcile();
  expect([first, second].map((one) => one.for("192.0.2.100").certificate)).toEqual([known, known]);
  expect(second.for("192.0.2.2").certificate).toBe(other);
}, 30_000);

it("issues certificates from the authority, and renews them before they expire", async () => {
  const [cluster, n1, first, second] = await twoMembers();
  await n1.replica.change({ authority });
  const hosts = ["nas.local", "192.0.2.100", "192.0.2.2"];
  const served = (): X509Certificate[] => {
    for (const one of [first, second]) one.reconcile();
    return hosts.map((host) => new X509Certificate(second.for(host).certificate));
  };
  const expiries = (): number[] => served().map(({ validTo }) => Date.parse(validTo));
  const { publicKey } = new X509Certificate(authority.certificate);
  expect(served().map((one) => one.verify(publicKey))).toEqual([true, true, true]);
  expect(first.for("nas.local").certificate).toBe(second.for("nas.local").certificate);
  const before = expiries();
  cluster.time = Math.min(...before) - renewBeforeMs - 1000;
  expect(expiries()).toEqual(before);
  cluster.time += 2000;
  cluster.uptime += 3_600_000;
  expect(Math.min(...expiries())).toBeGreaterThan(Math.max(...before));
});

it("presents only the operator's certificate on a member that has one, and never shares its key", async () => {
  const [cluster, n1, first] = await twoMembers();
  const installed = issueServerCertificate(
    ["nas.local"],
    createAuthority(scope, null, cluster.time),
    cluster.time,
  );
  keepCertificate(n1.store, installed);
  await first.shareOwn();
  await n1.replica.change({ authority });
  first.reconcile();
  expect(first.for("nas.local")).toEqual(installed);
  expect(n1.replica.state.certificates.map(({ key }) => key)).not.toContain(installed.key);
});

it("warns about the expiry of the operator's certificate, and keeps it through a clock that was ahead", async () => {
  const [cluster, n1, first] = await twoMembers();
  const installed = issueServerCertificate(["nas.local"], authority, cluster.time);
  keepCertificate(n1.store, installed);
  const expiry = Date.parse(new X509Certificate(installed.certificate).validTo);
  const servesInstalledAt = (days: number): boolean => {
    cluster.time = expiry + days * 86_400_000;
    first.reconcile();
    return first.for("nas.local").key === installed.key;
  };
  expect([servesInstalledAt(1), servesInstalledAt(-100)]).toEqual([false, true]);
  expect(expiryWarning(n1.store, cluster.time)).toBeNull();
  expect(expiryWarning(n1.store, expiry - 86_400_000)).toContain("expires on");
  expect(expiryWarning(n1.store, expiry + 86_400_000)).toContain("expired on");
});

it("replaces the certificates that were issued while the clock was ahead", async () => {
  const [cluster, n1, first] = await twoMembers();
  const today = cluster.time;
  await n1.replica.change({ authority });
  for (const time of [today + 900 * 86_400_000, today]) {
    cluster.time = time;
    cluster.uptime += 3_600_000;
    first.reconcile();
  }
  for (const host of ["nas.local", "192.0.2.1"]) {
    expect(Date.parse(new X509Certificate(first.for(host).certificate).validFrom), host).toBeLessThan(today);
  }
});
