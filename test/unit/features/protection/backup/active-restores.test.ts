import { expect, it } from "vitest";
import {
  announceRestore,
  isBeingRestoredFrom,
} from "../../../../../src/features/protection/backup/active-restores.ts";
import type { Json } from "../../../../../src/ids/json.ts";
import { serviceName } from "../../../../../src/state/document/entry-schemas.ts";
import { partialMember } from "../../../../support/partial-member.ts";

it("protects a repository while a restore reads it, but for no more than a week", async () => {
  const services: Record<string, Json> = {};
  const setService = (key: string, value: Json): void =>
    void Object.assign(services, { [serviceName.parse(key)]: value });
  const member = partialMember({
    self: "12D3KooWDpJ7As7BWAwRMfu1VU2WCqNjvq387JEYKDBj4kx6nXTN",
    document: { setService },
  });
  const restore = announceRestore(member, { url: "/mnt/usb", now: 0 }, async () => {
    expect(isBeingRestoredFrom(services, "/mnt/usb", 1000)).toBe(true);
    expect(isBeingRestoredFrom(services, "/mnt/other", 1000)).toBe(false);
    expect(isBeingRestoredFrom(services, "/mnt/usb", 8 * 86_400_000)).toBe(false);
    throw new Error("the disk is gone");
  });
  await expect(restore).rejects.toThrow("the disk is gone");
  expect(isBeingRestoredFrom(services, "/mnt/usb", 1000)).toBe(false);
});
