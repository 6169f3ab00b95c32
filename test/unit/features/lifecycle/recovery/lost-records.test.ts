import { afterEach, expect, it, vi } from "vitest";
import type { DesiredServices } from "#control/services/daemon-kind.ts";
import { features } from "#features/features.ts";
import { withoutOutdated } from "#features/lifecycle/recovery/backup-records.ts";
import { LostRecords } from "#features/lifecycle/recovery/lost-records.ts";
import type { NodeContext } from "#node/node-context.ts";
import { partial } from "#test/support/partial-member.ts";

const alice = "microceph/users/alice/nt-hash";
const services = {
  "user.alice": { name: "alice", uid: 60_601, passwordSetAt: "2027-01-01T00:00:00Z" },
  "remote.west": "import-1",
  prometheus: { port: 9283 },
};
let watch: LostRecords | undefined;
afterEach(() => watch?.stop());

function rebuiltCluster(): {
  run: ReturnType<typeof vi.fn>;
  stored: Record<"paths" | "modules", string[]>;
  watch: LostRecords;
} {
  const stored = { paths: [] as string[], modules: [] as string[] };
  const run = vi.fn(async ([word]: readonly string[]) =>
    word === "config-key" ? stored.paths : { auth_dump: [], modules: stored.modules },
  );
  const entries = [{ id: "1.7", kind: "ceph.mon-rebuild", state: "done" }];
  watch = new LostRecords(
    partial<NodeContext>({
      log: { warn: vi.fn() },
      monitorRecords: (desired: DesiredServices) =>
        features.flatMap((one) => one.monitorRecords?.(desired) ?? []),
      cluster: {
        cephView: { answers: true },
        journal: { entries: () => entries },
        document: { view: () => ({ services }) },
        deps: { cephNode: { commands: { run } } },
      },
    }),
  );
  return { run, stored, watch };
}

it("reports each missing record until it is back, and then stops asking the monitors", async () => {
  const { run, stored, watch } = rebuiltCluster();
  await watch.pollNow();
  expect(
    watch
      .conditions()
      .map(({ text }) => /run: (.+)/.exec(text)?.[1])
      .sort(),
  ).toEqual([
    "microceph enable prometheus",
    "microceph remote import SITE TOKEN --local-name NAME",
    "microceph user set-password alice",
  ]);
  Object.assign(stored, { paths: [alice, "microceph/remote/west"], modules: ["prometheus"] });
  await watch.pollNow();
  expect(watch.conditions()).toEqual([]);
  run.mockClear();
  await watch.pollNow();
  expect(run).not.toHaveBeenCalled();
});

it("keeps reporting a missing record while the monitors fail to answer", async () => {
  const { run, watch } = rebuiltCluster();
  await watch.pollNow();
  run.mockRejectedValue(new Error("no answer"));
  await watch.pollNow();
  expect(watch.conditions()).toHaveLength(3);
});

it("takes no outdated record from a backup, and no option of an encryption mode that was left since", () => {
  const option = (name: string, value: string) => ({ section: "global", name, value, mask: "" });
  const records = {
    auth: ["client.kept", "client.revoked"].map((entity) => ({ entity, key: "k", caps: {} })),
    settings: [
      option("ms_cluster_mode", "secure"),
      option("ms_client_mode", "secure crc"),
      option("own", "1"),
    ],
    keyStore: { [alice]: "old", "config/global/ms_cluster_mode": "secure", kept: "1" },
  };
  expect(withoutOutdated(records, [alice, "client.revoked"], "off")).toEqual({
    auth: records.auth.slice(0, 1),
    settings: [option("own", "1")],
    keyStore: { kept: "1" },
  });
  expect(withoutOutdated(records, [], "prefer")).toEqual(records);
});
