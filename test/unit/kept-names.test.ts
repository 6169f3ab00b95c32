import { readdirSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { expect, it } from "vitest";
import { kinds } from "#control/decisions.ts";
import { foundKind } from "#control/monitors/origin.ts";
import { features } from "#features/features.ts";
import type { PeerId } from "#ids/ids.ts";
import { declarationsOf } from "#node/feature.ts";
import { expelKind, spareKind } from "#node/member/admission/expulsions.ts";
import { recoveredKind } from "#node/member/cluster-facts.ts";
import { electorateKind } from "#node/member/voting/electorate.ts";
import { keyOf } from "#state/document/entries.ts";
import { admitKind, removeKind } from "#state/journal/members.ts";
import { replaceKeyKind } from "#state/journal/seals.ts";

// Clusters that run have these on disk and in etcd: another release must find them under the same names.

/** New names may stand beside them. */
function expectKept(present: readonly string[], released: readonly string[]): void {
  expect(released.filter((name) => !present.includes(name))).toEqual([]);
}

it("jobs keep their kinds: one that was begun is taken up by them, and scripts read them", () => {
  expectKept(
    features.flatMap(({ jobs = [] }) => jobs.map(({ kind }) => kind)),
    [
      "cluster.adopt",
      "cluster.bootstrap",
      "cluster.bootstrap-ceph",
      "cluster.bootstrap-formed",
      "cluster.encryption",
      "cluster.join",
      "cluster.maintenance",
      "cluster.migrate",
      "cluster.move-in",
      "cluster.networks",
      "cluster.recover",
      "cluster.remove",
      "cluster.restart",
      "cluster.rotate-keys",
      "cluster.take-over",
      "cluster.upgrade",
      "config.change",
      "disk.add",
      "disk.adopt",
      "disk.rekey",
      "disk.rekey-live",
      "disk.remove",
      "disk.replace",
      "disk.restart",
      "disk.rotate-key",
      "disk.start",
      "disk.stop",
      "disk.vacate",
      "failure-domain.plan",
      "failure-domain.set",
      "fs.remove",
      "monitors.rebuild",
      "placement.follow",
      "pool.convert",
      "pool.remove",
      "pool.replicas",
      "replication.demote",
      "replication.promote",
      "s3.user.remove",
      "service.place",
      "service.restart",
      "zone.set",
    ],
  );
});

it("decisions keep their kinds: the journal is read back for as long as the cluster lives", () => {
  const others = [
    admitKind,
    removeKind,
    foundKind,
    replaceKeyKind,
    recoveredKind,
    expelKind,
    spareKind,
    electorateKind,
  ];
  expectKept(
    [...Object.values(kinds), ...others],
    [
      "ceph.bootstrap",
      "ceph.choose-tries",
      "ceph.daemon",
      "ceph.daemon-out",
      "ceph.failure-domain",
      "ceph.mon",
      "ceph.mon-out",
      "ceph.mon-rebuild",
      "ceph.networks",
      "ceph.osd-drain",
      "ceph.osd-purge",
      "ceph.osd-refill",
      "ceph.pool-layout",
      "ceph.pool-profile",
      "ceph.rekey",
      "ceph.renumber",
      "ceph.take-over",
      "ceph.topology",
      "cluster.found",
      "cluster.key",
      "cluster.recovered",
      "member.admit",
      "member.expel",
      "member.remove",
      "member.spare",
      "quorum.electorate",
      "quorum.voter",
      "quorum.voter-out",
    ],
  );
});

it("the features' entries keep their keys", () => {
  expectKept(
    declarationsOf(features).entries.map(({ spec }) => spec.key),
    [
      ...["mon", "mgr", "mds", "rgw", "nfs", "smb", "ingress", "rbd-mirror", "cephfs-mirror"],
      ...["dashboard", "prometheus", "ui", "placement", "first-monitor", "lan-name", "lan-name.renamed"],
      ...["share.", "user.", "nfs-export.", "connect.", "remote."],
      ...["snapshot-policy.", "snapshot-problem.", "snapshot-outage", "snapshot-hold.", "snapshot-future."],
      ...["target", "runner", "state", "removed", "restoring", "restored"].map((name) => `backup.${name}.`),
    ],
  );
});

it("the document keeps its keys: members of two releases share it", () => {
  const peer = "P" as PeerId;
  const made = [
    keyOf.admission,
    keyOf.setting("s"),
    keyOf.service("s"),
    keyOf.approval(peer),
    keyOf.label(peer, "zone"),
    keyOf.token("t"),
    keyOf.removal("u"),
    keyOf.node(peer),
  ];
  expect(made.join(" ")).toBe(
    "admission setting/s service/s approval/P label/P/zone token/t removal/u node/P",
  );
});

/** Whole keys and beginnings of keys. They belong to the files that read them: their words are looked for. */
const keptNames = {
  "the local store": [
    "ceph/access",
    "ceph/bound",
    "ceph/client-options",
    "ceph/former-monmap",
    "ceph/ingress-addresses",
    "ceph/ingress-backends",
    "ceph/ingress-certificate",
    "ceph/ingress-ranks",
    "ceph/ingress-s3",
    "ceph/mon-address",
    "ceph/mon-before-rekey",
    "ceph/mon-decision",
    "ceph/networks",
    "ceph/rebuilt",
    "ceph/rekey",
    "events/clean",
    "events/reserved",
    "fence/entry/",
    "fence/highest",
    "first-start",
    "founding-wish",
    "handle",
    "job/",
    "journal/cluster",
    "lifecycle",
    "lifecycle.join",
    "log-level",
    "recovery",
    "restore/ceph-records",
    "static-peers",
    "voter-seat",
    "voter-seat-clear",
    "voter-seat-lost",
  ],
  "services and settings in the document": ["ceph.networks", "client-config.", "monitors.rebuild", "revoke."],
  etcd: [
    "/microceph/closed/",
    "/microceph/entry/",
    "/microceph/head",
    "/microceph/lease",
    "/microceph/record/",
    "/microceph/secret/",
  ],
};

it.each(Object.entries(keptNames))("%s: what is there is still looked for", (_place, names) => {
  const source = resolve(import.meta.dirname, "../../src");
  const text = readdirSync(source, { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(".ts"))
    .map((name) => readFileSync(join(source, name), "utf8"))
    .join("\n");
  expect(names.filter((name) => !text.includes(`= "${name}";`))).toEqual([]);
});
