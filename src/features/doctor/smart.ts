import { z } from "zod";
import type { runProgram } from "../../process/run-program.ts";

const smartMs = 5_000;
/** smartctl(8): the exit code is a mask of all that it found. */
const okCodes = Array.from({ length: 256 }, (_, code) => code);
const failed = z.object({ smart_status: z.object({ passed: z.literal(false) }) });

/** The disks that say by SMART that they fail. Those that sleep, or know no SMART, say nothing; so do all without smartctl. */
export async function failingDisks(devices: readonly string[], run: typeof runProgram): Promise<string[]> {
  const fails = async (device: string): Promise<boolean> => {
    const { stdout } = await run("smartctl", ["--json", "--health", "--nocheck=standby", device], {
      deadlineMs: smartMs,
      okCodes,
    });
    return failed.safeParse(JSON.parse(stdout)).success;
  };
  const said = await Promise.all(devices.map((device) => fails(device).catch(() => false)));
  return devices.filter((_, at) => said[at]);
}
