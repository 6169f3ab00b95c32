import { expect } from "vitest";
import type { RebuildPlan } from "#features/lifecycle/recovery/contract.ts";
import { minutes } from "../cluster.ts";
import { passwordOf } from "../smb-client.ts";
import type { Act } from "./follow-advice.ts";
import type { OwnerCluster } from "./owner-cluster.ts";

interface FsMap {
  readonly epoch: number;
  readonly filesystems: readonly {
    readonly mdsmap: { readonly info: Record<string, { gid: number; incarnation: number; state: string }> };
  }[];
}

/** The FSMap's epoch, and the incarnation and client ID of the active metadata server. */
type Identities = Readonly<Record<"epoch" | "incarnation" | "gid", number>>;

/** Waits for an active metadata server other than `formerGid`. */
export function identities({ lab, cluster }: OwnerCluster, formerGid = 0): Promise<Identities> {
  return lab.waitFor(
    "an active metadata server",
    async (note) => {
      const { epoch, filesystems } = await cluster.cephJson<FsMap>("n1", "fs", "dump");
      note(filesystems);
      const [server] = Object.values(filesystems[0]?.mdsmap.info ?? {});
      if (server?.state !== "up:active" || server.gid === formerGid) return false;
      return { epoch, gid: server.gid, incarnation: server.incarnation };
    },
    { ...minutes(2), everyMs: 1000 },
  );
}

/** Deletes every monitor's store, and waits until a rebuild is accepted. */
export async function loseMonitors({ lab, cluster }: OwnerCluster): Promise<void> {
  const hosts = await cluster.monitors("n1");
  await Promise.all(
    hosts.map((host) => lab.run(host, ["rm", "-r", `/var/lib/microceph/data/mon/ceph-${host}/store.db`])),
  );
  for (const host of hosts) {
    const pid = cluster.daemons(host).get(`mon.${host}`);
    if (pid !== undefined) process.kill(pid, "SIGKILL");
  }
  await lab.waitFor(
    "the monitors to count as lost",
    async () => ((await lab.get("n1", "/1.0/cluster/recovery/monitors")) as RebuildPlan).refused === null,
    minutes(2),
  );
}

/** Runs the command that the refusal prints, checks that no epoch or client ID returns, and waits for the incident. */
export async function rebuild(owner: OwnerCluster, before: Identities, options = ""): Promise<string> {
  const { backupHost: host } = owner;
  const refusal = await host.refusal(`microceph cluster recover --monitors-from-osds ${options}`);
  const output = await host.sh(`timeout 240 ${/to confirm, run: (.+?) \[/.exec(refusal)?.[1]}`);
  const after = await identities(owner, before.gid);
  process.stdout.write(`${output}${JSON.stringify({ before, after })}\n`);
  expect(after.incarnation).toBeGreaterThan(before.epoch);
  // A monitor reserves client IDs in blocks of 10,000, so this exceeds every ID that it has assigned.
  expect(after.gid).toBeGreaterThan(before.gid + 100_000);
  await owner.lab.waitFor(
    "the incident",
    async () => (await owner.incidents.list("n1")).some(({ code }) => code === "LOST_IN_REBUILD"),
    minutes(1),
  );
  return output;
}

export function enterPassword({ lab }: OwnerCluster, user: string): Act {
  return {
    when: new RegExp(`microceph user set-password ${user}`),
    does: ([command]) =>
      lab.run("n1", ["sh", "-c", command], { ...minutes(1), input: `${passwordOf(user)}\n` }),
  };
}
