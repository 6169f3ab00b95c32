import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { OpenPgpKey } from "#test/unit/scripts/debian/openpgp-key.ts";

/** An archive with the layout of the Node.js project's, whose `bin/node` contains `content`. */
export function nodeArchive(top: string, content: string): Buffer {
  using work = mkdtempDisposableSync(join(tmpdir(), "node-archive-"));
  mkdirSync(join(work.path, top, "bin"), { recursive: true });
  writeFileSync(join(work.path, top, "bin/node"), content, { mode: 0o755 });
  writeFileSync(join(work.path, top, "LICENSE"), "Node.js is licensed for use as follows:\n");
  return execFileSync("tar", ["-cz", "-C", work.path, top]);
}

/** A local server that stands in for nodejs.org and for the project's release keys. */
export class NodeMirror {
  /** What the server has, by the last part of the URL. */
  readonly files = new Map<string, string | Buffer>();
  /** The lines of SHASUMS256.txt. */
  readonly checksums: string[] = [];
  readonly key = new OpenPgpKey();
  readonly #server = createServer(({ url = "" }, response) => {
    const content = this.files.get(url.replace(`/dist/${process.version}/`, ""));
    response.writeHead(content === undefined ? 404 : 200, { connection: "close" }).end(content);
  });

  static async start(): Promise<NodeMirror> {
    const mirror = new NodeMirror();
    for (const platform of ["linux-x64", "linux-arm64", "linux-ppc64le"]) {
      const top = `node-${process.version}-${platform}`;
      const archive = nodeArchive(top, platform);
      mirror.files.set(`${top}.tar.gz`, archive);
      mirror.checksums.push(`${hash("sha256", archive)}  ${top}.tar.gz`);
    }
    mirror.files.set("SHASUMS256.txt.asc", mirror.key.clearSign(mirror.checksums));
    mirror.files.set("/keys", mirror.key.keyring());
    await once(mirror.#server.listen(0, "127.0.0.1"), "listening");
    return mirror;
  }

  get urls(): { readonly mirror: string; readonly keyring: string } {
    const origin = `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
    return { mirror: `${origin}/dist`, keyring: `${origin}/keys` };
  }

  close(): void {
    this.#server.close();
  }
}
