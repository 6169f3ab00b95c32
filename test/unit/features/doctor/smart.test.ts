import { expect, it } from "vitest";
import { failingDisks } from "../../../../src/features/doctor/smart.ts";

it("names the disks whose own verdict is that they fail, and no others", async () => {
  const said: Record<string, string> = {
    "/dev/sda": '{"smart_status":{"passed":true}}',
    "/dev/sdb": '{"smart_status":{"passed":false}}',
    "/dev/vda": '{"smartctl":{"exit_status":1}}',
    "/dev/sdc": "unrecognized option --json",
  };
  const found = await failingDisks(Object.keys(said), async (_, args) => ({
    exitCode: 0,
    stdout: said[args.at(-1) ?? ""] ?? "",
    stderr: "",
  }));
  expect(found).toEqual(["/dev/sdb"]);
});
