import { pino } from "pino";
import { expect, it } from "vitest";
import { NodeDisks } from "#node/node-disks.ts";

it("reports a failed scan instead of an empty list of disks", async () => {
  const disks = new NodeDisks({
    owners: () => Promise.reject(new Error("the state directory cannot be read")),
    onChange: () => undefined,
    onDevices: () => undefined,
    log: pino({ level: "silent" }),
  });
  await expect(disks.refresh()).resolves.toBeUndefined();
  await expect(disks.scan()).rejects.toThrow("the state directory cannot be read");
});
