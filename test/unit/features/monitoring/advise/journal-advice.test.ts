import { setTimeout as delay } from "node:timers/promises";
import { expect, it } from "vitest";
import type { CallOptions, ConfigEntry } from "#ceph/command/commands.ts";
import { isFirstSetting } from "#control/monitors/first-settings.ts";
import { feature } from "#features/monitoring/advise/feature.ts";
import type { Call } from "#node/call.ts";
import { partialMember } from "#test/support/partial-member.ts";

interface Cluster {
  /** Each entry is a section, an option and a value. */
  readonly config?: readonly string[] | "fails" | "hangs";
  readonly application?: string;
  readonly snap?: string;
}

/** The commands of `microceph advise` that change Ceph's configuration. */
async function offered({ config = [], application = "cephfs", snap }: Cluster): Promise<string[]> {
  const configDump = async ({ deadlineMs = 60_000 }: CallOptions = {}): Promise<ConfigEntry[]> => {
    if (config === "hangs") await delay(deadlineMs);
    if (typeof config === "string") throw new Error("no answer");
    return config
      .map((line) => line.split(" "))
      .map(([section = "", name = "", value = ""]) => ({ section, name, value, mask: "" }));
  };
  const cluster = partialMember({
    cephView: {
      renewed: async () => undefined,
      maps: { pools: [{ name: "data", applications: [application] }], rules: [], osds: [] },
    },
    deps: { cephNode: { commands: { configDump } } },
    document: { view: () => ({ nodes: {}, labels: {}, removals: {}, services: {} }) },
    journal: { members: () => new Map() },
  });
  const daemon = { disks: { refresh: async () => undefined, all: [] }, settings: { snap } };
  const { recommendations } = await feature.handlers.advice({}, { cluster, daemon } as unknown as Call);
  return recommendations.flatMap(({ commands }) => commands).filter((line) => line.includes("config set"));
}

it("offers an older cluster the journal settings of a new one, until both are applied", async () => {
  const [command = ""] = await offered({ config: ["global rbd_default_features 63"] });
  const config = command.split(" && ").map((call) => call.replace("ceph config set ", ""));
  expect(config).toEqual(["mds mds_log_warn_factor 8", "mds mds_log_max_segments 32"]);
  for (const [section = "", option = "", value = ""] of config.map((line) => line.split(" ")))
    expect(isFirstSetting(section, option, value)).toBe(true);
  expect(await offered({ config: ["mds mds_log_warn_factor 8.000000"] })).toEqual([command]);
  expect(await offered({ config })).toEqual([]);
});

it("names the snap's own ceph", async () => {
  expect(await offered({ snap: "mesh" })).toEqual([expect.stringMatching(/^mesh\.ceph .* && mesh\.ceph /)]);
});

it.each<[string, Cluster]>([
  ["the owner has chosen Ceph's default length", { config: ["mds mds_log_max_segments 128"] }],
  ["the owner has set the length globally", { config: ["global mds_log_max_segments 256"] }],
  ["the owner has set the length for one daemon", { config: ["mds.n1 mds_log_max_segments 64"] }],
  ["the owner has set the warning's threshold", { config: ["mds mds_log_warn_factor 3.000000"] }],
  ["the cluster has no file system", { application: "rbd" }],
  ["Ceph refuses the request", { config: "fails" }],
  ["Ceph does not answer", { config: "hangs" }],
])("offers no shorter journal if %s", async (_, cluster) => {
  expect(await offered(cluster)).toEqual([]);
});
