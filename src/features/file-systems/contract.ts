import { z } from "zod";
import type { Endpoint } from "../../api/contract/endpoint.ts";
import { flag, type Shape, text } from "../../api/contract/shape.ts";
import { newPoolName } from "../pools/contract.ts";
import { folderName } from "./folder-name.ts";

const fileSystemName = z.string().min(1).max(200);

const fileSystemRow = z.object({
  name: fileSystemName,
  metadata_pool: z.string(),
  data_pools: z.array(z.string()).describe("the first is where new files go unless told otherwise"),
  active: z.array(text).describe("metadata servers that serve it now"),
  standby: z.int().describe("metadata servers that stand by for any file system"),
  bytes: z.number().nullable().describe("stored by users, before copies; null while no manager tells"),
});
export type FileSystemRow = Shape<typeof fileSystemRow>;

export const fileSystemRequest = z.strictObject({
  name: newPoolName.max(48),
  size: z.int().min(1).max(10).optional().describe("copies; default: what new pools get"),
  confirmed: flag("confirm a single copy"),
});

const fileSystemParams = z.strictObject({ name: fileSystemName });

export const fileSystemEndpoints = {
  fileSystems: {
    summary: "File systems (CephFS) with their pools and metadata servers",
    reply: z.array(fileSystemRow),
  },
  createFileSystem: {
    summary: "Make a file system, with the two pools it is kept in",
    body: fileSystemRequest,
    reply: fileSystemRow,
  },
  createFolder: {
    summary:
      "Make a folder (a subvolume group, mode 777) in a file system without mounting it; one that exists stays as it is",
    params: fileSystemParams,
    body: z.strictObject({ folder: z.string().regex(folderName.pattern, folderName.rule) }),
    reply: z.object({ path: z.string() }),
  },
  removeFileSystem: {
    summary: "Remove a file system, its pools and all files; the job's result: {name}",
    params: fileSystemParams,
    body: z.strictObject({
      confirmed: flag("confirm that all files are deleted"),
    }),
  },
} as const satisfies Record<string, Endpoint>;
