import { expect, test, vi } from "vitest";
import { MicrocephError } from "#errors/microceph-error.ts";
import { runServer } from "../api/running-server.ts";
import { microceph } from "./run-in-process.ts";

test.each([
  ["/dev/sdb", 1],
  ["--all-available", 1],
  ["--all-available --wipe", 2],
])("disk add %s says what the disks add before it adds them", async (words, count) => {
  await using api = await runServer();
  const { stderr } = await microceph(api.stateDir, `disk add ${words}`);
  expect(stderr).toContain("This disk adds neither safety nor space.");
  expect(api.operations.inputOf("planCapacity")).toEqual({
    add: Array(count).fill(expect.stringMatching(/^n1=\d+:(hdd|ssd)$/)),
  });
  const order = api.operations.calls.map(({ operation }) => operation);
  expect(order.indexOf("planCapacity")).toBeLessThan(order.indexOf("addDisks"));
});

test.each(["planCapacity", "pools"] as const)(
  "disk add calls the effect unknown if %s fails",
  async (operation) => {
    await using api = await runServer();
    vi.spyOn(api.operations, operation).mockRejectedValue(new MicrocephError("NOT_READY", "no manager"));
    const { stderr } = await microceph(api.stateDir, "disk add /dev/sdb");
    expect(stderr).toContain("It is unknown what the new disks add: no manager");
    expect(api.operations.inputOf("addDisks")).toBeDefined();
  },
);
