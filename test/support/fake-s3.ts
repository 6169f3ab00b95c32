// An S3 gateway in memory, with as much of the protocol as the backup helper uses.
import { createHash } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";

const etagOf = (data: Buffer): string => `"${createHash("md5").update(data).digest("hex")}"`;

export class FakeS3 {
  objects = new Map<string, Buffer>();
  /** The bucket's rules and settings. */
  rules = new Map<string, string>();
  /** Returns true if it has answered the request. */
  intercept: (key: string, request: IncomingMessage, response: ServerResponse) => boolean = () => false;
  readonly #server = createServer((request, response) => void this.#answer(request, response));

  /** Returns what the helper needs to reach the bucket. */
  async start(): Promise<{ bucket: string; endpoints: string[]; access_key: string; secret_key: string }> {
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
    const { port } = this.#server.address() as AddressInfo;
    return { bucket: "docs", endpoints: [`http://127.0.0.1:${port}`], access_key: "owner", secret_key: "s" };
  }

  stop(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const url = new URL(request.url ?? "", "http://gateway");
    // A URL would resolve the dots in a key.
    const key = decodeURIComponent(request.url?.split("?")[0]?.slice("/docs/".length) ?? "");
    const body = await buffer(request);
    if (this.intercept(key, request, response)) return;
    const send = (status: number, data: string | Buffer = "", headers = {}): void =>
      void response.writeHead(status, { ...headers, "content-length": Buffer.byteLength(data) }).end(data);
    const rule = ["policy", "cors", "lifecycle", "publicAccessBlock", "tagging", "versioning"].find((name) =>
      url.searchParams.has(name),
    );
    if (request.method === "PUT") {
      if (rule !== undefined) this.rules.set(rule, body.toString());
      else if (this.objects.has(key)) return send(412);
      else this.objects.set(key, body);
      return send(200);
    }
    if (rule !== undefined) return send(this.rules.has(rule) ? 200 : 404, this.rules.get(rule));
    if (key === "") {
      const items = [...this.objects].map(
        ([name, data]) =>
          `<Contents><Key>${encodeURIComponent(name)}</Key><Size>${data.length}</Size><ETag>${etagOf(data)}</ETag><LastModified>1970-01-01T00:00:00.000Z</LastModified></Contents>`,
      );
      return send(200, `<ListBucketResult>${items.sort().join("")}</ListBucketResult>`);
    }
    const data = this.objects.get(key);
    if (data === undefined) return send(404, "<Code>NoSuchKey</Code>");
    const etag = etagOf(data);
    if ((request.headers["if-match"] ?? etag) !== etag) return send(412);
    const headers = { etag, "last-modified": new Date(0).toUTCString() };
    const range = /(\d+)-(\d+)/.exec(request.headers.range ?? "");
    if (range === null) return send(200, data, headers);
    send(206, data.subarray(Number(range[1]), Number(range[2]) + 1), headers);
  }
}
