import { expect, it } from "vitest";
import type { ConfigEntry } from "#ceph/command/commands.ts";
import { kinds } from "#control/decisions.ts";
import { foundKind } from "#control/monitors/origin.ts";
import { earlierVersionFindings } from "#features/monitoring/doctor/earlier-versions/checks.ts";
import { defaultPlan } from "#features/protection/backup/targets/stored-targets.ts";
import { targetId } from "#features/storage/snapshots/scheduling/stored-policies.ts";
import type { Condition } from "#health/condition.ts";
import { shareKey } from "#test/support/entry-keys.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { photos } from "#test/support/snapshot-cluster.ts";

const peerOf = (letter: string): string => `12D3KooW${letter.repeat(44)}`;
const [revoked, placeholder] = [peerOf("b"), peerOf("c")];
const fsid = "0b5f6c1e-7d0a-4c57-9f43-2a6f1f0e8d11";
const publicNetwork = "192.0.2.0/24";
const rebuildOptions = ["osd_mclock_override_recovery_settings", "osd_max_backfills"];
const journalOptions = ["mds_log_warn_factor", "mds_log_max_segments"];

interface Facts {
  readonly founding?: object;
  readonly bootstrap?: object;
  readonly rekeyed?: readonly string[];
  readonly settings?: Readonly<Record<string, string>>;
  readonly services?: Readonly<Record<string, unknown>>;
  /** Each entry is "section option value". */
  readonly config?: readonly string[];
  readonly supported?: readonly string[];
  readonly modules?: readonly string[];
  readonly application?: string;
  readonly isCephSilent?: boolean;
}

/** By default, the earliest version has created the cluster. */
function examine(facts: Facts): Promise<Condition[]> {
  const {
    settings = {},
    services = {},
    supported = rebuildOptions,
    modules = [],
    application = "cephfs",
  } = facts;
  const config = (facts.config ?? []).map((line) => {
    const [section = "", name = "", ...value] = line.split(" ");
    return { section, name, value: value.join(" "), mask: "" } satisfies ConfigEntry;
  });
  const answer = <Value>(value: Value): Promise<Value> =>
    facts.isCephSilent ? Promise.reject(new Error("no monitor answers")) : Promise.resolve(value);
  const answers: Record<string, unknown> = {
    "config dump": config,
    "config ls": supported,
    "mgr module ls": { enabled_modules: modules },
  };
  const entries = [
    { kind: foundKind, body: { founder: peerOf("a"), name: "home", publicNetwork, ...facts.founding } },
    {
      kind: kinds.bootstrap,
      body: {
        fsid,
        handle: "n1",
        address: "192.0.2.1",
        publicNetwork,
        clusterNetwork: null,
        ...facts.bootstrap,
      },
    },
    ...(facts.rekeyed ?? []).map((peer) => ({ kind: kinds.rekey, body: { peer } })),
  ];
  const member = partialMember({
    publicNetwork: () => publicNetwork,
    document: { view: () => ({ settings, services, nodes: {} }) },
    journal: {
      entries: () => entries.map((entry) => ({ ...entry, state: "done" })),
      members: () => new Map(),
      tombstones: () => new Map([[revoked, { handle: "n4" }]]),
    },
    deps: {
      cephNode: {
        commands: {
          run: (args: readonly string[]) => answer(answers[args.join(" ")]),
          configDump: () => answer(config),
          pools: () => answer([{ name: "data", applications: [application] }]),
        },
      },
    },
  });
  return earlierVersionFindings(member, new AbortController().signal);
}

const codes = async (facts: Facts): Promise<string[]> => (await examine(facts)).map(({ code }) => code);

function target(plan: object): Facts {
  const usb = {
    name: "usb",
    id: "0123456789ab",
    kind: "directory",
    url: "/mnt",
    addedAt: "2026-01-01T00:00:00.000Z",
  };
  return {
    application: "rbd",
    services: { "backup.target.usb": { ...usb, plan: { ...defaultPlan, ...plan } } },
  };
}

function timeMachine(keep: string): Facts {
  const share = { kind: "share", name: "photos" } as const;
  return {
    services: {
      [shareKey("photos")]: { ...photos, timeMachine: true },
      [`snapshot-policy.${targetId(share)}`]: { target: "share:photos", fs: photos.fs, keep, notBefore: 0 },
    },
  };
}

it.each<[code: string, reason: string, affected: Facts, change: Facts]>([
  ["ENCRYPTION_OFF", "the owner has chosen off", {}, { settings: { "ceph.encryption": "off" } }],
  ["ENCRYPTION_OFF", "the owner has set Ceph's options", {}, { config: ["global ms_cluster_mode secure"] }],
  ["NAME_NOT_ANNOUNCED", "the name is announced", {}, { founding: { announcesName: true } }],
  [
    "NAME_NOT_ANNOUNCED",
    "the owner wants no name",
    {},
    { services: { "lan-name": { enabled: false, name: null, domain: null } } },
  ],
  ["CEPH_DEFAULTS_OLD", "the owner has a value", {}, { config: ["osd.1 osd_max_backfills 16"] }],
  ["CEPH_DEFAULTS_OLD", "Ceph lacks an option", {}, { supported: ["osd_max_backfills"] }],
  ["CEPH_DEFAULTS_OLD", "no file system exists", { supported: journalOptions }, { application: "rbd" }],
  ["ORCHESTRATOR_OFF", "the module is enabled", {}, { modules: ["microceph"] }],
  [
    "MODULE_ON_ALL_ADDRESSES",
    "an address is set",
    { modules: ["dashboard"] },
    { config: ["mgr mgr/dashboard/server_addr 0.0.0.0"] },
  ],
  [
    "MODULE_ON_ALL_ADDRESSES",
    "the defaults are secure",
    { modules: ["prometheus"] },
    { bootstrap: { secureDefaults: true } },
  ],
  ["TIME_MACHINE_POLICY_OLD", "another policy is set", timeMachine("24h,7d,4w"), timeMachine("14d")],
  ["BACKUP_LAYOUT_OLD", "the owner has confirmed the layout", target({}), target({ layout: "single" })],
  ["BACKUP_LAYOUT_OLD", "the cluster stores only files", target({}), { application: "cephfs" }],
  [
    "REVOCATION_INCOMPLETE",
    "a rotation followed",
    { rekeyed: [placeholder, revoked] },
    { rekeyed: [revoked, placeholder] },
  ],
  [
    "REVOCATION_INCOMPLETE",
    "status reports it",
    { rekeyed: [revoked] },
    { settings: { "unrotated-keys.n4": revoked } },
  ],
])("reports %s unless %s", async (code, _reason, affected, change) => {
  expect(await codes(affected)).toContain(code);
  const remaining = await codes({ ...affected, ...change });
  expect(remaining).not.toContain(code);
  expect(remaining).not.toContain("DEFAULTS_UNCHECKED");
});

it("names the missing settings in a safe order, until all are set", async () => {
  const advised = async (...config: string[]): Promise<string[]> =>
    (await examine({ config })).flatMap(({ text }) => text.match(/(?<=ceph config set )\S+ \S+ \S+/g) ?? []);
  const [override, backfills] = [
    "global osd_mclock_override_recovery_settings true",
    "global osd_max_backfills 3",
  ];
  expect(await advised()).toEqual([override, backfills]);
  expect(await advised(override)).toEqual([backfills]);
  expect(await codes({ config: [override, backfills] })).not.toContain("CEPH_DEFAULTS_OLD");
});

it("reports failed checks as unknown, beside the results of the others", async () => {
  expect(await examine({ isCephSilent: true })).toMatchObject([
    { code: "NAME_NOT_ANNOUNCED" },
    {
      code: "DEFAULTS_UNCHECKED",
      text: expect.stringMatching(
        /network encryption, Ceph's settings, the manager's modules.*no monitor answers/,
      ),
    },
  ]);
});

it.each([3, 4, 5])(
  "asks Ceph nothing in a cluster that was created with the recorded format %i",
  async (format) => {
    expect(await codes({ ...target({}), founding: { format }, isCephSilent: true })).toEqual([]);
  },
);

it("leaves the settings of an adopted Ceph alone", async () => {
  const monitors = [{ name: "a", addresses: [{ type: "v2", address: "192.0.2.1:3300" }] }];
  expect(await codes({ founding: { announcesName: true, adopted: { fsid, monitors } } })).toEqual([]);
});
