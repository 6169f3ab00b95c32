import { spawnSync } from "node:child_process";
import { createHash, X509Certificate } from "node:crypto";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { addAccount } from "#features/admin/accounts/account-admin.ts";
import {
  covers,
  createAuthority,
  isSafeConstraint,
  permits,
} from "#features/cluster/certificates/authority.ts";
import { renewBeforeMs } from "#features/cluster/certificates/expiry.ts";
import { issueServerCertificate } from "#features/cluster/certificates/issue.ts";
import { expiryWarning, keepCertificate } from "#features/cluster/certificates/own-certificate.ts";
import { ServedCertificates } from "#features/cluster/certificates/served-certificates.ts";
import type { Authority } from "#features/cluster/certificates/state.ts";
import { isIpAddress } from "#ids/address.ts";
import { TestCluster, type TestMember } from "../../admin/accounts/test-members.ts";

const scope = {
  hosts: ["nas.local", "192.0.2.5", "2001:db8:0:1::5", "203.0.113.9"],
  networks: ["192.0.2.5/25", "2001:db8:0:1::/64", "198.51.100.0/24", "0.0.0.0/0"],
};
const authority = await createAuthority(scope, null, Date.now());
const withoutAccounts = { hasAccounts: false };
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
])("OpenSSL trusts the authority's certificate for %s: %s", async (host, isTrusted) => {
  const { certificate } = await issueServerCertificate([host], authority, Date.now());
  const args = ["verify", "-x509_strict", "-purpose", "sslserver", "-CAfile", join(folder, "ca.crt")];
  const { stdout, stderr } = spawnSync("openssl", args, { input: certificate, encoding: "utf8" });
  expect(stdout + stderr).toContain(isTrusted ? "OK" : "permitted subtree violation");
  expect(covers(authority, host)).toBe(isTrusted);
});

it.each([
  ["*.nas.local", true],
  ["s3.nas.local", true],
  ["mynas.local", false],
  ["*.local", false],
  ["localhost", false],
])("permits %s as OpenSSL does, and keeps the released rule for the page: %s", async (host, isTrusted) => {
  const { certificate: input } = await issueServerCertificate([host], authority, Date.now());
  const { status } = spawnSync("openssl", ["verify", "-CAfile", join(folder, "ca.crt")], { input });
  expect([status === 0, permits(authority, host), covers(authority, host)]).toEqual([
    isTrusted,
    isTrusted,
    false,
  ]);
});

it("accepts no member's name as a constraint that is malformed or could be a whole domain", () => {
  const safe = ["n1", "my-laptop", "dev.local", "nas.lan", "n1.example.org"];
  const unsafe = ["dev", "local", "localhost", "xn--p1ai", "example.org", "n_1.local", "10", "10.0.0.1"];
  expect([...safe, ...unsafe].filter(isSafeConstraint)).toEqual(safe);
});

it("lists addresses in every notation", async () => {
  const addresses = [
    "::1",
    "fd00::",
    "FD00:0:0::0A",
    "1:2:3:4:5:6:7:8",
    "1:0:0:4::8",
    "::ffff:192.0.2.1",
    "10.0.0.1",
  ];
  const leaf = new X509Certificate((await issueServerCertificate(addresses, null, Date.now())).certificate);
  expect(addresses.filter((address) => leaf.checkIP(address) === undefined)).toEqual([]);
});

it("constrains names even if the cluster has no name", async () => {
  const nameless = await createAuthority({ hosts: ["192.0.2.5"], networks: [] }, null, Date.now());
  await writeFile(join(folder, "nameless.crt"), nameless.certificate);
  const { certificate: input } = await issueServerCertificate(["bank.example"], nameless, Date.now());
  const { stdout, stderr } = spawnSync("openssl", ["verify", "-CAfile", join(folder, "nameless.crt")], {
    input,
  });
  expect(`${stdout}${stderr}`).toContain("permitted subtree violation");
});

// The release 9f8c854 created this authority, with its own DER writer. Its key protects nothing.
const released: Authority = JSON.parse(
  await readFile(join(import.meta.dirname, "released-authority.json"), "utf8"),
);

it.each(["nas.local", "192.0.2.77", "2001:db8:0:1::77"])(
  "signs for %s with a released authority",
  async (host) => {
    await writeFile(join(folder, "released.crt"), released.certificate);
    const { certificate: input } = await issueServerCertificate([host], released, released.version);
    const at = String(Math.floor(released.version / 1000));
    const subject = [isIpAddress(host) ? "-verify_ip" : "-verify_hostname", host];
    const args = [
      "verify",
      "-x509_strict",
      "-attime",
      at,
      ...subject,
      "-CAfile",
      join(folder, "released.crt"),
    ];
    expect(spawnSync("openssl", args, { input, encoding: "utf8" }).stdout).toBe("stdin: OK\n");
  },
);

it("encodes an authority as the release does, whose members sign with it too", async () => {
  const { names, networks, version } = released;
  const created = await createAuthority(
    { hosts: [...names, "192.0.2.5", "2001:db8:0:1::5"], networks },
    null,
    version,
  );
  /** The text of a certificate with the string types of its names, without its validity and the values that follow from its random key. */
  const described = ({ certificate, id }: Authority): string => {
    const spki = new X509Certificate(certificate).publicKey.export({ type: "spki", format: "der" });
    const keyId = createHash("sha256").update(spki).digest("hex").slice(0, 40).toUpperCase();
    const args = [
      "x509",
      "-noout",
      "-text",
      "-nameopt",
      "show_type",
      "-certopt",
      "no_serial,no_validity,no_pubkey,no_sigdump",
    ];
    const { stdout } = spawnSync("openssl", args, { input: certificate, encoding: "utf8" });
    return stdout.replaceAll(id, "ID").replaceAll(keyId.replace(/..(?!$)/g, "$&:"), "KEY");
  };
  expect(described(released)).toContain("CN=UTF8STRING:");
  expect(described(created)).toBe(described(released));
});

interface Clocks {
  /** How far each member's clock is ahead of the cluster's time. */
  offsets?: Record<string, number>;
  /** The default is the cluster's time. */
  majorityTime?: () => number | null;
}

async function twoMembers(
  clocks: Clocks = {},
): Promise<[TestCluster, TestMember, ServedCertificates, ServedCertificates]> {
  const cluster = new TestCluster();
  const [n1, n2] = [await cluster.add("n1"), await cluster.add("n2")];
  const served = async (
    { name, store, replica, now }: TestMember,
    address: string,
  ): Promise<ServedCertificates> => {
    await replica.current();
    const hostNames = { all: [], required: [] };
    const sharedHosts = (): string[] => ["nas.local", "192.0.2.100"];
    return new ServedCertificates({
      store,
      replica,
      now: () => now() + (clocks.offsets?.[name] ?? 0),
      majorityTime: async () => (clocks.majorityTime ?? now)(),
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
  for (const one of [first, second]) await one.reconcile(withoutAccounts);
  const [known, other] = [first.for("nas.local").certificate, second.for("nas.local").certificate];
  expect(other).not.toBe(known);
  for (const one of [first, second]) await one.reconcile(withoutAccounts);
  expect(second.for("nas.local").certificate).toBe(other);
  await first.shareOwn();
  await addAccount({ name: "alice", password: "tall green ladder", role: "administrator" }, n1);
  for (const one of [second, first]) await one.reconcile({ hasAccounts: true });
  expect([first, second].map((one) => one.for("192.0.2.100").certificate)).toEqual([known, known]);
  expect(second.for("192.0.2.2").certificate).toBe(other);
}, 30_000);

it("issues certificates from the authority, and renews them before they expire", async () => {
  const [cluster, n1, first, second] = await twoMembers();
  await n1.replica.change({ authority });
  const hosts = ["nas.local", "192.0.2.100", "192.0.2.2"];
  const served = async (): Promise<X509Certificate[]> => {
    for (const one of [first, second]) await one.reconcile(withoutAccounts);
    return hosts.map((host) => new X509Certificate(second.for(host).certificate));
  };
  const expiries = async (): Promise<number[]> => (await served()).map(({ validTo }) => Date.parse(validTo));
  const { publicKey } = new X509Certificate(authority.certificate);
  expect((await served()).map((one) => one.verify(publicKey))).toEqual([true, true, true]);
  expect(first.for("nas.local").certificate).toBe(second.for("nas.local").certificate);
  const before = await expiries();
  cluster.time = Math.min(...before) - renewBeforeMs - 1000;
  expect(await expiries()).toEqual(before);
  cluster.time += 2000;
  cluster.uptime += 3_600_000;
  expect(Math.min(...(await expiries()))).toBeGreaterThan(Math.max(...before));
});

it("keeps the page's certificates while only the S3 gateways use the authority", async () => {
  const [, n1, first] = await twoMembers();
  const served = async (): Promise<string[]> => {
    await first.reconcile({ hasAccounts: true });
    return ["nas.local", "192.0.2.1"].map((host) => first.for(host).certificate);
  };
  const accepted = await served();
  await n1.replica.change({ authority: { ...authority, isForGateways: true } });
  expect(await served()).toEqual(accepted);
});

it("presents only the operator's certificate on a member that has one, and never shares its key", async () => {
  const [cluster, n1, first] = await twoMembers();
  const installed = await issueServerCertificate(
    ["nas.local"],
    await createAuthority(scope, null, cluster.time),
    cluster.time,
  );
  keepCertificate(n1.store, installed);
  await first.shareOwn();
  await n1.replica.change({ authority });
  await first.reconcile(withoutAccounts);
  expect(first.for("nas.local")).toEqual(installed);
  expect(n1.replica.state.certificates.map(({ key }) => key)).not.toContain(installed.key);
});

it("warns about the expiry of the operator's certificate, and keeps it through a clock that was ahead", async () => {
  const [cluster, n1, first] = await twoMembers();
  const installed = await issueServerCertificate(["nas.local"], authority, cluster.time);
  keepCertificate(n1.store, installed);
  const expiry = Date.parse(new X509Certificate(installed.certificate).validTo);
  const servesInstalledAt = async (days: number): Promise<boolean> => {
    cluster.time = expiry + days * 86_400_000;
    await first.reconcile(withoutAccounts);
    return first.for("nas.local").key === installed.key;
  };
  expect([await servesInstalledAt(1), await servesInstalledAt(-100)]).toEqual([false, true]);
  expect(expiryWarning(n1.store, cluster.time)).toBeNull();
  expect(expiryWarning(n1.store, expiry - 86_400_000)?.text).toContain("expires on");
  expect(expiryWarning(n1.store, expiry + 86_400_000)?.text).toContain("expired on");
});

it("replaces the certificates that were issued while the clock was ahead", async () => {
  const [cluster, n1, first] = await twoMembers();
  const today = cluster.time;
  await n1.replica.change({ authority });
  for (const time of [today + 900 * 86_400_000, today]) {
    cluster.time = time;
    cluster.uptime += 3_600_000;
    await first.reconcile(withoutAccounts);
  }
  for (const host of ["nas.local", "192.0.2.1"]) {
    expect(Date.parse(new X509Certificate(first.for(host).certificate).validFrom), host).toBeLessThan(today);
  }
});

it("serves certificates from an authority that was created while the clock was ahead", async () => {
  const [cluster, n1, first] = await twoMembers();
  const today = cluster.time;
  const ahead = await createAuthority(scope, null, today + 900 * 86_400_000);
  await n1.replica.change({ authority: ahead });
  for (const time of [ahead.version, today]) {
    cluster.time = time;
    cluster.uptime += 3_600_000;
    await first.reconcile(withoutAccounts);
  }
  await writeFile(join(folder, "ahead.crt"), ahead.certificate);
  const args = ["verify", "-attime", String(today / 1000), "-CAfile", join(folder, "ahead.crt")];
  for (const host of ["nas.local", "192.0.2.1"]) {
    const input = first.for(host).certificate;
    expect(spawnSync("openssl", args, { input, encoding: "utf8" }).stdout, host).toBe("stdin: OK\n");
  }
});

it("replaces self-signed certificates from a clock that was ahead", async () => {
  const [cluster, , first] = await twoMembers();
  const today = cluster.time;
  for (const time of [today + 900 * 86_400_000, today]) {
    cluster.time = time;
    cluster.uptime += 3_600_000;
    await first.reconcile({ hasAccounts: true });
  }
  for (const host of ["nas.local", "192.0.2.1"]) {
    expect(Date.parse(new X509Certificate(first.for(host).certificate).validFrom), host).toBeLessThan(today);
  }
});

it("keeps the certificates that browsers have accepted through a clock that was reset", async () => {
  const [cluster, , first] = await twoMembers();
  const servedAt = async (time: number): Promise<string[]> => {
    cluster.time = time;
    cluster.uptime += 3_600_000;
    await first.reconcile({ hasAccounts: true });
    return ["nas.local", "192.0.2.1"].map((host) => first.for(host).certificate);
  };
  const accepted = await servedAt(cluster.time);
  expect(await servedAt(Date.UTC(2000, 0))).toEqual(accepted);
});

describe("a shared self-signed certificate", () => {
  const aheadMs = 900 * 86_400_000;

  /** Two members whose shared certificates were issued at the cluster's time plus `issuedAheadMs`. */
  async function sharing(issuedAheadMs: number) {
    const clocks: Clocks = {};
    const [cluster, n1, first, second] = await twoMembers(clocks);
    /** Lets both members reconcile an hour later, and returns the stored certificates after each has done so. */
    const round = async (): Promise<string[]> => {
      const stored: string[] = [];
      cluster.uptime += 3_600_000;
      for (const one of [first, second]) {
        await one.reconcile({ hasAccounts: true });
        for (const { replica } of cluster.members) await replica.spread(replica.state);
        stored.push(n1.replica.state.certificates.map(({ certificate }) => certificate).join());
      }
      return stored;
    };
    cluster.time += issuedAheadMs;
    const [, issued] = await round();
    cluster.time -= issuedAheadMs;
    return { clocks, cluster, first, second, round, issued };
  }

  it("is replaced after the clock was ahead, so that all members present the same one again", async () => {
    const { cluster, first, second, round } = await sharing(aheadMs);
    await round();
    for (const host of ["nas.local", "192.0.2.100"]) {
      const { certificate } = first.for(host);
      expect(second.for(host).certificate, host).toBe(certificate);
      expect(Date.parse(new X509Certificate(certificate).validFrom), host).toBeLessThan(cluster.time);
    }
  });

  it.each(["n1", "n2"])("is replaced only once if the clock of %s stays ahead", async (name) => {
    const { clocks, round, issued } = await sharing(aheadMs);
    clocks.offsets = { [name]: aheadMs };
    const [, replaced] = await round();
    expect(replaced).not.toBe(issued);
    expect(new Set([...(await round()), ...(await round())])).toEqual(new Set([replaced]));
  });

  it.each([
    ["behind", -aheadMs],
    ["ahead", aheadMs],
  ])("is kept if only one clock is %s", async (_, offset) => {
    const { clocks, cluster, round, issued } = await sharing(aheadMs);
    cluster.time += aheadMs;
    clocks.offsets = { n1: offset };
    expect(await round()).toEqual([issued, issued]);
  });

  it("is kept while too few voters answer", async () => {
    const { clocks, round, issued } = await sharing(aheadMs);
    clocks.majorityTime = () => null;
    expect(await round()).toEqual([issued, issued]);
  });

  it("is kept while the only voter has just started with an old date", async () => {
    const [cluster, n1, first] = await twoMembers();
    cluster.time += aheadMs;
    await first.reconcile({ hasAccounts: true });
    const issued = n1.replica.state;
    cluster.time -= aheadMs;
    cluster.uptime += 300_000;
    await first.reconcile({ hasAccounts: true });
    expect(n1.replica.state).toEqual(issued);
  });

  it.each([null, 0])("is renewed before it expires, although the voters' time is %s", async (time) => {
    const { clocks, cluster, round, issued } = await sharing(0);
    clocks.majorityTime = () => time;
    cluster.time += 800 * 86_400_000;
    expect(await round()).not.toContain(issued);
  });
});
