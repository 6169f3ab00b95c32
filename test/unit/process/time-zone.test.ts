import { execFileSync, spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { expect, it } from "vitest";

const zones = "/usr/share/zoneinfo";
const canMount = existsSync(`${zones}/Asia/Tokyo`) && spawnSync("unshare", ["--mount", "true"]).status === 0;

it.skipIf(!canMount)("follows the host's time zone, which changes while the process runs", () => {
  const program = `import { rmSync, symlinkSync } from "node:fs";
    import { localTimeText } from ${JSON.stringify(import.meta.resolve("#process/time-zone.ts"))};
    for (const zone of ["Etc/UTC", "America/Los_Angeles", "Asia/Tokyo"]) {
      rmSync("/etc/localtime", { force: true });
      symlinkSync("${zones}/" + zone, "/etc/localtime");
      console.log(localTimeText(Date.UTC(2027, 0, 9, 15, 16)));
    }`;
  const script = 'mount -t tmpfs none /etc && exec "$0" --input-type=module -e "$1"';
  const args = ["--mount", "--propagation", "private", "sh", "-c", script, process.execPath, program];
  const output = execFileSync("unshare", args, { env: { PATH: process.env.PATH }, encoding: "utf8" });
  expect(output).toBe("2027-01-09T15:16:00\n2027-01-09T07:16:00\n2027-01-10T00:16:00\n");
});
