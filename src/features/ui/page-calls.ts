import { z } from "zod";
import type { DraftOf } from "../../api/contract/endpoint.ts";
import type { Endpoints, RouteName } from "../routes.ts";

/**
 * What a browser may ask of the API, and with which fields. The page looks and adds: whatever removes, wipes or
 * reconfigures takes the control socket.
 */
export const pageCalls = {
  status: [],
  ready: [],
  fingerprint: [],
  capacity: [],
  advice: [],
  jobs: [],
  waitForJob: ["id", "timeout"],
  plan: [],
  history: ["limit"],
  explain: ["subject"],
  examine: [],
  bootstrap: [],
  approve: ["nodes"],
  deny: ["node"],
  diskInventory: [],
  addDisks: ["path"],
  gateways: [],
  ingress: [],
  enableGateway: ["count"],
  s3Users: [],
  s3User: ["user"],
  createS3User: ["name"],
  s3Buckets: [],
  createS3Bucket: ["name", "owner"],
  fileSystems: [],
  createFileSystem: ["name"],
  createFolder: ["name", "folder"],
  nfs: [],
  enableNfs: ["cluster_id", "count", "v4_min_version"],
  exports: [],
  createExport: ["pseudo_path", "fs", "path", "clients"],
} as const satisfies { readonly [Name in RouteName]?: readonly (keyof DraftOf<Endpoints[Name]>)[] };

export type PageCall = keyof typeof pageCalls;

/** The page shares only a folder that `createFolder` made, and only with clients that the user has named. */
const pageExport = z.object({
  path: z.string().regex(/^\/volumes\/\w[\w.-]*$/),
  clients: z.array(z.string().trim().min(1)).min(1),
});

export function isPageCall(name: string, input: object): name is PageCall {
  if (!Object.hasOwn(pageCalls, name)) return false;
  if (name === "createExport" && !pageExport.safeParse(input).success) return false;
  const fields: readonly string[] = pageCalls[name as PageCall];
  return Object.keys(input).every((field) => fields.includes(field));
}
