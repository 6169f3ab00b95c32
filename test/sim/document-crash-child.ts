import { writeSync } from "node:fs";
import { flushCompileCache } from "node:module";
import { clusterId } from "#ids/ids.ts";
import { DocumentStore } from "#state/document/document-store.ts";
import { LocalStore } from "#state/store/local-store.ts";
import { peer, signerOf, silent, verify } from "#test/unit/state/document/fixture.ts";

// Node would save the cache only at a normal exit.
flushCompileCache();

// Writes as fast as it can and says each number once it is accepted, until it is killed.
const [path = "", cluster = "", from = "0"] = process.argv.slice(2);
const store = LocalStore.open(path);
const self = peer(1);
const document = new DocumentStore(
  { self, cluster: clusterId(cluster) },
  { store, now: Date.now, log: silent, sign: signerOf(self), verify },
);
document.open();
for (let n = Number(from); ; n += 1) {
  document.setSettings({ n: `${n}`, [`k${n % 50}`]: `${n}`.repeat(40) });
  // The kill also hits the conversion, and compactions.
  if (n >= 200 && n % 7 === 0) {
    if (document.replica.hasVersions) document.replica.compact();
    else await document.replica.convert(new AbortController().signal);
  }
  store.put("n", n);
  writeSync(1, `${n}\n`);
}
