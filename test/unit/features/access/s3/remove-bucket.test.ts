import { describe, expect, it } from "vitest";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { RadosgwAdmin } from "#features/access/s3/radosgw-admin.ts";
import { checkBucketRemoval, removeBucket } from "#features/access/s3/remove-bucket.ts";

/** One bucket named photos. Like the real `bucket rm`, the fake succeeds even if it removes nothing. */
function gateways(objects: number, lock: object = { object_lock_enabled: false }) {
  const state: { bucket?: { marker: string; objects: number }; before: (command: string) => void } = {
    bucket: { marker: "first", objects },
    before: () => {},
  };
  const run: RadosgwAdmin = async (args) => {
    const command = args.slice(0, 2).join(" ");
    state.before(command);
    const { bucket } = state;
    if (command === "metadata list") return bucket === undefined ? [] : ["photos"];
    if (command === "metadata get") return { data: { bucket_info: { flags: 34 } } };
    if (command === "bucket list") return [{ flags: 7 }];
    if (command === "bucket stats") {
      if (bucket === undefined) throw new MicrocephError("PROGRAM_FAILED", "failure: (2002)");
      return {
        bucket: "photos",
        marker: bucket.marker,
        ...lock,
        usage: { main: { num_objects: bucket.objects } },
      };
    }
    if (bucket !== undefined && args.includes("--purge-objects")) {
      bucket.objects = Math.max(0, bucket.objects - 2);
      if (bucket.objects > 0) throw new MicrocephError("DEADLINE_EXCEEDED", "radosgw-admin did not finish");
    }
    if (bucket?.objects === 0) delete state.bucket;
    return null;
  };
  return { state, run };
}

describe("the removal of a bucket", () => {
  it("reports its progress", async () => {
    const { run } = gateways(5);
    const reports: unknown[] = [];
    await removeBucket(run, await checkBucketRemoval(run, "photos", true), (...report) =>
      reports.push(report),
    );
    expect(reports).toEqual([
      [0, "removing bucket photos"],
      [40, "bucket photos still holds 3 objects"],
      [80, "bucket photos still holds 1 object"],
    ]);
  });

  it("completes when it runs again after a crash at any command", async () => {
    for (let crashAt = 1, crashed = true; crashed; crashAt += 1) {
      const { state, run } = gateways(5);
      const removal = await checkBucketRemoval(run, "photos", true);
      let commands = 0;
      state.before = () => {
        commands += 1;
        if (commands >= crashAt) throw new Error("killed");
      };
      await removeBucket(run, removal, () => {}).catch((error) => expect(error.message).toBe("killed"));
      crashed = commands >= crashAt;
      state.before = () => {};
      await removeBucket(run, removal, () => {});
      expect(state.bucket).toBeUndefined();
    }
  });

  it("spares a bucket that was created with the same name before the job resumed", async () => {
    const { state, run } = gateways(1);
    const removal = await checkBucketRemoval(run, "photos", true);
    state.bucket = { marker: "second", objects: 1 };
    await removeBucket(run, removal, () => {});
    expect(state.bucket).toEqual({ marker: "second", objects: 1 });
  });

  it("keeps an object that arrived after the check, and fails", async () => {
    const { state, run } = gateways(0);
    const removal = await checkBucketRemoval(run, "photos", false);
    state.bucket = { marker: "first", objects: 1 };
    await expect(removeBucket(run, removal, () => {})).rejects.toMatchObject({ code: "BUCKET_NOT_EMPTY" });
    expect(state.bucket.objects).toBe(1);
  });

  it.each([{ object_lock_enabled: true }, {}])("deletes no object that may be locked (%j)", async (lock) => {
    const { run } = gateways(1, lock);
    await expect(checkBucketRemoval(run, "photos", true)).rejects.toMatchObject({ code: "BUCKET_NOT_EMPTY" });
  });

  it("is refused before its job starts if a bucket with object lock holds only delete markers", async () => {
    const { run } = gateways(0, { object_lock_enabled: true });
    await expect(checkBucketRemoval(run, "photos", true)).rejects.toThrow("still holds delete markers");
  });

  it("does not mistake a bucket that cannot be read for a removed one", async () => {
    const { state, run } = gateways(1);
    const removal = await checkBucketRemoval(run, "photos", true);
    state.before = (command) => {
      if (command === "bucket stats") throw new MicrocephError("PROGRAM_FAILED", "input/output error");
    };
    await expect(removeBucket(run, removal, () => {})).rejects.toMatchObject({ code: "PROGRAM_FAILED" });
  });
});
