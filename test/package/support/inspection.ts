import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { messageOf } from "#errors/microceph-error.ts";
import { pollUntil } from "#process/wait-until.ts";
import type { StockNetwork } from "./stock-machines.ts";

/** With MICROCEPH_TRIAL_INSPECT=1, a failed step keeps the machines running, and the later steps still run. */
export const isInspecting: boolean = process.env.MICROCEPH_TRIAL_INSPECT === "1";

/** Runs a step. If it fails while `isInspecting`, it waits for up to 15 minutes before it throws. */
export async function withInspection(network: StockNetwork, step: () => Promise<void>): Promise<void> {
  try {
    await step();
  } catch (error) {
    if (!isInspecting) throw error;
    const [marker, shell] = [join(network.directory, "paused"), join(network.directory, "on")];
    const init = `$(ip netns pids ${network.namespace}-$1 | xargs ps -o pid=,comm= -p | awk '$2 == "systemd" { print $1; exit }')`;
    writeFileSync(
      shell,
      `nsenter --all --root --wd --target ${init} env -i HOME=/root sh -lc "cd; \${2:-bash}"\n`,
    );
    writeFileSync(marker, "");
    process.stderr.write(
      `${messageOf(error)}\nTo look inside, run: sh ${shell} n1 [COMMAND]\nTo continue, run: rm ${marker}\n`,
    );
    await pollUntil(async () => (existsSync(marker) ? undefined : true), {
      deadlineMs: 900_000,
      intervalMs: 500,
    });
    throw error;
  }
}
