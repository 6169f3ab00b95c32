import type { Routes } from "#api/route.ts";
import type { s3Endpoints } from "./contract.ts";

export const routes: Routes<typeof s3Endpoints> = {
  gateways: { method: "GET", path: "/1.0/services/rgw" },
  enableGateway: { method: "PUT", path: "/1.0/services/rgw", deadline: "minutes", storesData: true },
  planGatewayStorage: { method: "POST", path: "/1.0/services/rgw/storage/plan", deadline: "minutes" },
  disableGateway: { method: "DELETE", path: "/1.0/services/rgw" },
  setGatewayCertificate: {
    method: "PUT",
    path: "/1.0/services/rgw/certificate",
    deadline: "ceph",
    aliases: ["/1.0/certificates/rgw"],
  },
  s3Users: { method: "GET", path: "/1.0/s3/users", deadline: "minutes" },
  createS3User: { method: "POST", path: "/1.0/s3/users", deadline: "minutes", storesData: true },
  s3User: { method: "GET", path: "/1.0/s3/users/{user}", deadline: "minutes" },
  createS3Key: { method: "POST", path: "/1.0/s3/users/{user}/keys", deadline: "minutes" },
  removeS3Key: { method: "DELETE", path: "/1.0/s3/users/{user}/keys", deadline: "minutes" },
  removeS3User: { method: "DELETE", path: "/1.0/s3/users/{user}", deadline: "minutes" },
  s3Buckets: { method: "GET", path: "/1.0/s3/buckets", deadline: "minutes" },
  createS3Bucket: { method: "POST", path: "/1.0/s3/buckets", deadline: "minutes", storesData: true },
  s3Bucket: { method: "GET", path: "/1.0/s3/buckets/{bucket}", deadline: "minutes" },
  configureS3Bucket: { method: "PUT", path: "/1.0/s3/buckets/{bucket}", deadline: "minutes" },
  abortS3Uploads: { method: "DELETE", path: "/1.0/s3/buckets/{bucket}/uploads", deadline: "minutes" },
  removeS3Bucket: { method: "DELETE", path: "/1.0/s3/buckets/{bucket}", deadline: "minutes" },
};
