import { expect, it, vi } from "vitest";
import { announceRestore } from "#features/protection/backup/restoring/active-restores.ts";
import {
  checkPartialCopies,
  partialCopyConditions,
  trackingPartialCopy,
} from "#features/protection/backup/restoring/partial-copies.ts";
import type { Json } from "#ids/json.ts";
import { serviceName } from "#state/document/entry-schemas.ts";
import { partialMember } from "#test/support/partial-member.ts";

it("reports the partial copy of a failed restore until it is gone, except during another attempt", async () => {
  const self = `12D3KooW${"a".repeat(44)}`;
  const services: Record<string, Json> = {};
  let now = 0;
  const member = partialMember({
    self,
    quorum: { report: () => ({ holder: self }) },
    deps: { now: () => now, steadyNow: () => now },
    document: {
      view: () => ({ services }),
      setService: (key, value) =>
        value === null ? delete services[key] : Object.assign(services, { [serviceName.parse(key)]: value }),
    },
  });
  const place = { source: "image:vms/disk", fs: null, path: "vms/microceph-restore-0123abcd" };
  const find = vi.fn(async () => [place.path]);
  const [reconciler] = checkPartialCopies(member, find);
  const laterTexts = async (): Promise<string[]> => {
    await reconciler?.run(new AbortController().signal);
    now += 3_600_000;
    return partialCopyConditions(services, now).map(({ text }) => text);
  };
  const attempt = (work: () => Promise<unknown>): Promise<unknown> =>
    announceRestore(member, { url: "/mnt/usb", now: () => now }, () =>
      trackingPartialCopy(member, place, work),
    );

  await attempt(async () => undefined);
  expect(services).toEqual({});
  await expect(attempt(() => Promise.reject(new Error("unplugged")))).rejects.toThrow("unplugged");
  expect(await laterTexts()).toEqual([expect.stringContaining(`rbd rm ${place.path}`)]);
  // This attempt skips the source, and so leaves the copy.
  await attempt(async () => expect(await laterTexts()).toEqual([]));
  expect(await laterTexts()).toHaveLength(1);
  find.mockResolvedValue([]);
  expect(await laterTexts()).toEqual([]);
  expect(services).toEqual({});

  // A second failure follows an attempt that left nothing, and no pass of the reconciler sees the gap.
  const fail = () => attempt(() => Promise.reject(new Error("unplugged"))).catch(() => undefined);
  await fail();
  await reconciler?.run(new AbortController().signal);
  find.mockResolvedValue([place.path]);
  await fail();
  expect(await laterTexts()).toHaveLength(1);

  // A whole attempt runs during a check, which has found nothing.
  await fail();
  find.mockImplementationOnce(() => fail().then(() => []));
  await laterTexts();
  expect(await laterTexts()).toHaveLength(1);
});
