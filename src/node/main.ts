import { mkdir } from "node:fs/promises";
import { pino } from "pino";
import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { snapOf } from "#health/snap.ts";
import { isOnReadOnlyFileSystem, readOnly } from "#state/store/store-errors.ts";
import { installedVersions } from "#version/installed.ts";
import { Daemon } from "./daemon.ts";
import { interfaceProblem } from "./network/chosen-interfaces.ts";
import { keepLogLine } from "./recent-log.ts";
import { daemonUsage, parseSettings } from "./settings.ts";
import { isStoredMember } from "./startup/stored-membership.ts";
import { exitOnUncaughtErrors } from "./uncaught-errors.ts";

function say(text: string): void {
  process.stdout.write(text);
}

/**
 * EX_CONFIG. The service units name it in `RestartPreventExitStatus`, because a restart cannot help. The error's own exit
 * code cannot be used there, because transient errors, such as a port that is still in use, have the same code.
 */
const wrongFormatExit = 78;

function report(error: unknown): void {
  const coded = isMicrocephError(error);
  const code = coded ? ` [${error.code}]` : "";
  process.stderr.write(`Error: ${messageOf(error)}${code}\n${coded ? `Hint: ${error.remedy}\n` : ""}`);
}

function fail(error: unknown): never {
  report(error);
  const isService = process.env.SYSTEMD_EXEC_PID === String(process.pid);
  const isWrongFormat = isMicrocephError(error, "STATE_TOO_NEW") || isMicrocephError(error, "FORMAT_TOO_OLD");
  if (isService && isWrongFormat) process.exit(wrongFormatExit);
  process.exit(isMicrocephError(error) ? error.exitCode : 1);
}

/** snapd restarts a service whatever its exit code, so in a snap a daemon that cannot read its state waits for a signal. */
function failToStart(error: unknown): void {
  if (!isMicrocephError(error, "STATE_TOO_NEW") || snapOf(process.env) === undefined) fail(error);
  report(error);
  new MessageChannel().port1.on("message", () => undefined);
}

async function makeStateDir(stateDir: string): Promise<void> {
  if (isOnReadOnlyFileSystem(stateDir)) throw readOnly(stateDir);
  try {
    await mkdir(stateDir, { recursive: true, mode: 0o755 });
  } catch (error) {
    const code = (error as NodeJS.ErrnoException).code ?? "";
    if (code === "EEXIST" || code === "ENOTDIR") {
      throw new MicrocephError("USAGE", `--state-dir ${stateDir} is not a directory`, { cause: error });
    }
    if (["EACCES", "EPERM"].includes(code)) {
      throw new MicrocephError("PERMISSION_DENIED", `no permission to create ${stateDir}`, { cause: error });
    }
    if (code === "ENOSPC" || code === "EDQUOT") {
      throw new MicrocephError("DISK_FULL", `no free space to create ${stateDir}`, { cause: error });
    }
    throw error;
  }
}

async function main(): Promise<void> {
  // A fixed umask gives files the same permissions however the daemon was started. Files with secrets are created with
  // explicit permissions.
  process.umask(0o022);
  const parsed = parseSettings(process.argv.slice(2), process.env, isStoredMember);
  if (parsed === "help") return say(daemonUsage);
  if (parsed === "version") return say(await installedVersions());
  const settings = parsed;
  const log = pino({
    level: settings.logLevel,
    base: { node: settings.name },
    hooks: { streamWrite: keepLogLine },
  });
  for (const mistake of settings.mistakes ?? []) log.warn({ mistake }, "ignored an invalid setting");
  const problem = interfaceProblem(settings.interfaces);
  if (problem !== null) log.warn({ problem }, "a configured interface is not usable");
  await makeStateDir(settings.stateDir);
  let daemon = new Daemon(settings, { log, onReset, restartIfIdle });

  /** A reset gives the node a new identity, so a new `Daemon` is created and no old state remains in memory. */
  async function onReset(): Promise<Daemon> {
    await daemon.stop().catch(fail);
    daemon = new Daemon(settings, { log, onReset, restartIfIdle });
    await daemon.start().catch(fail);
    return daemon;
  }

  /** Restarts the process unless a job is running. It uses `execve`, so the restart works without a service manager. */
  function restartIfIdle(reason: string): void {
    // The erasure of a disk can take days, and resumes after the restart.
    if (daemon.jobs.list().some(({ kind, state }) => state === "running" && kind !== "disk.erase")) return;
    log.info(`restarting ${reason}`);
    const args = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
    daemon
      .stop()
      .then(
        () => log.flush(() => (isStopping ? process.exit(0) : process.execve?.(process.execPath, args))),
        fail,
      );
  }

  let isStopping = false;
  const stop = (signal: string): void => {
    log.info({ signal }, "stopping");
    isStopping = true;
    daemon.stop().then(() => process.exit(0), fail);
  };
  process.on("SIGTERM", stop);
  process.on("SIGINT", stop);
  exitOnUncaughtErrors(log);
  await daemon.start();
}

main().catch(failToStart);
