import { join } from "node:path";
import { expect, it } from "vitest";
import { bucketName } from "#features/access/s3/bucket-name.ts";
import { checkout } from "#scripts/lab/layout.ts";
import { capture, type RunResult } from "#scripts/lab/run.ts";

function check(changes: Record<string, string>): Promise<RunResult> {
  const valid = { MICROCEPH_ACCESS_KEY: "key", MICROCEPH_SECRET_KEY: "a/+=", MICROCEPH_BUCKET: "one" };
  const script = '. "$0"; cd /usr; check_settings; echo $buckets $size';
  const env = { PATH: "/usr/bin:/bin", ...valid, ...changes };
  return capture("sh", ["-euc", script, join(checkout, "packaging/s3/steps.sh")], { env });
}

it("accepts a list of buckets", async () => {
  expect(await check({ MICROCEPH_BUCKET: "s3://one, two" })).toMatchObject({
    exitCode: 0,
    stdout: "one two 10G\n",
  });
});

it.each(["5g", "5GB", "5 GiB", "5Gi"])("accepts the size %s", async (size) => {
  expect((await check({ MICROCEPH_OSD_SIZE: size })).stdout).toBe("one 5G\n");
});

it.each(["a.b-c", "ab", "Abc", "abc-", "a..b", "a-.b", "192.0.2.1", "a".repeat(64), "bi*", ","])(
  "judges the bucket name %s as the product does",
  async (name) => {
    expect((await check({ MICROCEPH_BUCKET: name })).exitCode).toBe(bucketName.pattern.test(name) ? 0 : 2);
  },
);

it.each([
  ["MICROCEPH_ACCESS_KEY", ""],
  ["MICROCEPH_SECRET_KEY", "two\nlines"],
  ["MICROCEPH_SECRET_KEY", 'a"quote'],
  ["MICROCEPH_OSD_SIZE", "huge"],
])("refuses %s=%j", async (name, value) => {
  expect(await check({ [name]: value })).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining("[USAGE]"),
  });
});
