import { MicrocephError } from "../../../errors/microceph-error.ts";
import type { Guards } from "../../../node/feature.ts";
import { type ClientRecord, clientRecords } from "./records.ts";

function refuseUnconfirmed(storage: string, users: readonly ClientRecord[]): void {
  if (users.length === 0) return;
  const clients = users.map(({ name }) => name);
  throw new MicrocephError(
    "DATA_LOSS_UNCONFIRMED",
    `removing ${storage} would delete all its data, and these clients use it: ${clients.join(", ")}`,
    { data: { clients } },
  );
}

/** The request for confirmation names the clients that would lose their storage. */
export const storageGuards: Guards = {
  removePool: ({ pool, confirmed }, { cluster }) => {
    if (!confirmed)
      refuseUnconfirmed(
        `the pool ${pool}`,
        clientRecords(cluster).filter((one) => one.pool === pool),
      );
  },
  removeFileSystem: ({ name, confirmed }, { cluster }) => {
    if (!confirmed)
      refuseUnconfirmed(
        `the file system ${name}`,
        clientRecords(cluster).filter(({ fs }) => fs === name),
      );
  },
};
