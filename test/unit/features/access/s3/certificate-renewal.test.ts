// The certificates of the gateways and of the web page after a clock was wrong, as OpenSSL judges them.
import { spawnSync } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { KindRegistry } from "#control/services/registry.ts";
import { CertificateRenewal } from "#features/access/s3/certificate-renewal.ts";
import { awaitCertificate } from "#features/access/s3/certificate-wait.ts";
import { s3Kind } from "#features/access/s3/kind.ts";
import { createAuthority } from "#features/cluster/certificates/authority.ts";
import { Certificates } from "#features/cluster/certificates/certificates.ts";
import { authorityIn, issueGatewayCertificate } from "#features/cluster/certificates/gateway-certificate.ts";
import { readCertificate, storeCertificatePair } from "#features/cluster/certificates/gateway-store.ts";
import { type Authority, mergeCertificates } from "#features/cluster/certificates/state.ts";
import { putNameSpec } from "#features/cluster/host-names/spec.ts";
import type { Json } from "#ids/json.ts";
import type { NodeContext } from "#node/node-context.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { specOf } from "#node/services/placed-report.ts";
import { serviceEntry } from "#node/services/service-entries.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { TestCluster } from "../../admin/accounts/test-members.ts";

const dayMs = 86_400_000;
const address = "192.0.2.5";
const scope = { hosts: [address], networks: [] };
const call = { deadlineMs: 1000, signal: new AbortController().signal };
/** The release 9f8c854 created this authority. It is valid from the day before its `version`. */
const released: Authority = JSON.parse(
  readFileSync(join(import.meta.dirname, "../../cluster/certificates/released-authority.json"), "utf8"),
);
const beforeReleased = released.version - 200 * dayMs;

/** What a client that trusts `authority` says about a certificate at the time `now`. */
function verdict(certificate: string, authority: string | null, now: number): string {
  const directory = mkdtempSync(join(tmpdir(), "certificate-renewal-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, "ca.crt"), authority ?? "");
  const args = [
    "-x509_strict",
    "-attime",
    String(Math.floor(now / 1000)),
    "-CAfile",
    join(directory, "ca.crt"),
  ];
  const { stdout, stderr } = spawnSync("openssl", ["verify", ...args], {
    input: certificate,
    encoding: "utf8",
  });
  return (stdout + stderr).replace("stdin: ", "").trim();
}

/** The leader of three voters, whose gateways have a certificate that was issued at `issuedAt`. */
async function leaderWith(authority: Authority, issuedAt: number) {
  const { replica, store } = await new TestCluster().add("n1");
  await replica.change({ authority });
  const clocks = { own: issuedAt, others: issuedAt };
  const services: Record<string, Json> = {};
  const secrets = new Map<string, string>();
  const cluster = partialMember({
    self: "n1",
    voters: () => ["n1", "n2", "n3"],
    forward: async () => ({
      body: { type: "sync", metadata: { asOf: new Date(clocks.others).toISOString() } },
    }),
    publicAddress: () => address,
    wake: () => undefined,
    cephView: { answers: true },
    quorum: { report: () => ({ ok: true, holder: "n1" }) },
    presence: { stateOf: () => "alive" },
    journal: { entries: () => [], head: () => undefined, members: () => new Map([["n1", { name: "n1" }]]) },
    document: {
      view: () => ({ services, nodes: {}, labels: {} }),
      setService: (key, value) => Object.assign(services, { [key]: value }),
    },
    deps: {
      now: () => clocks.own,
      steadyNow: () => 0,
      cephNode: {
        kinds: new KindRegistry([]),
        commands: {
          secret: async (name) => secrets.get(name),
          setSecret: async (name, value) => secrets.set(name, value),
        },
      },
    },
  });
  const node = {
    cluster,
    store,
    secrets: { replicaOf: () => replica },
    now: () => clocks.own,
    log: { warn: (details: object) => expect.unreachable(JSON.stringify(details)) },
    settings: { interfaces: [] },
    resident: (kind: unknown) => (kind === Certificates ? certificates : renewal),
  } as unknown as NodeContext;
  const certificates: Certificates = new Certificates(node);
  const renewal: CertificateRenewal = new CertificateRenewal(node);
  const pair = await issueGatewayCertificate([address, ...authority.names], authority, issuedAt);
  const tls = { port: 443, certificate: await storeCertificatePair(commandsOf(cluster), pair, call) };
  serviceEntry(s3Kind).put(cluster.document, { port: null, targets: [], count: 0, tls });
  return {
    replica,
    cluster,
    node,
    issued: pair.certificate,
    /** The gateways' chain after the leader has reconciled with these clocks. */
    chainAt: async (own: number, others = own): Promise<string> => {
      Object.assign(clocks, { own, others });
      for (const resident of [renewal, certificates, renewal]) await resident.follow();
      const digest = specOf(cluster, s3Kind)?.tls?.certificate ?? "";
      return (await readCertificate(commandsOf(cluster), digest, call))?.certificate ?? "";
    },
  };
}

it("keeps an authority that was created years ahead, so that its clients accept the renewed certificate", async () => {
  const today = released.version;
  const ahead = today + 1500 * dayMs;
  const authority = await createAuthority(scope, null, ahead);
  const { replica, issued, chainAt } = await leaderWith(authority, ahead);
  expect(verdict(issued, authority.certificate, today)).toContain("not yet valid");
  expect(verdict(await chainAt(today), authority.certificate, today)).toBe("OK");
  expect(replica.state.authority).toEqual(authority);
});

it.each([
  ["also", released.version],
  ["not", beforeReleased],
])(
  "makes a released authority valid that is ahead, if the gateways' certificate is %s ahead",
  async (_, issuedAt) => {
    const { replica, chainAt } = await leaderWith(released, issuedAt);
    const chain = await chainAt(beforeReleased);
    const healed = replica.state.authority;
    expect(verdict(chain, authorityIn(chain), beforeReleased)).toBe("OK");
    expect(healed).toMatchObject({ id: released.id, key: released.key, certificate: authorityIn(chain) });
    // Today's clock may be the wrong one. Then the clients that trust the original certificate lose nothing.
    expect(verdict(chain, released.certificate, released.version)).toBe("OK");
    expect([await chainAt(beforeReleased), replica.state.authority]).toEqual([chain, healed]);
  },
);

it("does not revive an authority that the owner replaces on another member meanwhile", async () => {
  const { replica, chainAt } = await leaderWith(released, released.version);
  await chainAt(beforeReleased);
  const replacement = await createAuthority(scope, released, beforeReleased);
  expect(replacement.version).toBeGreaterThan(replica.state.authority?.version ?? Infinity);
  expect(mergeCertificates(replica.state, { authority: replacement, certificates: [] }).authority).toBe(
    replacement,
  );
});

it("does not restart the gateways because only the leader's clock is wrong", async () => {
  const today = released.version + 1500 * dayMs;
  const { issued, chainAt } = await leaderWith(released, today);
  for (const days of [-1000, 1000]) expect(await chainAt(today + days * dayMs, today)).toBe(issued);
});

it("changes nothing while all clocks are reset", async () => {
  const { replica, issued, chainAt } = await leaderWith(released, released.version);
  expect([await chainAt(0), replica.state.authority]).toEqual([issued, released]);
});

it("adds the wildcard to a released certificate for `enable rgw`, and never unasked", async () => {
  const now = released.version;
  const authority = await createAuthority({ ...scope, hosts: [address, "nas.example"] }, null, now);
  const { cluster, node, replica, issued, chainAt } = await leaderWith(authority, now);
  putNameSpec(cluster, { enabled: false, name: null, domain: "nas.example" });
  const tools = { ...call, report: () => undefined };
  await awaitCertificate({ service: "rgw", after: 0, off: [] }, node, tools);
  await awaitCertificate({ service: null, after: 0 }, node, tools);
  expect(await chainAt(now)).toBe(issued);
  expect(node.resident(CertificateRenewal).adviceFor(["*.nas.example"])).toContain("enable rgw --https");

  await awaitCertificate({ service: "rgw", after: 0 }, node, tools);
  const chain = await chainAt(now);
  expect(new X509Certificate(chain).subjectAltName).toBe(
    `DNS:nas.example, IP Address:${address}, DNS:*.nas.example`,
  );
  expect([verdict(chain, authority.certificate, now), replica.state.authority]).toEqual(["OK", authority]);
});

it.each([
  ["127.0.0.0/8", "127.0.0.1", ["n1", "n1.local", "localhost"]],
  ["192.0.2.0/24", address, ["n1", "n1.local"]],
])(
  "lists localhost only if the authority was created while host-local: %s",
  async (network, first, names) => {
    const now = released.version;
    const { cluster, node, chainAt } = await leaderWith(released, now);
    const before = { ...cluster, publicNetwork: () => network, publicAddress: () => first };
    const authority = await node.resident(Certificates).ensureAuthority(before, { replace: true });
    expect(authority.names).toEqual(names);
    const chain = await chainAt(now);
    const leaf = new X509Certificate(chain);
    expect(leaf.subjectAltName?.match(/(?<=DNS:)[^,]+/g)).toEqual(names);
    expect([leaf.checkIP(first), verdict(chain, authority.certificate, now)]).toEqual([first, "OK"]);
  },
);
