import { clusterId } from "#ids/ids.ts";
import { DocumentStore } from "#state/document/document-store.ts";
import { LocalStore } from "#state/store/local-store.ts";
import { peer, signerOf, silent, verify } from "#test/unit/state/document/fixture.ts";

// Writes until WebAssembly runs out of memory, and swallows errors as the daemon's handlers and reconcilers do.
const [path = "", cluster = ""] = process.argv.slice(2);
const self = peer(1);
const store = LocalStore.open(path);
store.db.exec("PRAGMA synchronous = OFF");
const document = new DocumentStore(
  { self, cluster: clusterId(cluster) },
  { store, now: Date.now, log: silent, sign: signerOf(self), verify, onAbort: () => process.exit(75) },
);
document.open();
document.setSetting("before", "1");
for (let n = 0; n < 1_000; n += 1) {
  try {
    document.setService("big", `${n}`.padEnd(60_000, "x"));
  } catch {}
}
