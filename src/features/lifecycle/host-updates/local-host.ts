import { existsSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import type { DaemonSettings } from "#node/settings.ts";
import { bootId } from "#node/startup/first-start.ts";
import { runProgram } from "#process/run-program.ts";
import type { HostState } from "./contract.ts";

/** What a task needs from the operating system. */
export interface LocalHost extends Pick<HostState, "installation" | "canReboot" | "bootId"> {
  /** Runs the Debian package's script `host-task`, and returns its output. */
  runScript(...args: readonly string[]): Promise<string>;
  /** Whether apt or dpkg is changing packages now. */
  isDpkgBusy(): boolean;
  /** Resolves once systemd has accepted the request. */
  reboot(): Promise<void>;
}

/** Only the Debian package has this script beside the directory of its programs. */
const script = join(import.meta.dirname, "..", "host-task");
const deadlineMs = 120_000;

export function localHost({ snap, runner }: Pick<DaemonSettings, "snap" | "runner">): LocalHost {
  const packaged = existsSync(script) ? "deb" : "npm";
  return {
    installation: snap === undefined ? packaged : "snap",
    canReboot: snap === undefined && runner === "systemd",
    bootId: bootId(),
    runScript: async (...args) =>
      (await runProgram("setpriv", ["--pdeathsig", "KILL", script, ...args], { deadlineMs })).stdout,
    isDpkgBusy,
    reboot,
  };
}

function isDpkgBusy(): boolean {
  const lock = statSync("/var/lib/dpkg/lock-frontend", { throwIfNoEntry: false });
  return lock !== undefined && readFileSync("/proc/locks", "utf8").includes(`:${lock.ino} `);
}

async function reboot(): Promise<void> {
  try {
    await runProgram("systemctl", ["reboot", "--no-block", "--check-inhibitors=no"], { deadlineMs });
  } catch (error) {
    // The shutdown can end systemctl before it has received systemd's reply.
    const state = await runProgram("systemctl", ["is-system-running"], { deadlineMs, okCodes: [0, 1] });
    if (state.stdout === "stopping") return;
    // systemd 257 honours an inhibitor even for root, and then reports only that access is denied.
    throw new MicrocephError(
      "PROGRAM_FAILED",
      `${messageOf(error)}. To see whether a program blocks the reboot, run on that host: systemd-inhibit --list`,
    );
  }
}
