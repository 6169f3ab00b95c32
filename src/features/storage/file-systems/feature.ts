import { createFirstStorage } from "#features/storage/pools/first-disks.ts";
import type { Feature } from "#node/feature.ts";
import { fileSystemEndpoints } from "./contract.ts";
import { createFolder } from "./create-folder.ts";
import { allowLargeFilesInShares } from "./file-size-limit.ts";
import {
  checkFileSystemRemoval,
  createFileSystem,
  listFileSystems,
  removeFileSystemJob,
} from "./file-systems.ts";

/** File systems. */
export const feature: Feature<typeof fileSystemEndpoints> = {
  endpoints: fileSystemEndpoints,
  jobs: [removeFileSystemJob],
  reconcilers: allowLargeFilesInShares,
  handlers: {
    fileSystems: (_, { cluster, signal }) => listFileSystems(cluster, signal),
    createFileSystem: (request, { cluster, ceph, signal }) =>
      createFirstStorage(ceph, request, () => createFileSystem(cluster, request, signal), signal),
    createFolder: (request, { ceph, signal }) => createFolder(ceph, request, signal),
    removeFileSystem: async ({ name, confirmed, force }, { cluster, signal, start }) => {
      return start(
        removeFileSystemJob,
        await checkFileSystemRemoval(cluster, name, confirmed, signal, () => force),
      );
    },
  },
};
