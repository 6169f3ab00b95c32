import { describe, expect, test, vi } from "vitest";
import { runServer } from "../api/running-server.ts";
import { microceph, TestIo } from "./run-in-process.ts";

/** Run the guide with these answers. */
async function guide(api: Awaited<ReturnType<typeof runServer>>, ...answers: string[]) {
  const io = new TestIo();
  io.answers = answers;
  io.onPause = () => {
    const { report } = api.operations;
    api.operations.report = { ...report, self: { ...report.self, state: "member" } };
  };
  return microceph(api.stateDir, "init", io);
}

function fresh(api: Awaited<ReturnType<typeof runServer>>): void {
  const { report } = api.operations;
  api.operations.report = { ...report, self: { ...report.self, state: "fresh" }, cluster: null };
}

describe("the guide through the first set-up", () => {
  test("founds a cluster, makes a token, and adds disks until there are enough", async () => {
    await using api = await runServer();
    fresh(api);
    api.operations.jobResult = { report: [{ path: "loop,4G,3", report: "Success", error: "" }] };
    const done = await guide(api, "", "attic", "", "n9", "", "loop,4G,3", "");
    expect([done.code, done.stderr]).toEqual([0, expect.stringContaining("loop,4G,3: Success")]);
    expect(api.operations.inputOf("bootstrap")).toMatchObject({ name: "attic" });
    expect(api.operations.inputOf("addDisks")).toMatchObject({ path: ["loop,4G,3"], wipe: false });
    expect(api.operations.joinTokens.map(({ name }) => name)).toEqual(["n9"]);
    // The token alone is the output, so that it can be passed on.
    expect(done.stdout.trim().split("\n")).toHaveLength(1);
  });

  test("shows the warnings about a new disk", async () => {
    await using api = await runServer();
    api.operations.jobResult = { report: [], warnings: ["existing pools stay on the hdd disks"] };
    const { stderr } = await guide(api, "", "loop,4G,1", "");
    expect(stderr).toContain("Warning: existing pools stay on the hdd disks");
  });

  test("shows the recommendation for the disks", async () => {
    await using api = await runServer();
    expect((await guide(api, "", "")).stderr).toContain("\n  microceph disk add --target n1 /dev/sdb\n");
  });

  test("asks again for what it cannot take, and joins the cluster that was chosen by its words", async () => {
    await using api = await runServer();
    fresh(api);
    vi.spyOn(api.operations, "disks").mockResolvedValue([]);
    const done = await guide(api, "0", "many", "2", "", "/dev/sdb", "perhaps", "yes", "no", "");
    expect(done.code, done.stderr).toBe(0);
    expect(done.stderr).toContain("Enter a number from 1 to");
    expect(api.operations.inputOf("join")).toMatchObject({ cluster: expect.any(String) });
    expect(api.operations.inputOf("addDisks")).toMatchObject({
      path: ["/dev/sdb"],
      wipe: true,
      encrypt: false,
    });
  });

  test.for([
    ["", { encrypt: true }],
    ["no", { without_encryption: true }],
  ] as const)("adds a disk to encrypted disks with the answer %j as %j", async ([answer, request]) => {
    await using api = await runServer();
    vi.spyOn(api.operations, "disks").mockResolvedValue([
      { osd: 1, path: "/dev/sda", location: "n1", encrypted: true },
    ] as never);
    await guide(api, "", "/dev/sdb", "no", answer, "");
    expect(api.operations.inputOf("addDisks")).toMatchObject(request);
  });

  test("founds nothing on a node that is a member, says what was refused, and goes on", async () => {
    await using api = await runServer();
    api.operations.jobFailure = { code: "DISK_IN_USE", message: "/dev/sdb is mounted" };
    const done = await guide(api, "", "/dev/sdb", "no", "no", "");
    expect([done.code, done.stderr]).toEqual([0, expect.stringContaining("[DISK_IN_USE]")]);
    expect(JSON.stringify(api.operations.calls)).not.toContain("bootstrap");
  });

  test("ends with a usage error when the input ends", async () => {
    await using api = await runServer();
    fresh(api);
    const ended = await guide(api);
    expect([ended.code, ended.stderr]).toEqual([2, expect.stringContaining("the input ended")]);
  });
});
