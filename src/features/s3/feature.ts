import type { Feature } from "../../node/feature.ts";
import { s3Endpoints } from "./contract.ts";
import { createBucket } from "./create-bucket.ts";
import { removeS3UserJob, s3UsersOf } from "./s3-users.ts";

/** Who has buckets. */
export const feature: Feature<typeof s3Endpoints> = {
  endpoints: s3Endpoints,
  jobs: [removeS3UserJob],
  handlers: {
    s3Users: (_, { cluster, signal }) => s3UsersOf(cluster, signal).list(),
    createS3User: ({ name, display_name, swift }, { cluster, signal }) =>
      s3UsersOf(cluster, signal).create(name, display_name ?? name, swift),
    s3User: ({ user }, { cluster, signal }) => s3UsersOf(cluster, signal).get(user),
    createS3Key: ({ user, type }, { cluster, signal }) => {
      const users = s3UsersOf(cluster, signal);
      return type === "swift" ? users.newSwiftKey(user) : users.addKey(user);
    },
    removeS3User: async ({ user, purge_data }, { cluster, signal, start }) => {
      await s3UsersOf(cluster, signal).checkRemoval(user, purge_data);
      return start(removeS3UserJob, { user, purgeData: purge_data });
    },
    s3Buckets: (_, { cluster, signal }) => s3UsersOf(cluster, signal).buckets(),
    createS3Bucket: (asked, { cluster, signal }) => createBucket(s3UsersOf(cluster, signal), asked, signal),
  },
};
