import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { readFault } from "#features/cluster/services/system-disk/fault-report.ts";
import { guardPlan } from "#features/cluster/services/system-disk/guard-plan.ts";
import { InstanceLock } from "#node/startup/instance-lock.ts";
import { pythonFinds } from "#process/program-environment.ts";
import { pythonDirectory } from "#python/task.ts";

const env = { PATH: process.env.PATH, ...pythonFinds(pythonDirectory) };

it("tells a disk that has failed from one that is slow", async () => {
  // Each phase is its seconds, and the arguments of `tick` as a function of the tick's number.
  const script = `
import json
from microceph_tasks.host.disk_guard import Verdict
def after(*phases):
    verdict = Verdict()
    for seconds, state in phases:
        for tick in range(2 * seconds):
            verdict.tick(*state(tick))
    return [verdict.fault, verdict.is_confirmed]
hung, busy = lambda n: (1, False, 0), lambda n: (1, False, n // 4)
failing, well = lambda n: (None, True, n), lambda n: (None, False, n)
print(json.dumps({
    "stalled": after((5, hung)),
    "hung": after((9, hung)),
    "hung, with writes that time out": after((9, hung), (3, busy)),
    "back": after((9, hung), (1, well)),
    "busy": after((25, busy)),
    "never finishing": after((61, busy)),
    "many slow probes": after((90, lambda n: (n // 4, False, 0))),
    "slow without counters": after((15, lambda n: (1, False, None))),
    "one error": after((2, failing)),
    "errors": after((4, failing)),
}))`;
  const { stdout } = await promisify(execFile)("python3", ["-c", script], { env });
  expect(JSON.parse(stdout)).toEqual({
    stalled: ["hang", false],
    hung: ["hang", true],
    "hung, with writes that time out": ["hang", true],
    back: [null, false],
    busy: [null, false],
    "never finishing": ["hang", true],
    "many slow probes": [null, false],
    "slow without counters": ["hang", false],
    "one error": ["errors", false],
    errors: ["errors", true],
  });
});

it("gives no role to a host whose disk has recovered only a moment before this host's", async () => {
  const script = `
import json
from microceph_tasks.host.disk_guard import Successors
successors = Successors()
checks = [(True, 100), (False, 101), (True, 102), (True, 110), (True, 120)]
print(json.dumps([successors.are_ready(*check) for check in checks]))`;
  const { stdout } = await promisify(execFile)("python3", ["-c", script], { env });
  expect(JSON.parse(stdout)).toEqual([true, false, false, false, true]);
});

it("reports a fault to members and to other guards, until the fault ends", async () => {
  const script = `
import select, sys
from microceph_tasks.host.disk_guard import Guard, is_fit
guard = Guard("/", 0)
guard.verdict.fault = "hang"
guard.report()
port = guard.listener.getsockname()[1]
print(port, flush=True)
while not select.select([0], [], [], 0.01)[0]:
    guard.report()
was_fit = is_fit("127.0.0.1", port)
guard.verdict.fault = None
guard.report()
sys.exit(was_fit or not is_fit("127.0.0.1", port))`;
  const guard = spawn("python3", ["-c", script], { env, stdio: ["pipe", "pipe", "inherit"] });
  const port = Number(await once(guard.stdout, "data"));
  const fault = await readFault("127.0.0.1", port);
  guard.stdin.end();
  expect([fault, await once(guard, "exit")]).toEqual(["hang", [0, null]]);
  expect(await readFault("127.0.0.1", port)).toBeNull();
});

async function python(script: string, ...args: string[]): Promise<unknown> {
  const options = { env, timeout: 20_000 };
  return JSON.parse((await promisify(execFile)("python3", ["-c", script, ...args], options)).stdout);
}

it("gives up only the roles that fit hosts can take, and only while the disk still fails", async () => {
  const all = ["a", "b", "c"];
  const supervisor = (start: string) => [{ pid: 0, start, boot: "" }];
  const plan = guardPlan({
    self: "a",
    addresses: new Map([...all, "d"].map((host) => [host, host])),
    hosts: { voter: all, mon: all, mgr: ["a", "b"], mds: ["a", "d"], virtualIp: ["a", "b"] },
    supervisors: {
      mon: supervisor("mon"),
      mgr: supervisor("mgr"),
      mds: supervisor("mds"),
      virtualIp: supervisor("keepalived"),
    },
    virtualIp: "address",
  });
  const script = `
import json, sys
import microceph_tasks.host.disk_guard as module
plan = json.loads(sys.argv[1])
def actions(fit_hosts, returns=False):
    done = []
    guard = module.Guard("/", 0)
    guard.probe.pending = 1
    for _ in range(20):
        guard.verdict.tick(1, False, 0)
    def is_fit(address, port):
        guard.probe.pending = None if returns else 1
        return address in fit_hosts
    module.is_fit = is_fit
    module.pids_of = lambda records: []
    module.programs_of = lambda records: [one["start"] for one in records]
    module.kill = lambda pids, number=None: done.extend(pids)
    module.tell_microcephd = lambda **news: done.extend(news)
    module.delete_address = done.append
    guard.act_once(plan)
    return done
print(json.dumps([actions("bcd"), actions("bc"), actions("bd"), actions("cd"), actions("bcd", returns=True)]))`;
  expect(await python(script, JSON.stringify(plan))).toEqual([
    ["stepAside", "mon", "mgr", "mds", "keepalived", "address"],
    ["stepAside", "mon", "mgr", "keepalived", "address"],
    ["keepalived", "address"],
    [],
    [],
  ]);
});

it("does not wait for a microcephd that has stopped reading", async () => {
  const script = `
import os
from microceph_tasks.host.disk_guard import runner, tell_microcephd
unread, runner.channel = os.pipe()
for _ in range(2000):
    tell_microcephd(notLocked="x" * 1000)
os.write(1, b"%d" % len(os.read(unread, 1 << 22)))`;
  expect(await python(script)).toBeLessThan(2_000_000);
});

it("raises the limit before it locks its memory, and reports a failure", async () => {
  const script = `
import json, types
import microceph_tasks.host.disk_guard as module
done = []
module.resource.setrlimit = lambda *limit: done.append("limit")
module.tell_microcephd = lambda **news: done.extend(news)
module.lock_memory(types.SimpleNamespace(mlockall=lambda flags: done.append("lock") or -1))
print(json.dumps(done))`;
  expect(await python(script)).toEqual(["limit", "lock", "notLocked"]);
});

it("outlives its microcephd, but not beside another one that runs no guard", async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), "guard-"));
  const script = `
import json, os, sys
from microceph_tasks.host.disk_guard import Guard, status_of
guard = Guard(sys.argv[1], 0)
supervisor = {"pid": os.getpid(), "start": status_of(os.getpid())[19].decode()}
guard.plan = {"roles": {"virtualIp": {"supervisors": [supervisor]}}}
needed = [guard.is_needed() for _ in range(200)]
print(json.dumps([needed[0], needed[-1]]))`;
  const lock = InstanceLock.take(directory.path);
  const beside = await python(script, directory.path).finally(() => lock.release());
  expect([beside, await python(script, directory.path)]).toEqual([
    [true, false],
    [true, true],
  ]);
});
