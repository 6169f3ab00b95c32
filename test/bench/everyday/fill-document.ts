// Runs on a member whose daemon is stopped, and writes the entries on the standard input into its document.
import { json } from "node:stream/consumers";
import { pino } from "pino";
import { accountEntry } from "#features/access/users/accounts.ts";
import { shareEntry } from "#features/storage/share-volumes/stored-shares.ts";
import { policyEntry } from "#features/storage/snapshots/scheduling/stored-policies.ts";
import type { ClusterId, PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { nodeVerifier } from "#node/node-signature.ts";
import { nodeStateDir } from "#scripts/lab/layout.ts";
import { DocumentStore } from "#state/document/document-store.ts";
import { LocalStore } from "#state/store/local-store.ts";

const { self, cluster, services } = (await json(process.stdin)) as {
  self: PeerId;
  cluster: ClusterId;
  services: Record<string, Json>;
};
const store = LocalStore.open(`${nodeStateDir}/state.db`);
const document = new DocumentStore(
  { self, cluster, entries: [accountEntry, shareEntry, policyEntry] },
  {
    store,
    now: Date.now,
    log: pino({ level: "error" }),
    sign: () => new Uint8Array(),
    verify: nodeVerifier(),
  },
);
document.open();
for (const [key, value] of Object.entries(services)) document.setService(key, value);
document.close();
store.close();
