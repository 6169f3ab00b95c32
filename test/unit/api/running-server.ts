import { mkdtemp, rm } from "node:fs/promises";
import { request } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pino } from "pino";
import { ApiClient } from "#api/client.ts";
import { ApiServer, type ApiServerOptions } from "#api/server.ts";
import { StubOperations } from "./stub-operations.ts";

/** A real server with stub operations in a directory of its own. */
export interface RunningServer extends AsyncDisposable {
  readonly stateDir: string;
  readonly socketPath: string;
  readonly operations: StubOperations;
  readonly server: ApiServer;
  readonly client: ApiClient;
}

export const silent = pino({ level: "silent" });

export async function runServer(
  options: Pick<ApiServerOptions, "deadlineMs" | "connections" | "restricted"> = {},
): Promise<RunningServer> {
  const stateDir = await mkdtemp(join(tmpdir(), "mc-api-"));
  const socketPath = join(stateDir, "control.socket");
  const operations = new StubOperations();
  const server = new ApiServer(
    { socketPath, version: "0.1.0", ...options },
    { ...operations.served(), log: silent },
  );
  await server.start();
  return {
    stateDir,
    socketPath,
    operations,
    server,
    client: new ApiClient({ socketPath }),
    async [Symbol.asyncDispose]() {
      await server.stop();
      await rm(stateDir, { recursive: true, force: true });
    },
  };
}

export interface RawReply {
  readonly status: number;
  // biome-ignore lint/suspicious/noExplicitAny: the raw wire is what is looked at
  readonly body: any;
}

/** One request as any HTTP client makes it. */
export function raw(
  socketPath: string,
  method: string,
  path: string,
  body?: string,
  headers: Record<string, string> = {},
): Promise<RawReply> {
  return new Promise((resolve, reject) => {
    const call = request({ socketPath, method, path, headers, agent: false }, (reply) => {
      let text = "";
      reply.setEncoding("utf8");
      reply.on("data", (part: string) => {
        text += part;
      });
      reply.on("end", () => resolve({ status: reply.statusCode ?? 0, body: JSON.parse(text) }));
    });
    call.on("error", reject);
    call.end(body);
  });
}
