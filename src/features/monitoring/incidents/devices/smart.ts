import { z } from "zod";
import { counted } from "../../../../ids/counted.ts";
import type { runProgram } from "../../../../process/run-program.ts";

/** The parts of `smartctl --json` (format version 1) that matter here. A disk reports only its own protocol's fields. */
const reportSchema = z.object({
  model_name: z.string().optional(),
  serial_number: z.string().optional(),
  smart_status: z.object({ passed: z.boolean() }),
  ata_smart_attributes: z
    .object({ table: z.array(z.object({ name: z.string(), raw: z.object({ value: z.number() }) })) })
    .optional(),
  nvme_smart_health_information_log: z
    .object({ critical_warning: z.int(), percentage_used: z.number(), media_errors: z.number() })
    .optional(),
  scsi_grown_defect_list: z.number().optional(),
});

export interface SmartReport {
  readonly model: string | undefined;
  readonly serial: string | undefined;
  /** The disk's own verdict is that it is failing. */
  readonly isFailing: boolean;
  /** Sentences that speak against the disk. */
  readonly signs: readonly string[];
  /** Defects over the disk's lifetime. An old disk can have many and be stable, so only their growth counts. */
  readonly defects: number;
}

/** The bit of an NVMe critical warning that only reports the temperature. */
const temperatureWarning = 0b10;

/** Rounds a count of ten or more down to a power of ten, so that a dying disk's growing counters rarely change the text. */
export function roughCount(count: number, noun: string): string {
  return count < 10 ? counted(count, noun) : `at least ${counted(10 ** (String(count).length - 1), noun)}`;
}

/** Null if the output has no verdict, as for a disk that sleeps or has no SMART. */
export function parseSmart(output: string): SmartReport | null {
  let report: z.infer<typeof reportSchema>;
  try {
    report = reportSchema.parse(JSON.parse(output));
  } catch {
    return null;
  }
  const nvme = report.nvme_smart_health_information_log;
  // Vendors reuse the attribute numbers, and smartctl's names tell the meanings apart. Some use the upper bytes too.
  const attribute = (name: string): number =>
    (report.ata_smart_attributes?.table.find((one) => one.name === name)?.raw.value ?? 0) % 0x10000;
  const unreadable = Math.max(attribute("Current_Pending_Sector"), attribute("Offline_Uncorrectable"));
  const isFailing = !report.smart_status.passed && nvme?.critical_warning !== temperatureWarning;
  return {
    model: report.model_name,
    serial: report.serial_number,
    isFailing,
    signs: [
      ...(isFailing ? ["SMART reports that the disk is failing."] : []),
      ...(unreadable > 0 ? [`SMART reports ${roughCount(unreadable, "unreadable sector")}.`] : []),
      ...((nvme?.percentage_used ?? 0) >= 100
        ? ["SMART reports that the disk has used up its rated write endurance."]
        : []),
    ],
    defects:
      attribute("Reallocated_Sector_Ct") + (nvme?.media_errors ?? 0) + (report.scsi_grown_defect_list ?? 0),
  };
}

/** smartctl(8): the exit status is a bit mask of everything that it found. */
const okCodes = Array.from({ length: 256 }, (_, code) => code);

/** Reads SMART data without waking a sleeping disk, and without waiting for a hung one. */
export class SmartReader {
  readonly #run: typeof runProgram;
  readonly #timeoutMs: number;
  /** A process that waits for a hung disk cannot be killed, so no second one is started for that disk. */
  readonly #running = new Map<string, Promise<SmartReport | null>>();

  constructor(run: typeof runProgram, timeoutMs = 5_000) {
    this.#run = run;
    this.#timeoutMs = timeoutMs;
  }

  /** Null if the disk sleeps, hangs or has no SMART, and if smartctl is not installed. */
  read(device: string): Promise<SmartReport | null> {
    const running = this.#running.get(device);
    if (running !== undefined) return running;
    const args = ["--json", "--info", "--health", "--attributes", "--nocheck=standby", device];
    const report = this.#run("smartctl", args, { deadlineMs: this.#timeoutMs, okCodes })
      .then(({ stdout }) => parseSmart(stdout))
      .catch(() => null)
      .finally(() => this.#running.delete(device));
    const timeout = new Promise<null>((resolve) => setTimeout(resolve, this.#timeoutMs, null).unref());
    const result = Promise.race([report, timeout]);
    this.#running.set(device, result);
    return result;
  }
}
