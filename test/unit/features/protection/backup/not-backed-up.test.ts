import { expect, it } from "vitest";
import { protectionOf } from "#features/protection/backup/checking/protection.ts";
import { runServer } from "../../../api/running-server.ts";
import { microceph, TestIo } from "../../../cli/run-in-process.ts";
import { sampleShare, servicesWith } from "../../access/shares/samples.ts";

it("reports a missing backup target once the cluster can hold data", () => {
  expect(protectionOf({}, [{ name: ".mgr", applications: ["mgr"] }])).toEqual({});
  expect(protectionOf({}, [{ name: "vms", applications: ["rbd"] }])).toEqual({ not_backed_up: true });
  expect(protectionOf(servicesWith(sampleShare()), [])).toEqual({ not_backed_up: true });
});

it.each([
  [true, "your data is not backed up"],
  [false, "\nBacked up: nothing\n"],
])("says so in `status` (terminal: %s)", async (stdoutTTY, text) => {
  await using api = await runServer();
  const report = await api.client.status();
  Object.assign(api.operations, { status: () => ({ ...report, not_backed_up: true }) });
  expect((await microceph(api.stateDir, "status", new TestIo({ stdoutTTY }))).stdout).toContain(text);
});
