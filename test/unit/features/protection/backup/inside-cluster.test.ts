import { expect, it, vi } from "vitest";
import { fileServerOf } from "#features/protection/backup/disks/backup-disk.ts";
import { insideClusterReason } from "#features/protection/backup/targets/inside-cluster.ts";
import { parseLocation } from "#features/protection/backup/targets/location.ts";
import { reviewConditions, reviewTargets } from "#features/protection/backup/targets/review-targets.ts";
import { defaultPlan, targetsIn } from "#features/protection/backup/targets/stored-targets.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { registeredKinds } from "../../../control/registered.ts";

const [self, other] = [`12D3KooW${"a".repeat(44)}`, `12D3KooW${"b".repeat(44)}`];
const services: Record<string, unknown> = {
  rgw: { targets: [other], count: 1, port: 80, tls: { port: 443, certificate: "0".repeat(64) } },
  smb: { targets: [other], count: 1, port: 445, serverName: "HOME" },
  ingress: { targets: [], count: 2, port: 8080, vip: "198.51.100.9", prefix: 24 },
  "lan-name": { enabled: true, name: "home", domain: "nas.example.org" },
};
const secret = vi.fn(async () => Buffer.from('{"passphrase":"aus K\ufffdln"}').toString("base64"));
const member = partialMember({
  self,
  journal: {
    entries: () => [],
    members: () =>
      new Map([
        [self, { name: "n1", handle: "n1" }],
        [other, { name: "n2", handle: "n2" }],
      ]),
  },
  presence: { stateOf: () => "alive" },
  publicAddress: (peer) => (peer === self ? "198.51.100.1" : "198.51.100.2"),
  cephView: { health: null },
  document: {
    view: () => ({ services, labels: {}, nodes: { [other]: { name: "n2", addresses: ["2001:db8::2"] } } }),
    setService: (key, value) => Object.assign(services, { [key]: value }),
  },
  deps: { steadyNow: () => 0, cephNode: { kinds: registeredKinds, commands: { secret } } },
});

const mountinfo = [
  "1 0 8:1 / / rw - ext4 /dev/sda1 rw",
  "2 1 0:41 / /mnt/vip rw - nfs4 storage:/photos rw,clientaddr=198.51.100.1,addr=198.51.100.9",
  "3 1 0:42 / /mnt/gateway rw - cifs //alias/photos rw,addr=2001:0db8:0000:0000:0000:0000:0000:0002",
  "4 1 0:43 / /mnt/nas rw - nfs4 nas:/backup rw,clientaddr=198.51.100.9,addr=198.51.100.50",
  "5 1 0:44 / /mnt/usb-of-n2 rw - nfs4 n2:/usb rw,addr=198.51.100.2",
].join("\n");
const lookups = {
  fileServerOf: async (directory: string) => fileServerOf(mountinfo, directory),
  addressesOf: async (name: string): Promise<string[]> => {
    if (["unknown.example.org", "n1.local"].includes(name)) throw new Error("no answer");
    return [name === "alias.example.org" ? "198.51.100.2" : "198.51.100.50"];
  },
};

it.each([
  ["/mnt/vip/backup", "NFS"],
  ["/mnt/gateway", "SMB"],
  ["/mnt/nas", null],
  ["/mnt/usb-of-n2", null],
  ["s3:http://198.51.100.2/b", "S3"],
  ["s3:https://[2001:db8:0::2]/b", "S3"],
  ["s3:http://198.51.100.9:8080/b", "S3"],
  ["s3:http://127.0.0.2/b", "S3"],
  ["s3:https://HOME.local./b", "S3"],
  ["s3:nas.example.org/b", "S3"],
  ["s3:https://alias.example.org/b", "S3"],
  ["s3:https://cloud.example.org/b", null],
  ["s3:https://n2.example.org/b", null],
  ["s3:https://n2.local/b", null],
  ["s3:https://n2/b", null],
  ["s3:https://n1.local/b", "S3"],
  ["s3:http://198.51.100.2:9000/b", null],
  ["s3:https://unknown.example.org/b", undefined],
])("judges %s", async (url, protocol) => {
  expect(await insideClusterReason(member, parseLocation(url), lookups)).toEqual(
    protocol && expect.stringContaining(`own ${protocol}`),
  );
});

it("warns about an existing target in the cluster, and about its misread passphrase", async () => {
  const id = "0123456789ab";
  const place = { kind: "s3", url: "s3:https://home.local/b" };
  services["backup.target.nas"] = {
    name: "nas",
    id,
    ...place,
    addedAt: "2026-03-01T00:00:00Z",
    plan: defaultPlan,
  };
  services[`backup.runner.${id}`] = { node: self };
  const [reconciler] = reviewTargets(member);
  for (const _ of [1, 2]) await reconciler?.run(new AbortController().signal);
  expect(targetsIn(member).flatMap(reviewConditions)).toMatchObject([
    { code: "BACKUP_INSIDE_CLUSTER" },
    { code: "BACKUP_PASSPHRASE_MISREAD" },
  ]);
  expect(secret).toHaveBeenCalledTimes(1);
  expect(targetsIn(member)[0]?.state.utcOffsetMinutes).toBe(0 - new Date().getTimezoneOffset());
});
