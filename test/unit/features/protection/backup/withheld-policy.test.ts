import { expect, it, vi } from "vitest";
import { restoreRules } from "#features/protection/backup/sources/bucket-sources.ts";

it("withholds a policy that depends on the objects' tags, and prints it with the name of the copy", async () => {
  const policy = JSON.stringify({
    Effect: "Deny",
    Resource: "arn:aws:s3:::docs/*",
    Condition: { StringEquals: { "s3:ExistingObjectTag/secret": "yes" } },
  });
  const [run, remember, announce] = [vi.fn(), vi.fn(), vi.fn()];
  const restoring = {
    repository: { run },
    entry: { bucketRules: { policy, cors: "kept" } },
    remember,
    announce,
  };
  await restoreRules({ name: "docs", tenant: "" }, {}, { name: "copy", isNew: true }, restoring);
  expect(run.mock.lastCall?.[0].request.rules).toEqual({ cors: "kept" });
  expect(remember).toHaveBeenCalledWith({ notes: [expect.stringContaining("arn:aws:s3:::copy/*")] });
  expect(announce).not.toHaveBeenCalled();
});
