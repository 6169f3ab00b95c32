import { hash } from "node:crypto";
import { readFile } from "node:fs/promises";
import { connect } from "node:net";
import { writeFileIfChanged } from "#files/atomic-file.ts";
import { waitUntil } from "#process/wait-until.ts";
import { configText } from "../config/config-text.ts";
import { childrenOf, isAlive } from "../runner/processes.ts";
import { type DaemonDeps, daemonEnvironment } from "./deps.ts";
import { orDiskFull } from "./disk-full.ts";

export interface HaproxyFiles {
  readonly config: string;
  readonly pid: string;
  readonly socket: string;
}

/** The time that haproxy gets to load a new configuration. The signal is repeated at the interval below. */
const reloadTimeoutMs = 30_000;
const signalIntervalMs = 2_000;
const replyTimeoutMs = 2_000;
/** In characters. */
const maxReplyLength = 65_536;

/** Joins the lines of a configuration, and adds their digest. A running haproxy reports the digest that it has loaded. */
export function haproxyText(lines: readonly string[]): string {
  const description = `  description ${hash("sha256", lines.join("\n"))}`;
  return configText(lines.toSpliced(lines.indexOf("global") + 1, 0, description));
}

/** The `description` of a configuration that `haproxyText` has rendered. */
export function descriptionOf(config: string): string | null {
  return /^ {2}description (\S+)$/m.exec(config)?.[1] ?? null;
}

/** Starts haproxy, or makes the running one load `text` without dropping connections. Idempotent. */
export async function ensureHaproxy(
  { runner }: Pick<DaemonDeps, "runner">,
  unit: string,
  { config, pid, socket }: HaproxyFiles,
  text: string,
): Promise<void> {
  await writeFileIfChanged(config, text);
  const { status, action } = await orDiskFull(unit, () =>
    runner.ensure(unit, {
      // -W starts a master process that can reload, and -db keeps it in the foreground.
      argv: ["haproxy", "-W", "-db", "-f", config, "-p", pid],
      env: daemonEnvironment(),
      cwd: "/",
      stopSeconds: 30,
    }),
  );
  if (action === "unchanged" && status.pid !== null) await reloadHaproxy(socket, status.pid, text);
}

export async function restartHaproxy({ runner }: Pick<DaemonDeps, "runner">, unit: string): Promise<void> {
  const master = (await runner.status(unit))?.pid ?? null;
  const workers = master === null ? [] : await childrenOf(master);
  await runner.restart(unit);
  // A worker that hangs outlives its master. It would keep its listening sockets, and get a share of new connections.
  for (const worker of workers) if (await isAlive(worker)) process.kill(worker.pid, "SIGKILL");
}

/**
 * Makes the running haproxy load its configuration file. The master ignores a signal that arrives during another
 * reload, so the signal is repeated until haproxy reports the new description. Throws DEADLINE_EXCEEDED, for example if
 * haproxy rejects the file.
 */
async function reloadHaproxy(socket: string, master: number, text: string): Promise<void> {
  const expected = descriptionOf(text);
  let signalledAt = Number.NEGATIVE_INFINITY;
  await waitUntil(
    "haproxy to reload its configuration",
    async () => {
      if ((await haproxyDescription(socket)) === expected) return true;
      if (performance.now() - signalledAt < signalIntervalMs) return undefined;
      signalledAt = performance.now();
      process.kill(master, "SIGUSR2");
      return undefined;
    },
    { deadlineMs: reloadTimeoutMs, intervalMs: 100 },
  );
}

/**
 * Whether a process can switch to the user 65534. That user may not be mapped in a user namespace, and snapd lets the
 * processes of a snap run only as root (interfaces/seccomp/template.go in snapcore/snapd).
 */
export async function mayBecomeNobody(): Promise<boolean> {
  if (process.env.MICROCEPH_PROGRAMS === "inherit") return false;
  // Any error: without the map, the user is not known to exist, and haproxy must still start.
  const text = await readFile("/proc/self/uid_map", "utf8").catch(() => "");
  return text.split("\n").some((line) => {
    const [from = Number.NaN, , count = 0] = line.trim().split(/\s+/).map(Number);
    return from <= 65_534 && 65_534 < from + count;
  });
}

/**
 * The `description` of the configuration that the haproxy at this socket has loaded (management guide, "show info"). It
 * is null if the configuration has none, or if haproxy does not answer.
 */
export async function haproxyDescription(socket: string): Promise<string | null> {
  const text = await query(socket, "show info");
  return /^description: (.*)$/m.exec(text)?.[1] ?? null;
}

/** Sends a command, and returns as much of the reply as arrives in time. */
function query(path: string, command: string): Promise<string> {
  const { promise, resolve } = Promise.withResolvers<string>();
  let text = "";
  const socket = connect({ path, timeout: replyTimeoutMs });
  const end = (): void => {
    socket.destroy();
    clearTimeout(timer);
    resolve(text);
  };
  const timer = setTimeout(end, replyTimeoutMs);
  socket.setEncoding("utf8");
  socket.once("connect", () => socket.write(`${command}\n`));
  socket.on("data", (part) => {
    text += part;
    if (text.length > maxReplyLength) end();
  });
  for (const event of ["end", "close", "error", "timeout"]) socket.once(event, end);
  return promise;
}
