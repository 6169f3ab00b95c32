// Runs the product's probes inside a lab host, in a process that does nothing else: probe-runner.ts NODE IP FAST PACED
// It runs FAST periods without a pause and then PACED periods in real time, and prints the processor seconds of the latter.
import { setTimeout as delay } from "node:timers/promises";
import { pino } from "pino";
import { cephPaths } from "#ceph/config/ceph-paths.ts";
import { ProcessRunner } from "#ceph/runner/process-runner.ts";
import { startDetached } from "#ceph/runner/start-supervisor.ts";
import { kinds as decisions } from "#control/decisions.ts";
import { LocalDaemons } from "#control/services/local-daemons.ts";
import { probeServices } from "#features/cluster/services/probes.ts";
import { features } from "#features/features.ts";
import { kindsOf } from "#node/feature.ts";
import { nodeStateDir } from "#scripts/lab/layout.ts";
import { partialMember } from "#test/support/partial-member.ts";

const periodMs = 10_000;
const [handle = "", address = "", fast, paced] = process.argv.slice(2);
const log = pino({ level: "silent" });
const paths = cephPaths(nodeStateDir);
const kinds = kindsOf(features);
const runner = new ProcessRunner({ directory: paths.supervisors, start: startDetached }, { log });
const { deps } = partialMember({
  deps: { cephNode: { deps: { paths, runner, addressIn: () => address, memory: { get: () => undefined } } } },
}).deps.cephNode;
const units = await runner.list();
const deployed = kinds.services.filter(({ type }) => units.some(({ unit }) => unit === `${type}.${handle}`));
const entries = deployed.map(({ type }) => ({
  kind: decisions.daemon,
  state: "done",
  body: { type, handle },
}));
const view = { settings: {}, services: { dashboard: { port: 8443 }, prometheus: { port: 9283 } } };
let now = 0;

const member = partialMember({
  handle,
  document: { view: () => view },
  journal: { entries: () => entries },
  cephView: { answers: true, health: { checks: [] } },
  reconcilers: {
    report: (_kind: unknown, failure: unknown) => {
      throw new Error(`a probe failed: ${JSON.stringify(failure)}`);
    },
  },
  deps: { log, steadyNow: () => now, cephNode: { kinds, deps, access: { publicNetwork: "" } } },
});
const { cephNode } = member.deps;
const local = { ...deps, handle: member.handle, commands: () => null, publicAddress: () => address };
Object.assign(cephNode, { daemons: new LocalDaemons(kinds.daemons, local) });
const tasks = probeServices(member);
const { signal } = new AbortController();

async function runPeriods(count: number, pauseMs: number): Promise<void> {
  for (let period = 0; period < count; period += 1) {
    await delay(pauseMs);
    now += periodMs;
    await Promise.all(tasks.map((task) => task.run(signal)));
  }
}

await runPeriods(Number(fast), 0);
// The compiler and the garbage collector finish the work that the start and the fast periods have left them.
if (Number(paced) > 0) await delay(periodMs);
const before = process.cpuUsage();
await runPeriods(Number(paced), periodMs);
const { user, system } = process.cpuUsage(before);
process.stdout.write(`${(user + system) / 1e6}\n`);
