// Runs on a machine with systemd: crashing-osd.cjs SUPERVISE-SCRIPT. It starts a program that keeps aborting as the
// service of osd.3, and checks it as microcephd does until it is stopped. The map says that each start came up.
import { mkdir, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { pino } from "pino";
import type { CephCommands } from "#ceph/command/commands.ts";
import { cephPaths } from "#ceph/config/ceph-paths.ts";
import type { DaemonDeps } from "#ceph/daemons/deps.ts";
import { reportOsds } from "#ceph/daemons/osd/osd-control.ts";
import { ProcessRunner } from "#ceph/runner/process-runner.ts";
import { startInSystemd } from "#ceph/runner/start-supervisor.ts";
import { OsdWatch } from "#features/lifecycle/recovery/osd-watch.ts";

async function main(script: string): Promise<void> {
  const paths = cephPaths("/var/lib/microceph");
  const log = pino({ level: "silent" });
  const home = paths.dataDir("osd", 3);
  await mkdir(home, { recursive: true });
  await writeFile(join(home, "ready"), "");
  await writeFile(join(home, "fsid"), "osd-3\n");
  await symlink("/dev/null", join(home, "block"));
  const runner = new ProcessRunner(
    { directory: paths.supervisors, script, start: startInSystemd() },
    { log },
  );
  await runner.open();
  await runner.ensure("osd.3", { argv: ["sh", "-c", "ulimit -c 0; sleep 2; kill -ABRT $$"] });
  const ceph = {
    run: async () => {
      const starts = (await runner.status("osd.3"))?.restarts ?? 0;
      return { osds: [3, 4, 5].map((osd) => ({ osd, uuid: `osd-${osd}`, up: 1, up_from: starts })) };
    },
    status: async () => ({ pgs: { states: { "active+clean": 1 }, unfound: 0 } }),
  } as unknown as CephCommands;
  const daemons = { paths, runner, log } as unknown as DaemonDeps;
  const watch = new OsdWatch({
    daemons,
    isBeingRemoved: () => false,
    isPurged: () => false,
    canHealWithout: async () => true,
    mayStop: async () => true,
    hungAt: () => 0,
    onChange: () => undefined,
    now: Date.now,
  });
  const call = { deadlineMs: 15_000, signal: new AbortController().signal };
  while (await watch.check(ceph, call)) await delay(200);
  process.stdout.write(JSON.stringify(await reportOsds(daemons)));
  await runner.close();
}

void main(process.argv[2] ?? "");
