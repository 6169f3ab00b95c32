import { spawn } from "node:child_process";
import { once } from "node:events";
import type { Logger } from "pino";
import { isMicrocephError } from "#errors/microceph-error.ts";
import { runProgram } from "#process/run-program.ts";
import { retryWhile } from "#process/wait-until.ts";
import { bootId } from "./processes.ts";

/** A supervisor that is to be started. */
export interface Supervisor {
  readonly unit: string;
  readonly argv: readonly [string, ...string[]];
  /** How long the supervisor may take to stop, including its program's stop timeout, in seconds. */
  readonly stopSeconds: number;
  /** Set if systemd should confine the supervisor and its program. */
  readonly sandbox?: Sandbox;
}

export interface Sandbox {
  /** The real paths of the directories that stay writable, even below /home or /usr. */
  readonly writable: readonly string[];
  readonly needsDevices: boolean;
}

/** Starts a supervisor so that it outlives microcephd. Resolves once the supervisor has been launched. */
export type StartSupervisor = (supervisor: Supervisor) => Promise<void>;

const environment = { PATH: "/usr/sbin:/usr/bin:/sbin:/bin", LANG: "C" };

/** Starts the supervisor as a process in its own session, without our standard streams. */
export const startDetached: StartSupervisor = async ({ argv: [program, ...args] }) => {
  const child = spawn(program, args, { cwd: "/", detached: true, stdio: "ignore", env: environment });
  child.unref();
  await once(child, "spawn");
};

/** The systemd slice that contains all supervisors. */
export const daemonSlice = "microceph.slice";

const systemdMs = 20_000;
/**
 * How long to retry if the systemd service's name is taken. After a supervisor has exited, systemd keeps its service
 * loaded for a moment, and refuses a new service of the same name.
 */
const nameTakenMs = 10_000;
const nameTaken = /already (?:loaded|exists)/;

/**
 * Starts the supervisor as a transient systemd service, with its own control group in `microceph.slice`. The service is
 * transient so that microcephd, and not systemd, decides what starts after a reboot and in which order.
 *
 * systemd signals only the supervisor, and the supervisor stops its program. If a supervisor is killed, its program
 * therefore keeps running and is adopted, as it is without systemd. At shutdown, systemd stops microcephd before the
 * supervisors, so that microcephd does not restart them. See systemd-run(1), systemd.service(5) and systemd.exec(5).
 */
export function startInSystemd(
  run: typeof runProgram = runProgram,
  log?: Pick<Logger, "warn">,
): StartSupervisor {
  return async (supervisor) => {
    if (supervisor.sandbox === undefined) return startService(run, supervisor, []);
    try {
      await startService(run, supervisor, hardening(supervisor.sandbox));
    } catch (error) {
      // In some containers, systemd is not permitted to create the namespaces that the sandbox needs. The service is
      // then started again without the sandbox. The program still switches to its unprivileged user.
      if (!isMicrocephError(error, "PROGRAM_FAILED")) throw error;
      await startService(run, supervisor, []);
      log?.warn({ unit: supervisor.unit, error: error.message }, "the daemon runs without systemd's sandbox");
    }
  };
}

/**
 * The sandbox settings of Ceph's own systemd units, as far as they suit a supervisor that starts as root. PrivateTmp is
 * omitted. With it, systemd would delete the private /tmp when a supervisor is killed, although the program keeps
 * running.
 */
function hardening({ writable, needsDevices }: Sandbox): string[] {
  return [
    "NoNewPrivileges=yes",
    "LockPersonality=yes",
    "RestrictRealtime=yes",
    "ProtectSystem=full",
    "ProtectHome=read-only",
    `ReadWritePaths=${writable.map((path) => JSON.stringify(path)).join(" ")}`,
    "ProtectControlGroups=yes",
    "ProtectKernelLogs=yes",
    "ProtectKernelModules=yes",
    "ProtectKernelTunables=yes",
    // Raise the limit on processes and threads. Root is exempt from this limit, but the program's unprivileged user is
    // not.
    "LimitNPROC=1048576",
    ...(needsDevices ? [] : ["PrivateDevices=yes"]),
  ];
}

async function startService(
  run: typeof runProgram,
  { unit, argv, stopSeconds }: Supervisor,
  extraProperties: readonly string[],
): Promise<void> {
  const properties = [
    "Type=exec",
    "KillMode=process",
    // By default, systemd would stop the whole service, including the supervisor, when the OOM killer kills the
    // supervised program.
    "OOMPolicy=continue",
    `TimeoutStopSec=${stopSeconds}`,
    "LimitNOFILE=1048576",
    "TasksMax=infinity",
    "After=local-fs.target network.target",
    "Before=microcephd.service",
    "Before=microcephd-shutdown.service",
    ...extraProperties,
  ];
  const args = [
    ...["--quiet", "--collect", `--slice=${daemonSlice}`, `--unit=${serviceName(unit)}`],
    `--description=MicroCeph Mesh: ${unit}`,
    ...properties.map((property) => `--property=${property}`),
    ...Object.entries(environment).map(([name, value]) => `--setenv=${name}=${value}`),
    // A container's boot ID is a file that is mounted over the kernel's. The sandbox of systemd 252 drops that mount,
    // so the supervisor would record the host's boot ID, and would appear to belong to an earlier boot.
    `--setenv=MICROCEPH_BOOT_ID=${await bootId()}`,
    ...["--", ...argv],
  ];
  await retryWhile(
    (error) => isMicrocephError(error, "PROGRAM_FAILED") && nameTaken.test(String(error.data.stderr)),
    () => run("systemd-run", args, { deadlineMs: systemdMs }),
    { deadlineMs: nameTakenMs, intervalMs: 100 },
  );
}

/** The systemd service of a unit, named like a template instance: `osd.3` becomes `microceph-osd@3.service`. */
export function serviceName(unit: string): string {
  const [type = "", instance] = unit.split(/\.(.*)/s);
  return instance === undefined ? `microceph-${type}.service` : `microceph-${type}@${instance}.service`;
}
