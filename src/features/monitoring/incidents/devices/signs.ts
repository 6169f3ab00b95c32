import type { DeviceRecord, SmartFinding, SmartValues } from "#ceph/daemons/osd/osd-device-records.ts";
import { printable } from "./identify.ts";
import type { IoError } from "./io-errors.ts";
import { roughCount, type SmartReport, withoutSmart } from "./smart.ts";

/** A loose cable causes I/O errors too, so they are forgotten after a day without any. */
const ioErrorMemoryMs = 86_400_000;
const suspiciousNewDefects = 10;
/** Long enough for a disk that wakes only for a weekly backup. */
const verdictLifetimeMs = 8 * 86_400_000;

const mostSmartSigns = 7;

export function valuesOf(findings: readonly SmartFinding[]): SmartValues {
  return Object.fromEntries(findings.map(({ key, value }) => [key, value]));
}

/** Without a report, as while the disk sleeps or hangs, the last verdict and the identity from SMART are kept. */
export function withSmart(
  record: DeviceRecord,
  before: DeviceRecord | undefined,
  report: SmartReport | null,
  now: number,
): DeviceRecord {
  if (report === null)
    return before?.smart ? { ...record, model: before.model, serial: before.serial } : record;
  const serial = printable(report.serial ?? record.serial);
  const known = before?.serial === serial ? before.smart : undefined;
  // Earlier versions, which stored no time, counted no defects at all under a vendor's own attribute name.
  const isUncounted = known?.readAt === undefined && known?.baseline === 0 && known.signs.length === 0;
  const baseline = Math.min(report.defects, known === undefined || isUncounted ? Infinity : known.baseline);
  const grown = report.defects - baseline;
  // Rewriting clears pending sectors, so the first values fall too. Some disks flip between 0 and 1 for no reason.
  const present = valuesOf(report.findings);
  const first = Object.fromEntries(
    Object.entries(known?.first ?? present).map(([key, value]) => [key, Math.min(value, present[key] ?? 1)]),
  );
  const findings = report.findings.filter(
    ({ key, value, isGuessed }) => !isGuessed || value > (first[key] ?? 0),
  );
  const sign = `SMART reports ${roughCount(grown, "new defect")}.`;
  if (grown >= suspiciousNewDefects)
    findings.push({ key: "defects", value: report.defects, sign, isGuessed: false });
  const signs = report.isFailing ? ["SMART reports that the disk is failing."] : [];
  return {
    ...record,
    model: printable(report.model ?? record.model),
    serial,
    smart: { signs, baseline, readAt: now, findings, first },
  };
}

/** Adds the errors that are newer than the last one on record. */
export function withIoErrors(record: DeviceRecord, errors: readonly IoError[]): DeviceRecord {
  const { count = 0, lastAt = 0 } = record.ioErrors ?? {};
  const added = errors.filter(({ role, at }) => role === record.role && at > lastAt);
  const last = added.at(-1);
  if (last === undefined) return record;
  const earlier = last.at - lastAt < ioErrorMemoryMs ? count : 0;
  return { ...record, ioErrors: { count: earlier + added.length, lastAt: last.at } };
}

/** Sets what the member publishes about the health of the disk. `now` is in milliseconds since the epoch. */
export function withSigns(record: DeviceRecord, now: number, accepted: SmartValues = {}): DeviceRecord {
  const { smart, ioErrors } = record;
  const isRecent = ioErrors !== undefined && now - ioErrors.lastAt < ioErrorMemoryMs;
  // Every restart on a dead disk logs more errors, so the sentence has no count.
  const logged = ioErrors?.count === 1 ? "an I/O or checksum error" : "repeated I/O or checksum errors";
  const errors = isRecent ? [`The disk's OSD has logged ${logged}, most recently within the past day.`] : [];
  const isVirtual =
    record.name.includes("/") || (withoutSmart.test(record.name) && !record.name.startsWith("mmcblk"));
  const hasSmart = Math.abs(now - (smart?.readAt ?? -Infinity)) < verdictLifetimeMs;
  const changed = (smart?.findings ?? []).flatMap(({ key, value, sign }) =>
    accepted[key] === value ? [] : sign,
  );
  const signs = [...[...new Set([...(smart?.signs ?? []), ...changed])].slice(0, mostSmartSigns), ...errors];
  const isAcceptable =
    record.serial !== "" && signs.length > 0 && signs.every((one) => changed.includes(one));
  return { ...record, signs, isAcceptable, ...(!isVirtual && { hasSmart }) };
}
