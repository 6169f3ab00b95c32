// Holds the table of MicroCeph's flags and fields against the real command line and the real routes.
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { routes } from "#features/routes.ts";
import { microceph, TestIo } from "../cli/run-in-process.ts";
import { requests } from "./microceph-requests.ts";
import { type RunningServer, raw, runServer } from "./running-server.ts";
import { freshStatus } from "./stub-operations.ts";

let api: RunningServer;
let received: Record<string, unknown> = {};

beforeAll(async () => {
  api = await runServer();
  api.operations.clientConfig = async () => [
    { key: "rbd_cache", value: "true", host: "*" },
    { key: "rbd_cache", value: "false", host: "n2" },
    { key: "rbd_cache_size", value: "512", host: "n3" },
  ];
  api.operations.exportCluster = async () => ({ remote: "siteb", token: btoa("{}") });
  const handlers = api.operations as unknown as Record<string, (...args: unknown[]) => unknown>;
  for (const name of Object.keys(routes).filter((route) => typeof handlers[route] === "function")) {
    const handle = handlers[name]?.bind(handlers);
    vi.spyOn(handlers, name).mockImplementation((input, context) => {
      if (name === "waitForJob") received.waitSeconds ||= (input as { timeout: number }).timeout;
      if (!/job/i.test(name)) received = { ...(input as object), ...received };
      return handle?.(input, context);
    });
  }
  vi.spyOn(api.operations, "forward").mockImplementation(async (target) => {
    received.forwardedTo = target;
    return undefined;
  });
});
afterAll(() => api[Symbol.asyncDispose]());

async function send(request: string, addition: string) {
  received = { waitSeconds: 0 };
  api.operations.jobResult = request.startsWith("disk add") ? { report: [] } : null;
  const { report } = api.operations;
  const [, method, path = "", body] = /^([A-Z]+) (\S+) (.*)$/.exec(request) ?? [];
  try {
    if (path === "/core/control" || request === "cluster bootstrap") api.operations.report = freshStatus();
    if (method === undefined) {
      const io = new TestIo();
      io.answers = ["key"];
      const { code, stdout, stderr } = await microceph(api.stateDir, `${request} ${addition}`, io);
      return { isAccepted: code === 0, output: stdout + stderr, received };
    }
    const text = JSON.stringify({ ...JSON.parse(body ?? ""), ...JSON.parse(`{${addition}}`) });
    const headers = { "user-agent": "Go-http-client/1.1", "content-length": String(text.length) };
    const reply = await raw(api.socketPath, method, path, text, headers);
    return { isAccepted: reply.status === 200, output: JSON.stringify(reply.body), received };
  } finally {
    api.operations.report = report;
  }
}

test.for(requests)("%s", async ([request, additions]) => {
  const plain = await send(request, "");
  for (const [addition, effect] of Object.entries(additions)) {
    const { isAccepted, output, received } = await send(request, addition);
    const check = (actual: unknown) => expect.soft(actual, `${addition}: ${output.slice(0, 300)}`);
    const isRefused = typeof effect === "string" && effect.startsWith("refused");
    check(isAccepted).toBe(!isRefused);
    if (typeof effect === "object") {
      check(received).toMatchObject(effect);
      check(received).not.toEqual(plain.received);
    } else if (effect === "prints") check(output).not.toBe(plain.output);
    else check(received).toEqual(isRefused ? { waitSeconds: 0 } : plain.received);
  }
});
