import { z } from "zod";
import type { SmartFinding } from "#ceph/daemons/osd/osd-device-records.ts";
import { counted } from "#ids/counted.ts";
import { jsonIn } from "#ids/json.ts";
import type { runProgram } from "#process/run-program.ts";
import { printable } from "./identify.ts";

export const smartIntervalMs = 3_600_000;
/** Block devices that have no SMART data. */
export const withoutSmart = /^(?:loop|vd|xvd|nbd|rbd|zd|mmcblk)/;

const attributeSchema = z.object({
  id: z.int(),
  name: z.string(),
  /** The normalised value, which falls as the disk gets worse. */
  value: z.number().optional(),
  when_failed: z.string().optional(),
  raw: z.object({ value: z.number(), string: z.string().optional() }),
});
type Attribute = z.infer<typeof attributeSchema>;

/** The parts of `smartctl --json` (format version 1) that matter here. A disk reports only its own protocol's fields. */
const reportSchema = z.object({
  model_name: z.string().optional(),
  serial_number: z.string().optional(),
  smart_status: z.object({ passed: z.boolean() }),
  in_smartctl_database: z.boolean().optional(),
  /** Only smartctl 7.5 and later report this summary. */
  endurance_used: z.object({ current_percent: z.number() }).optional(),
  ata_smart_attributes: z.object({ table: z.array(attributeSchema) }).optional(),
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
  /** The values that speak against the disk, apart from its own verdict. */
  readonly findings: readonly SmartFinding[];
  /** Defects over the disk's lifetime. An old disk can have some and be stable, so their growth counts. */
  readonly defects: number;
}

/** The bit of an NVMe critical warning that only reports the temperature. */
const temperatureWarning = 0b10;
const temperatures = [190, 194];
const manyReallocated = 100;
/** The names in smartmontools' drivedb.h under which attributes 197 and 198 are unused or count over the lifetime. */
const otherMeaning = /^(?:Not_In_Use|Host_Reads|Read_Sectors|Read_Failure|Uncor_Read|ECC_Error_Count|Total_)/;
/** The attributes whose normalised value falls to 1 or 0 as an SSD wears out. Hard disks use the numbers differently. */
const lifeLeft: Readonly<Record<number, RegExp>> = {
  177: /^Wear_Leveling_Count/,
  202: /^Percent_Lifetime_Remain/,
  231: /^SSD_Life_Left/,
  233: /^Media_Wearout_Indicator/,
};

/** Rounds a count of ten or more down to a power of ten, so that a dying disk's growing counters rarely change the text. */
export function roughCount(count: number, noun: string): string {
  return count < 10 ? counted(count, noun) : `at least ${counted(10 ** (String(count).length - 1), noun)}`;
}

/** Null if the output has no verdict, as for a disk that sleeps or has no SMART. */
export function parseSmart(output: string): SmartReport | null {
  const report = reportSchema.safeParse(jsonIn(output)).data;
  if (report === undefined) return null;
  const nvme = report.nvme_smart_health_information_log;
  const attributes = report.ata_smart_attributes?.table ?? [];
  const reallocated = countOf(attributes.find(({ id }) => id === 5)) + (report.scsi_grown_defect_list ?? 0);
  // For a model that smartctl does not know, the attributes' names are only defaults, and so is the summary of wear.
  const isGuessed = attributes.length > 0 && report.in_smartctl_database !== true;
  const isFailing = !report.smart_status.passed && nvme?.critical_warning !== temperatureWarning;
  const findings: SmartFinding[] = [];
  const note = (key: string, value: number, what: string, isRaw = false): number =>
    findings.push({ key, value, sign: `SMART reports ${what}.`, isGuessed: isRaw && isGuessed });
  for (const attribute of attributes) {
    const count = unreadableSectors(attribute, report.model_name);
    if (count > 0) note(`raw ${attribute.id}`, count, roughCount(count, "unreadable sector"), true);
  }
  if (reallocated >= manyReallocated)
    note("raw 5", reallocated, roughCount(reallocated, "reallocated sector"), true);
  const used = nvme?.percentage_used ?? report.endurance_used?.current_percent ?? 0;
  if (!isGuessed && isWornOut(attributes, used))
    note("wear", used, "that the disk has used up its rated write endurance");
  for (const { id, name, value = 0, when_failed } of attributes) {
    if (when_failed !== "now" || temperatures.includes(id) || isFailing) continue;
    note(
      `limit ${id}`,
      value,
      `that attribute ${id} (${printable(name)}) has reached the manufacturer's limit`,
    );
  }
  return {
    model: report.model_name,
    serial: report.serial_number,
    isFailing,
    findings,
    defects: reallocated + (nvme?.media_errors ?? 0),
  };
}

/** The raw value as smartctl formats it for this model, which puts the count first. Some vendors use the upper bytes too. */
function countOf(attribute: Attribute | undefined): number {
  const count = Number(
    /^(?:0x[\da-f]+|\d+)/.exec(attribute?.raw.string ?? "")?.[0] ?? attribute?.raw.value ?? 0,
  );
  return count % 0x10000;
}

function unreadableSectors(attribute: Attribute, model = ""): number {
  if (![197, 198].includes(attribute.id) || otherMeaning.test(attribute.name)) return 0;
  const count = countOf(attribute);
  // drivedb.h notes that this attribute flips between 0 and 1 on a Crucial MX500.
  const flips = attribute.name === "Current_Pending_ECC_Cnt" || (attribute.id === 197 && /MX500/.test(model));
  return flips && count === 1 ? 0 : count;
}

function isWornOut(attributes: readonly Attribute[], percentUsed: number): boolean {
  // If the raw value reads as a percentage of life left, the normalised value and the summary made from it are doubtful.
  const rawLife = countOf(attributes.find(({ id, name }) => id === 231 && name === "SSD_Life_Left"));
  if (rawLife > 1 && rawLife <= 100) return false;
  if (percentUsed >= 100) return true;
  return attributes.some(({ id, name, value = 100 }) => value <= 1 && lifeLeft[id]?.test(name));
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
