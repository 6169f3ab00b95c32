import { hash } from "node:crypto";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { gzip } from "node:zlib";
import type { FastifyInstance, FastifyReply } from "fastify";
import { pageVersion } from "./page-version.ts";

const smallReplyBytes = 4096;

const files = {
  "/": ["page.html", "text/html"],
  "/page.js": ["page.js", "text/javascript"],
  "/page.css": ["page.css", "text/css"],
} as const;

/**
 * Serves the page's built files, compressed. A browser stores them and revalidates them on each visit, because after an
 * upgrade or a failover the same URL has other content.
 */
export async function addPageFiles(app: FastifyInstance, folder: string): Promise<void> {
  const built = await Promise.all(
    Object.entries(files).map(async ([path, [name, type]]) => {
      return { path, type, text: await readFile(join(folder, name), "utf8") };
    }),
  );
  const version = digestOf(built.map(({ text }) => text).join());
  app.addHook("onRequest", async (_request, answer) => void answer.header(pageVersion, version));
  for (const { path, type, text } of built) {
    const content = path === "/" ? text.replace("PAGE_VERSION", version) : text;
    const compressed = await promisify(gzip)(content, { level: 9 });
    const etag = `W/"${digestOf(content)}"`;
    app.get(path, async ({ headers }, answer) => {
      answer.headers({ etag, "cache-control": "no-cache", vary: "accept-encoding" });
      if (headers["if-none-match"] === etag) return answer.code(304).send();
      answer.type(`${type}; charset=utf-8`);
      if (!acceptsGzip(headers["accept-encoding"])) return answer.send(content);
      return answer.header("content-encoding", "gzip").send(compressed);
    });
  }
}

function digestOf(text: string): string {
  return hash("sha256", text, "base64url").slice(0, 22);
}

/** Sends JSON, compressed if it is large enough for that to pay. */
export async function sendCompressed(answer: FastifyReply, body: unknown): Promise<FastifyReply> {
  const text = JSON.stringify(body);
  answer.type("application/json; charset=utf-8");
  const compresses = text.length > smallReplyBytes && acceptsGzip(answer.request.headers["accept-encoding"]);
  if (!compresses) return answer.send(text);
  return answer.header("content-encoding", "gzip").send(await promisify(gzip)(text));
}

function acceptsGzip(acceptEncoding: string | undefined): boolean {
  return /(?:^|,)\s*gzip\s*(?:,|$|;\s*q=(?:1|0\.0*[1-9]))/.test(acceptEncoding ?? "");
}
