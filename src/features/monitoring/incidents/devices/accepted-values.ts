import { z } from "zod";
import { type DeviceRecord, type SmartValues, smartValues } from "#ceph/daemons/osd/osd-device-records.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { checkOverview, say } from "#health/text.ts";
import type { LocalStore } from "#state/store/local-store.ts";
import { valuesOf } from "./signs.ts";

export const acceptedKey = "disks.accepted";
const storedValues = z.record(z.string(), smartValues).catch({});

const identityOf = ({ model, serial }: DeviceRecord): string => `${model} ${serial}`;

/** The SMART values that the owner has accepted for a disk of this node. */
export function acceptedValues(store: Pick<LocalStore, "get">, record: DeviceRecord): SmartValues {
  return storedValues.parse(store.get(acceptedKey))[identityOf(record)] ?? {};
}

/** Accepts the values that were last read from the disk with this serial number, and returns their signs. Throws NOT_FOUND. */
export function acceptValues(
  store: Pick<LocalStore, "get" | "put">,
  records: readonly DeviceRecord[],
  serial: string,
): string[] {
  // A disk that has got or lost an OSD also has an older record.
  const [record] = records
    .filter((one) => one.serial === serial)
    .sort((a, b) => (b.smart?.readAt ?? 0) - (a.smart?.readAt ?? 0));
  const findings = record?.smart?.findings ?? [];
  if (record === undefined || findings.length === 0) {
    throw new MicrocephError(
      "NOT_FOUND",
      `this node has no disk with the serial number ${serial} and SMART values to accept`,
      {
        hint: say`${checkOverview} to see the failing disks. I/O errors and a failed health test cannot be accepted`,
      },
    );
  }
  store.put(acceptedKey, {
    ...storedValues.parse(store.get(acceptedKey)),
    [identityOf(record)]: valuesOf(findings),
  });
  return findings.map(({ sign }) => sign);
}
