// Whatever our decoders are given, they return something sound or refuse in their own way. mDNS packets have such a
// test in discovery/wire-format.test.ts. DECODER_SEED=n tries other damage.
import { expect, it } from "vitest";
import { parseBluestoreLabel } from "#ceph/disks/bluestore-label.ts";
import { parseMatch } from "#ceph/disks/match/parse.ts";
import { parseProcessRecord } from "#ceph/runner/processes.ts";
import { parseDuration } from "#cli/duration.ts";
import { isMicrocephError } from "#errors/microceph-error.ts";
import { readToken, writeToken } from "#features/lifecycle/members/join-tokens.ts";
import { parseDiskSpec } from "#features/storage/disks/adding/disk-spec.ts";
import { handle } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { parseIpAddress, tcpMultiaddr } from "#mesh/host/ip-address.ts";
import {
  signCertificate,
  signTombstone,
  verifyCertificate,
  verifyTombstone,
} from "#mesh/identity/certificate.ts";
import { clusterIdOf, keyPairFrom } from "#mesh/identity/cluster-key.ts";
import { parseLobbyRequest } from "#mesh/lobby/messages.ts";
import { parseNetworks } from "#mesh/membership/public-network.ts";
import { parsePeer } from "#node/network/static-peers.ts";
import { hashOf, parseRecord, parseRecordText } from "#state/journal/record.ts";
import { damagedBytes, damagedJson, damagedText } from "#test/support/damage.ts";
import { holder, RecordChain } from "#test/support/journal-records.ts";
import { bluestoreLabel } from "#test/support/store-marks.ts";
import { Random } from "#test/support/virtual-time.ts";

const seed = Number(process.env.DECODER_SEED ?? 1);
const rounds = Number(process.env.DECODER_ROUNDS ?? 500);

/** A decoder refuses by `undefined` or by a coded error; whatever it takes must be `sound`. */
function property<Input, Output>(
  name: string,
  good: Input,
  damage: (good: Input, random: Random) => Input,
  decode: (input: Input) => Output | undefined,
  sound: (output: Output) => unknown = () => undefined,
): void {
  it(name, () => {
    expect(decode(good)).toBeDefined();
    const random = new Random(seed);
    let refused = 0;
    for (let round = 0; round < rounds; round += 1) {
      const input = damage(good, random);
      try {
        const output = unlessRefused(() => decode(input));
        if (output === undefined) refused += 1;
        else sound(output);
      } catch (cause) {
        throw new Error(`DECODER_SEED=${seed}: ${JSON.stringify(input).slice(0, 1000)}`, { cause });
      }
    }
    expect(refused).toBeGreaterThan(0);
  });
}

function unlessRefused<T>(decode: () => T): T | undefined {
  try {
    return decode();
  } catch (error) {
    if (isMicrocephError(error) && error.code !== "INTERNAL") return undefined;
    throw error;
  }
}

const json = (value: object): Json => JSON.parse(JSON.stringify(value));
const pair = keyPairFrom(Buffer.alloc(32, 1));
const key = { ...pair, id: clusterIdOf(pair.publicKey) };
const member = { peer: holder, handle: handle("n1"), generation: 1, decision: 7 };
const certificate = signCertificate({ ...member, until: 2e12 }, key);
const record = new RecordChain().add({
  event: "open",
  body: { osds: [1, 2] },
  signature: certificate.signature,
});
const uuid = "aaaaaaaa-bbbb-4ccc-8ddd-eeeeeeeeeeee";
const contacts = [{ peer: holder, addresses: ["192.0.2.1"], port: 7444 }];

property(
  "a certificate says only what was signed",
  json(certificate),
  damagedJson,
  verifyCertificate,
  (read) => expect(read).toMatchObject({ ...member, cluster: key.id, until: 2e12 }),
);
property(
  "a tombstone says only what was signed",
  json(signTombstone(member, key)),
  damagedJson,
  verifyTombstone,
  (read) => expect(read).toMatchObject({ ...member, cluster: key.id }),
);
property(
  "a journal record keeps its hash when it is handed on",
  json(record),
  damagedJson,
  parseRecord,
  (read) => {
    const again = parseRecordText(JSON.stringify(read));
    expect(again && hashOf(again)).toBe(hashOf(read));
  },
);
property(
  "a journal record as text can be hashed",
  JSON.stringify(record),
  damagedText,
  parseRecordText,
  hashOf,
);

for (const request of [
  { kind: "hello", port: 7443 },
  { kind: "claim", as: "founder", cluster: key.id, clusterKey: key.publicKey, name: "c", signature: "AAAA" },
  { kind: "admit", certificate, clusterName: "c", contacts },
  { kind: "introduce", certificate, meshPort: 7444, succession: [] },
  { kind: "release", cluster: key.id, certificate, upTo: { generation: 1, revision: 2 } },
  { kind: "token-proof", cluster: key.id, id: "0123456789abcdef", proof: "AAAA" },
]) {
  const decode = (value: Json) => {
    const parsed = parseLobbyRequest(value);
    return parsed.ok ? parsed.request : undefined;
  };
  property(
    `the lobby's ${request.kind} reads the same twice`,
    json({ v: 1, ...request }),
    damagedJson,
    decode,
    (read) => expect(JSON.stringify(decode(json(read)))).toBe(JSON.stringify(read)),
  );
}

property(
  "a join token can be written again",
  writeToken({ v: 1, cluster: key.id, name: "n2", at: ["192.0.2.1:7443"], secret: "a".repeat(32) }),
  damagedText,
  readToken,
  (read) => expect(readToken(writeToken(read))).toEqual(read),
);
property(
  "a BlueStore label yields printable words",
  bluestoreLabel(uuid, "main", { ceph_fsid: uuid, whoami: "7" }, uuid).subarray(0, 256),
  damagedBytes,
  parseBluestoreLabel,
  (read) => expect(Object.values(read).join(" ")).toMatch(/^[a-z0-9 -]+$/),
);
property(
  "a supervisor's record never names init or a group",
  `10 99 ${uuid}\n`,
  damagedText,
  parseProcessRecord,
  ({ pid }) => expect(pid).toBeGreaterThan(1),
);
for (const address of ["192.0.2.1", "fe80::1%eth0", "::ffff:192.0.2.1"]) {
  property(`an address like ${address} suits libp2p`, address, damagedText, parseIpAddress, (read) =>
    tcpMultiaddr(read, 1),
  );
}
property(
  "a peer has a port",
  "[2001:db8::7]:7443",
  damagedText,
  (text) => parsePeer(text, 1),
  ({ port }) => expect(Number.isInteger(port) && port > 0 && port < 65_536).toBe(true),
);
property("networks read the same twice", "192.0.2.0/24,198.51.100.0/25", damagedText, parseNetworks, (read) =>
  expect(parseNetworks(read.join())).toEqual(read),
);
property("a duration is whole seconds", "1h30m", damagedText, parseDuration, (read) =>
  expect(Number.isSafeInteger(read) && read > 0).toBe(true),
);
property("a disk's description is read or refused", "loop,4G,3", damagedText, parseDiskSpec);
property(
  "a match expression is read or refused",
  "and(eq(@type, 'nvme'), gt(@size, 100GiB))",
  damagedText,
  parseMatch,
);
