import { describe, expect, it } from "vitest";
import type { Pool } from "#ceph/command/commands.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { refuseLockedPool } from "#features/access/s3/pool-guard.ts";
import type { RadosgwAdmin } from "#features/access/s3/radosgw-admin.ts";

const zone = {
  domain_root: "z.rgw.meta:root",
  control_pool: "z.rgw.control",
  log_pool: "z.rgw.log",
  placement_pools: [{ val: { index_pool: "fast", storage_classes: { STANDARD: { data_pool: "objects" } } } }],
};
const names = [".rgw.root", "z.rgw.meta", "z.rgw.control", "z.rgw.log", "fast", "objects", "scratch"];

interface Case {
  readonly name?: string;
  readonly force?: boolean;
  /** Each bucket holds an object. Only `records` uses object lock, which Ceph 16 reports in the bucket's metadata. */
  readonly buckets?: readonly string[];
  /** The commands that fail. */
  readonly failing?: RegExp;
  readonly missing?: string;
  readonly isFull?: boolean;
  readonly lost?: Readonly<Record<string, "all" | "part">>;
  readonly awaitedOsds?: readonly number[];
}

function remove({
  name = "objects",
  force = false,
  buckets = ["notes"],
  failing,
  missing,
  isFull,
  lost = {},
  awaitedOsds = [],
}: Case): Promise<void> {
  const run: RadosgwAdmin = async (args) => {
    const line = args.join(" ");
    if (failing?.test(line)) throw new MicrocephError("DEADLINE_EXCEEDED", "timed out");
    if (args[0] === "zone") return args[1] === "list" ? { zones: ["z"] } : zone;
    if (args[0] === "metadata")
      return { data: { bucket_info: { flags: line.includes("records") ? 34 : 0 } } };
    return buckets.map((bucket) => ({ bucket, usage: { main: { num_objects: 1 } } }));
  };
  const pools = names
    .filter((one) => one !== missing)
    .map((one) => ({ id: names.indexOf(one), name: one, ...(isFull && { isFull }) }) as Pool);
  const extents = new Map(Object.entries(lost).map(([pool, extent]) => [names.indexOf(pool), extent]));
  return refuseLockedPool(run, {
    name,
    pools,
    force,
    readLosses: async () => ({ awaitedOsds, pools: extents }),
  });
}

describe("the removal of a gateway's pool", () => {
  it("checks the locks even if the index pool has a custom name", async () => {
    await expect(remove({ buckets: ["records"] })).rejects.toThrow(/object lock.*: records$/);
    await expect(remove({})).resolves.toBeUndefined();
  });

  it.each<[Case, string]>([
    [{ isFull: true }, "all buckets (the cluster"],
    [{ failing: /./ }, "all buckets (timed out)"],
    [{ failing: /notes/ }, "notes (timed out)"],
  ])("names what could not be checked, even if it is forced (%#)", async (trouble, text) => {
    await expect(remove({ ...trouble, force: true })).rejects.toThrow(`could not be checked: ${text}`);
  });

  it.each<[Case, string]>([
    [{ failing: /./, awaitedOsds: [2] }, "osd.2"],
    [{ failing: /^bucket/, lost: { fast: "part" } }, "have lost data: fast."],
    [{ isFull: true, lost: { objects: "part" } }, "raise-full-ratio"],
    [{ buckets: ["records"], lost: { objects: "part" } }, "enable rgw"],
  ])("cannot be forced while the pool may still hold a locked object (%#)", async (trouble, hint) => {
    await expect(remove({ ...trouble, force: true })).rejects.toMatchObject({
      hint: expect.stringContaining(hint),
    });
  });

  it.each<Case>([
    { buckets: ["records"], lost: { objects: "all" } },
    { name: "fast", failing: /^bucket/, lost: { fast: "part" } },
    { name: ".rgw.root", failing: /./, lost: { ".rgw.root": "part" } },
  ])("can be forced if the pool has lost its data (%#)", async (loss) => {
    await expect(remove(loss)).rejects.toMatchObject({ hint: expect.stringContaining("add --force") });
    await expect(remove({ ...loss, force: true })).resolves.toBeUndefined();
  });

  it.each([/notes/, /^zone/])("is refused for a lock even if it is forced and %s fails", async (failing) => {
    await expect(remove({ buckets: ["notes", "records"], failing, force: true })).rejects.toThrow(
      /: records$/,
    );
  });

  it.each<Case>([
    { missing: "fast" },
    { missing: "z.rgw.log" },
    { missing: ".rgw.root" },
    { name: "scratch" },
  ])("does not read the buckets if the zone is incomplete or does not use the pool (%j)", async (state) => {
    await expect(remove({ ...state, failing: /^bucket/ })).resolves.toBeUndefined();
  });
});
