import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pino } from "pino";
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { CephChild } from "#ceph/command/ceph-child.ts";
import { CephRunner } from "#ceph/command/ceph-runner.ts";
import { UrgentChild } from "#ceph/command/urgent-child.ts";

/** Behaves as `ceph -f json` on a pipe does, with a few commands of its own. */
const fake = `
folder=$1
echo start >>$folder/starts
if [ -e $folder/unreachable ]; then echo "RADOS timed out (error connecting to the cluster)" >&2; exit 1; fi
until [ ! -e $folder/slow ]; do sleep 0.02; done
while read -r line; do
  echo "$line" >>$folder/lines
  case $line in
    'osd stat') echo; echo '{"epoch":7,"num_osds":3,"num_up_osds":2,"num_in_osds":2}' ;;
    'say '*) echo "\\"\${line#say }\\"" ;;
    'plain') echo "not JSON" ;;
    'silent') echo "done" >&2 ;;
    'refuse') echo "Error ENOENT: no such thing" >&2 ;;
    'slowly '*) until [ ! -e $folder/slow ]; do sleep 0.02; done; echo "\\"\${line#slowly }\\"" ;;
    'hang' | 'fs subvolume '* | 'osd df') exec sleep 1000 ;;
    'pid' | 'osd perf') echo $$ ;;
    'die') exit 9 ;;
    'new') if [ "$(wc -l <$folder/starts)" -gt 1 ]; then echo '"known"'; else
        echo "no valid command found" >&2; echo "Error EINVAL: invalid command" >&2; fi ;;
    'flood') exec yes '"much"' ;;
  esac
done`;

let folder: string;
let child: CephChild;
const options = { deadlineMs: 20_000 };

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "child-"));
  child = new CephChild(
    { argv: ["sh", "-c", fake, "ceph", folder], maxBytes: 1_000_000 },
    { log: pino({ level: "silent" }) },
  );
});

afterEach(async () => {
  await child.stop();
  await rm(folder, { recursive: true });
});

async function lines(name: "starts" | "lines"): Promise<string[]> {
  const text = await readFile(join(folder, name), "utf8").catch(() => "");
  return text.split("\n").filter(Boolean);
}

describe("the long-lived ceph child", () => {
  it("answers one command after the other with one process", async () => {
    const answers = await Promise.all([
      child.run(["say", "one"], options),
      child.run(["silent"], options),
      child.run(["say", "two"], { ...options, answers: true }),
      child.run(["plain"], options),
      child.run(["osd", "stat"], options),
      child.run(["say", "three"], options),
    ]);
    const stat = { epoch: 7, num_osds: 3, num_up_osds: 2, num_in_osds: 2 };
    expect(answers).toEqual(["one", null, "two", "not JSON", stat, "three"]);
    expect(await lines("starts")).toHaveLength(1);
  });

  it("is replaced after a switch of the runtime, without failing the running command", async () => {
    await child.run(["say", "zero"], options);
    await writeFile(join(folder, "slow"), "");
    const running = child.run(["slowly", "one"], options);
    await vi.waitFor(async () => expect(await lines("lines")).toContain("slowly one"));
    vi.stubEnv("MICROCEPH_ACTIVE_RUNTIME", join(folder, "runtime"));
    onTestFinished(() => void vi.unstubAllEnvs());
    const later = [child.run(["say", "two"], options), child.run(["say", "three"], options)];
    await rm(join(folder, "slow"));
    expect(await Promise.all([running, ...later])).toEqual(["one", "two", "three"]);
    expect(await lines("starts")).toHaveLength(2);
  });

  it("lets a slow one connect, though no call waits as long", async () => {
    await writeFile(join(folder, "slow"), "");
    for (let n = 0; n < 3; n += 1) {
      await expect(child.run(["say", "x"], { deadlineMs: 30 })).rejects.toMatchObject({
        code: "DEADLINE_EXCEEDED",
        data: { begun: false },
      });
    }
    await rm(join(folder, "slow"));
    expect(await child.run(["say", "there"], options)).toBe("there");
    expect(await lines("starts")).toHaveLength(1);
  });

  it("lets a question be answered late, and gives nobody the answer of another", async () => {
    expect(await child.run(["say", "first"], options)).toBe("first");
    await writeFile(join(folder, "slow"), "");
    await expect(child.run(["slowly", "one"], { deadlineMs: 30, answers: true })).rejects.toMatchObject({
      code: "DEADLINE_EXCEEDED",
      data: { begun: true },
    });
    await expect(child.run(["say", "two"], { deadlineMs: 30, answers: true })).rejects.toMatchObject({
      data: { begun: false },
    });
    const next = child.run(["say", "three"], { ...options, answers: true });
    await rm(join(folder, "slow"));
    expect(await next).toBe("three");
    expect(await lines("starts")).toHaveLength(1);
  });

  it("answers the same question once for all who wait with it, and none who asked while it was answered", async () => {
    await child.run(["osd", "stat"], options);
    await writeFile(join(folder, "slow"), "");
    const ask = (): Promise<unknown> => child.run(["slowly", "one"], { ...options, answers: true });
    const waiting = [ask(), ask(), ask()];
    await expect.poll(() => lines("lines")).toContain("slowly one");
    const late = ask();
    await rm(join(folder, "slow"));
    expect(await Promise.all([...waiting, late])).toEqual(["one", "one", "one", "one"]);
    expect((await lines("lines")).filter((line) => line === "slowly one")).toHaveLength(2);
  });

  it("carries out what changes something before the questions that wait", async () => {
    await child.run(["osd", "stat"], options);
    await writeFile(join(folder, "slow"), "");
    const first = child.run(["slowly", "x"], { ...options, answers: true });
    await expect.poll(() => lines("lines")).toContain("slowly x");
    const rest = [
      child.run(["say", "three"], { ...options, answers: true }),
      child.run(["say", "one"], options),
      child.run(["say", "two"], options),
    ];
    await rm(join(folder, "slow"));
    await Promise.all([first, ...rest]);
    const said = (await lines("lines")).filter((line) => line.startsWith("say"));
    expect(said).toEqual(["say one", "say two", "say three"]);
  });

  it("gives one up that answers nothing, while the next call still has time", async () => {
    await child.stop();
    child = new CephChild(
      { argv: ["sh", "-c", fake, "ceph", folder], answerMs: 600 },
      { log: pino({ level: "silent" }) },
    );
    // One that has not started by the deadline was never asked.
    await child.run(["say", "ready"], options);
    await expect(child.run(["hang"], { deadlineMs: 400, answers: true })).rejects.toMatchObject({
      code: "DEADLINE_EXCEEDED",
    });
    expect(await child.run(["say", "again"], { ...options, answers: true })).toBe("again");
    expect(await lines("starts")).toHaveLength(2);
  });

  it("ends what changes something at its deadline", async () => {
    await expect(child.run(["hang"], { deadlineMs: 300 })).rejects.toMatchObject({ data: { begun: true } });
    expect(await child.run(["say", "next"], options)).toBe("next");
    expect(await lines("starts")).toHaveLength(2);
  });

  it("takes a call that comes in the very turn in which the last one ends", async () => {
    for (let n = 0; n < 5; n += 1) {
      expect(await child.run(["say", `${n}`], options).then(() => child.run(["say", "next"], options))).toBe(
        "next",
      );
    }
  });

  it.each([true, false])("throws what Ceph refuses and goes on (answers: %s)", async (answers) => {
    await expect(child.run(["refuse"], { ...options, answers })).rejects.toMatchObject({
      code: "CEPH_REFUSED",
      data: { errno: "ENOENT", command: "refuse" },
    });
    expect(await child.run(["say", "again"], options)).toBe("again");
    expect(await lines("starts")).toHaveLength(1);
  });

  it("kills a command that passes its deadline, says that its outcome is unknown, and starts afresh", async () => {
    await child.run(["say", "one"], options);
    await expect(child.run(["hang"], { deadlineMs: 100 })).rejects.toMatchObject({
      code: "DEADLINE_EXCEEDED",
      data: { begun: true },
    });
    expect(await child.run(["say", "two"], options)).toBe("two");
    expect(await lines("starts")).toHaveLength(2);
  });

  it("never begins a command whose deadline passed while it waited", async () => {
    const first = child.run(["hang"], { deadlineMs: 400 }).catch(() => undefined);
    await expect(child.run(["say", "late"], { deadlineMs: 50 })).rejects.toMatchObject({
      code: "DEADLINE_EXCEEDED",
      data: { begun: false },
    });
    await first;
    await child.run(["say", "next"], options);
    expect(await lines("lines")).not.toContain("say late");
  });

  it("can be cancelled, in flight and in the queue", async () => {
    const abort = new AbortController();
    await child.run(["say", "one"], options);
    const first = child.run(["hang"], { ...options, signal: abort.signal });
    const second = child.run(["say", "two"], { ...options, signal: abort.signal });
    const third = child.run(["say", "three"], options);
    abort.abort();
    await expect(first).rejects.toMatchObject({ code: "CANCELLED" });
    await expect(second).rejects.toMatchObject({ code: "CANCELLED", data: { begun: false } });
    expect(await third).toBe("three");
    expect(await lines("lines")).not.toContain("say two");
  });

  it("tells all who wait that no monitor answers, and tries again for the next", async () => {
    await writeFile(join(folder, "unreachable"), "");
    const calls = [child.run(["say", "one"], options), child.run(["say", "two"], options)];
    for (const call of calls) {
      await expect(call).rejects.toMatchObject({ code: "CEPH_UNREACHABLE" });
      await expect(call).rejects.toThrow("RADOS timed out");
    }
    expect(await lines("starts")).toHaveLength(1);
    await rm(join(folder, "unreachable"));
    expect(await child.run(["say", "three"], options)).toBe("three");
  });

  it("takes the death of the child for an unknown outcome", async () => {
    await child.run(["say", "one"], options);
    await expect(child.run(["die"], options)).rejects.toMatchObject({
      code: "DEADLINE_EXCEEDED",
      data: { begun: true },
    });
    expect(await child.run(["say", "two"], options)).toBe("two");
  });

  it("learns the commands of a manager that came later", async () => {
    await child.run(["say", "one"], options);
    expect(await child.run(["new"], options)).toBe("known");
    expect(await lines("starts")).toHaveLength(2);
  });

  it("ends an answer over the cap", async () => {
    await expect(child.run(["flood"], options)).rejects.toMatchObject({ code: "DEADLINE_EXCEEDED" });
    expect(await child.run(["say", "two"], options)).toBe("two");
  });

  it("throws CANCELLED to all once it is stopped", async () => {
    await child.run(["say", "one"], options);
    const calls = [child.run(["hang"], options), child.run(["say", "two"], options)];
    const ended = Promise.allSettled(calls);
    await child.stop();
    for (const result of await ended) {
      expect(result).toMatchObject({ status: "rejected", reason: { code: "CANCELLED" } });
    }
    await expect(child.run(["say", "three"], options)).rejects.toMatchObject({ code: "CANCELLED" });
  });

  it.each([["setpriv", "--pdeathsig", "KILL", "no-such-ceph"], ["no-such-ceph"]])(
    "says that the program is missing (%s)",
    async (...argv) => {
      const other = new CephChild({ argv: argv as [string] }, { log: pino({ level: "silent" }) });
      await expect(other.run(["status"], options)).rejects.toMatchObject({ code: "MISSING_PROGRAM" });
      await other.stop();
    },
  );
});

describe("urgent commands", () => {
  let urgent: UrgentChild;
  let spareFolder: string;

  beforeEach(async () => {
    spareFolder = join(folder, "spare");
    await mkdir(spareFolder);
    const argv = ["sh", "-c", fake, "ceph", spareFolder] as const;
    urgent = new UrgentChild({
      usual: child,
      spare: new CephChild({ argv }, { log: pino({ level: "silent" }) }),
    });
    return () => urgent.stop();
  });

  it("pass a question that hangs, all by one spare child", async () => {
    child.run(["hang"], options).catch(() => undefined);
    for (const word of ["a", "b"]) expect(await urgent.run(["say", word], options)).toBe(word);
    expect(await readFile(join(spareFolder, "starts"), "utf8")).toBe("start\n");
  });

  it("go by the usual child while the spare one starts, and are not run twice", async () => {
    await writeFile(join(spareFolder, "slow"), "");
    expect(await urgent.run(["say", "a"], options)).toBe("a");
    child.run(["hang"], options).catch(() => undefined);
    await rm(join(spareFolder, "slow"));
    await urgent.run(["say", "b"], options);
    expect((await readFile(join(spareFolder, "lines"), "utf8")).match(/say ./g)).toEqual(["say b"]);
  });

  it("do not go by a usual child that answered and then met a question that hangs", async () => {
    await writeFile(join(spareFolder, "slow"), "");
    const run = child.run.bind(child);
    const probed = Promise.withResolvers<void>();
    vi.spyOn(child, "run").mockImplementationOnce((...call) => {
      const answer = run(...call).finally(probed.resolve);
      run(["hang"], { ...options, answers: true }).catch(() => undefined);
      return answer;
    });
    const said = urgent.run(["say", "a"], { deadlineMs: 5_000 });
    await probed.promise;
    await rm(join(spareFolder, "slow"));
    expect(await said).toBe("a");
  });

  it("say why when neither reaches a monitor", async () => {
    for (const one of [folder, spareFolder]) await writeFile(join(one, "unreachable"), "");
    await expect(urgent.run(["say", "a"], options)).rejects.toMatchObject({ code: "CEPH_UNREACHABLE" });
  });
});

describe("the runner", () => {
  let runner: CephRunner;

  beforeEach(async () => {
    await writeFile(join(folder, "ceph"), `#!/bin/sh\nset -- ${folder}\n${fake}`, { mode: 0o700 });
    vi.stubEnv("PATH", `${folder}:${process.env.PATH}`);
    vi.stubEnv("MICROCEPH_PROGRAMS", "inherit");
    const deps = { log: pino({ level: "silent" }) };
    runner = new CephRunner({ paths: { cephConf: "ceph.conf" } } as never, deps as never);
  });
  afterEach(async () => {
    await runner.stop();
    vi.unstubAllEnvs();
  });

  async function expectAnswerDuring(command: string[]) {
    const waiting = runner.run(command, options).catch(({ code }) => code);
    expect(await runner.run(["say", "one"], { deadlineMs: 10_000 })).toBe("one");
    await runner.stop();
    expect(await waiting).toBe("CANCELLED");
  }

  async function missManager() {
    await runner.run(["silent"], options);
    await expect(runner.run(["osd", "df"], { deadlineMs: 500 })).rejects.toMatchObject({
      data: { begun: true },
    });
  }

  it("runs other commands while a command for a subvolume waits for a metadata server", () =>
    expectAnswerDuring(["fs", "subvolume", "ls", "shares"]));

  it("runs the monitors' commands while the manager keeps timing out", async () => {
    await missManager();
    await expectAnswerDuring(["osd", "df"]);
  });

  it("returns to one process once the manager has answered", async () => {
    await missManager();
    const main = await runner.run(["pid"], options);
    expect(await runner.run(["osd", "perf"], options)).not.toBe(main);
    expect(await runner.run(["osd", "perf"], options)).toBe(main);
  });
});
