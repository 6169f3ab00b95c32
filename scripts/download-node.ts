// Download the Node.js project's own builds of the Node.js version that runs this script, check their signature, and
// unpack each into dist/node/ARCHITECTURE:
//   download-node.ts ARCHITECTURE…
// MICROCEPH_NODE_MIRROR replaces https://nodejs.org/dist, and MICROCEPH_NODE_KEYRING the address of the release keys.
import { join } from "node:path";
import { downloadNode } from "./package/node/download.ts";
import { reportFailure } from "./release/release-error.ts";

// The keys come from another host than the archives, so control of the download server is not enough to forge a build.
const releaseKeys = "https://github.com/nodejs/release-keys/raw/HEAD/gpg-only-active-keys/pubring.kbx";

await downloadNode(process.argv.slice(2), {
  mirror: process.env.MICROCEPH_NODE_MIRROR ?? "https://nodejs.org/dist",
  keyring: process.env.MICROCEPH_NODE_KEYRING ?? releaseKeys,
  directory: join(import.meta.dirname, "../dist/node"),
}).then((directories) => console.log(directories.join("\n")), reportFailure);
