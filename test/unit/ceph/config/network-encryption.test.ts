import { expect, it } from "vitest";
import {
  type ConfigEntry,
  type EncryptionMode,
  encryptionChanges,
  encryptionModes,
  encryptionOf,
} from "#ceph/config/network-encryption.ts";

/** Applies the first `limit` changes, as a run that is killed after them would. */
function apply(present: readonly ConfigEntry[], mode: EncryptionMode, limit?: number): ConfigEntry[] {
  const changes = encryptionChanges(present, mode).slice(0, limit);
  const kept = present.filter(
    (one) => !changes.some((to) => to.section === one.section && to.key === one.key),
  );
  return [
    ...kept,
    ...changes.flatMap(({ value, ...option }) => (value === null ? [] : { ...option, value })),
  ];
}

const pairs = encryptionModes.flatMap((from) => encryptionModes.map((to) => [from, to] as const));

it.each(pairs)("changes from %s to %s, wherever the first attempt was interrupted", (from, to) => {
  const before = apply([], from);
  for (let done = 0; done <= encryptionChanges(before, to).length; done += 1) {
    const after = apply(apply(before, to, done), to);
    expect(encryptionOf(after), `after ${done} changes`).toBe(to);
    expect(new Set(after), `after ${done} changes`).toEqual(new Set(apply([], to)));
  }
});

it("does not call a cluster strict while one daemon is exempt or msgr1 is open", () => {
  const strict = apply([], "strict");
  expect(encryptionOf([...strict, { section: "osd.3", key: "ms_service_mode", value: "crc" }])).toBe(
    "custom",
  );
  expect(encryptionOf(strict.filter(({ section }) => section !== "mds"))).toBe("custom");
});

it("keeps the operator's own map options", () => {
  const own = { section: "global", key: "rbd_default_map_options", value: "noshare" };
  expect(apply(apply([own], "strict"), "off")).toEqual([own]);
});

it.each(["global", "client"])("adds the secure mode to the operator's map options in %s", (section) => {
  const own = { section, key: "rbd_default_map_options", value: "rxbounce" };
  const strict = apply([own], "strict");
  expect(strict).toContainEqual({ ...own, value: "rxbounce,ms_mode=secure" });
  expect(encryptionChanges(strict, "strict")).toEqual([]);
  expect(apply(strict, "off")).toEqual([own]);
});

it("keeps a mode that the operator has put into the map options", () => {
  const own = { section: "global", key: "rbd_default_map_options", value: "ms_mode=prefer-crc" };
  expect(apply([own], "strict")).toContainEqual(own);
  const secure = { ...own, value: "rxbounce,ms_mode=secure" };
  expect(apply([secure], "prefer")).toContainEqual(secure);
});
