import { globSync, readFileSync, statSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";

export interface Refusal {
  readonly status: number;
  readonly code: string;
  readonly message: string;
}

export interface S3Mock extends Disposable {
  /** The bucket in restic's syntax. */
  readonly url: string;
}

/** Serves the files of a directory as a bucket on the loopback interface. It stores nothing. */
export async function serveBucket(
  directory: string,
  refuse: (method: string, key: string) => Refusal | null,
): Promise<S3Mock> {
  const server = createServer((request, response) => {
    const { pathname, searchParams } = new URL(request.url ?? "", "http://127.0.0.1");
    const key = pathname.replace(/^\/bucket\/?/, "");
    const refusal = refuse(request.method ?? "", key);
    request.resume();
    if (refusal !== null) {
      response.writeHead(refusal.status, { "content-type": "application/xml" });
      response.end(`<Error><Code>${refusal.code}</Code><Message>${refusal.message}</Message></Error>`);
    } else if (key === "") {
      const listed = globSync(`${searchParams.get("prefix")}**`, { cwd: directory }).flatMap((name) => {
        const stats = statSync(join(directory, name));
        return stats.isFile() ? `<Contents><Key>${name}</Key><Size>${stats.size}</Size></Contents>` : [];
      });
      response.end(`<ListBucketResult><IsTruncated>false</IsTruncated>${listed.join("")}</ListBucketResult>`);
    } else {
      const all = readFileSync(join(directory, key));
      const [, from, to] = /^bytes=(\d+)-(\d+)$/.exec(request.headers.range ?? "") ?? [];
      const body = from === undefined ? all : all.subarray(Number(from), Number(to) + 1);
      const headers = {
        "content-length": body.length,
        "last-modified": new Date(0).toUTCString(),
        etag: '"0"',
      };
      response.writeHead(from === undefined ? 200 : 206, headers).end(body);
    }
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return {
    url: `s3:http://127.0.0.1:${(server.address() as AddressInfo).port}/bucket`,
    [Symbol.dispose]: () => void server.close(),
  };
}
