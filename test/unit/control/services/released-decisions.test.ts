import { expect, it } from "vitest";
import { desiredFingerprint } from "#control/services/own-settings.ts";
import { peerId } from "#ids/ids.ts";
import { registeredKinds } from "../registered.ts";

const host = peerId("12D3KooWKZEjw6MFfxFf6j3XZn5NqsVA2cdZncrXCo3m5Aikxe3V");
const where = { targets: [host], count: 2, zone: "attic" };
const [common, own] = ["a".repeat(64), "b".repeat(64)];
const share = { cluster: "share", port: 2049, bind: null, minVersion: 1 };

// If a fingerprint differed from the one that a released version computes, an upgrade would deploy the gateway again.
it.each([
  ["rgw", { port: 80 }, '{"port":80}', "80"],
  [
    "rgw",
    { port: null, tls: { port: 443, certificate: common }, certificates: { [host]: own } },
    `{"port":null,"tls":{"port":443,"certificate":"${own}"}}`,
    `- 443 ${own}`,
  ],
  ["nfs", share, '{"cluster":"share","port":2049,"bind":null,"minVersion":1}', "share * 4.1 2049"],
  [
    "nfs",
    {
      ...share,
      binds: { [host]: "192.0.2.1" },
      others: { [host]: { cluster: "other", port: 12049, minVersion: 0 } },
    },
    '{"cluster":"other","port":12049,"bind":"192.0.2.1","minVersion":0}',
    "other 192.0.2.1 4.0 12049",
  ],
  [
    "ingress",
    { vip: "192.0.2.10", prefix: 24, port: 80 },
    '{"port":80,"vip":"192.0.2.10","prefix":24}',
    "192.0.2.10/24 80",
  ],
  [
    "ingress",
    { vip: "192.0.2.10", prefix: 24, port: 80, tlsPort: 443, nfsPort: 2049, fronts: ["rgw"] },
    '{"port":80,"tlsPort":443,"nfsPort":2049,"vip":"192.0.2.10","prefix":24}',
    "nfs 2049 192.0.2.10/24 80 443",
  ],
  ["rbd-mirror", {}, "{}", ""],
  ["cephfs-mirror", {}, "{}", ""],
])(
  "%s with %j has the journal fields and the fingerprint of the released versions",
  (type, stored, fields, fingerprint) => {
    const kind = registeredKinds.service(type);
    const spec = kind.spec.parse({ ...where, ...stored });
    expect(JSON.stringify(kind.configFor(spec, host))).toBe(fields);
    expect(desiredFingerprint(kind, spec, host)).toBe(fingerprint);
    expect(kind.fingerprint(kind.config.parse({ type, handle: "n1", ...JSON.parse(fields), rank: 0 }))).toBe(
      fingerprint,
    );
  },
);
