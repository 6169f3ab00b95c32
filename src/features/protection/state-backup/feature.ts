import type { Feature } from "#node/feature.ts";
import { makeBackup } from "./backup.ts";
import { backupEndpoints } from "./contract.ts";
import { restoreCephRecords } from "./give-back.ts";
import { restoreBackup } from "./restore.ts";

/** What a cluster is, in one sealed file. */
export const feature: Feature<typeof backupEndpoints> = {
  endpoints: backupEndpoints,
  reconcilers: restoreCephRecords,
  handlers: {
    backup: makeBackup,
    restore: restoreBackup,
  },
};
