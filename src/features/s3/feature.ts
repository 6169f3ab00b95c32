import type { Feature } from "../../node/feature.ts";
import { s3Endpoints } from "./contract.ts";
import { createBucket } from "./create-bucket.ts";
import { removeS3UserJob, s3UsersOf } from "./s3-users.ts";

/** Who has buckets. */
export const feature: Feature<typeof s3Endpoints> = {
  endpoints: s3Endpoints,
  jobs: [removeS3UserJob],
  handlers: {
    s3Users: (_, call) => s3UsersOf(call).list(),
    createS3User: ({ name, display_name, swift }, call) =>
      s3UsersOf(call).create(name, display_name ?? name, swift),
    s3User: ({ user }, call) => s3UsersOf(call).get(user),
    createS3Key: ({ user, type }, call) => {
      const users = s3UsersOf(call);
      return type === "swift" ? users.newSwiftKey(user) : users.addKey(user);
    },
    removeS3User: async ({ user, purge_data }, call) => {
      await s3UsersOf(call).checkRemoval(user, purge_data);
      return call.start(removeS3UserJob, { user, purgeData: purge_data });
    },
    s3Buckets: (_, call) => s3UsersOf(call).buckets(),
    createS3Bucket: (asked, call) => createBucket(s3UsersOf(call), asked, call.signal),
  },
};
