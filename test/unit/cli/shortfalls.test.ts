import { expect, it, vi } from "vitest";
import { runServer } from "../api/running-server.ts";
import { ids } from "../api/stub-operations.ts";
import { microceph } from "./run-in-process.ts";

it("prints the rule's sentence instead of a success, and leaves JSON alone", async () => {
  await using api = await runServer();
  const reply = { name: "n2", id: ids.n2, unchanged: true };
  vi.spyOn(api.operations, "cancelRemoval").mockResolvedValue(reply);
  expect(await microceph(api.stateDir, "cluster remove n2 --cancel")).toEqual({
    code: 0,
    stdout: "n2 is not being removed.\n",
    stderr: "",
  });
  const { stdout, stderr } = await microceph(api.stateDir, "cluster remove n2 --cancel --format json");
  expect([JSON.parse(stdout), stderr]).toEqual([reply, ""]);
});

it("applies the rule to the result of a job", async () => {
  await using api = await runServer();
  api.operations.jobResult = { osd: 0, unchanged: true };
  expect(await microceph(api.stateDir, "disk start 0")).toMatchObject({
    code: 0,
    stdout: "Disk 0 is already running.\n",
  });
});

it.each(["table", "json"])("reports a change that is partly done beside the result as %s", async (format) => {
  await using api = await runServer();
  api.operations.jobResult = JSON.parse(JSON.stringify(api.operations.placedReport));
  expect(await microceph(api.stateDir, `enable rgw --format ${format}`)).toMatchObject({
    code: 0,
    stdout: expect.stringContaining("http://10.0.0.1:80"),
    stderr: "The settings are saved, but are not in effect on n2 yet.\n",
  });
});

it("fails with the rule's reason, although the page shows advice instead", async () => {
  await using api = await runServer();
  const maintenance = api.operations.maintenance.bind(api.operations);
  vi.spyOn(api.operations, "maintenance").mockImplementation(async (input) => {
    const job = await maintenance(input);
    const advice = { text: "Switch n3 on.", command: null, buttons: [] };
    const steps = [{ name: "Check", error: "n3 is off", advice }];
    api.operations.jobResult = { node: "n2", done: false, steps, warnings: [] };
    return job;
  });
  expect(await microceph(api.stateDir, "cluster maintenance enter n2")).toMatchObject({
    code: 4,
    stdout: "Check (failed: n3 is off)\n",
    stderr: expect.stringContaining("Error: Maintenance of n2 cannot start: n3 is off [MAINTENANCE_FAILED]"),
  });
});
