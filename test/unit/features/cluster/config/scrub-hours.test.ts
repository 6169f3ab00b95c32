import { expect, it } from "vitest";
import { reconcileScrubHours } from "#features/cluster/config/scrub-hours.ts";

const now = Date.parse("2027-03-01T12:00:00Z");
const daysAgo = (days: number): string =>
  new Date(now - days * 86_400_000).toISOString().replace("Z", "000+0000");
const night = { "global osd_scrub_begin_hour": "23", "global osd_scrub_end_hour": "7" };

/** @param readDaysAgo when each placement group was last read in full */
async function optionsAfter(before: Record<string, string>, readDaysAgo: number[], comparedDaysAgo = 1) {
  const options = new Map(Object.entries(before));
  const ceph = {
    configDump: async () =>
      [...options].map(([key, value]) => {
        const [section = "", name = ""] = key.split(" ");
        return { section, mask: "", name, value };
      }),
    configSet: async (section: string, name: string, value: string) =>
      void options.set(`${section} ${name}`, value),
    run: async ([first, , section, name]: readonly string[]) => {
      if (first === "config") return options.delete(`${section} ${name}`);
      const stamps = (days: number) => ({
        last_scrub_stamp: daysAgo(comparedDaysAgo),
        last_deep_scrub_stamp: daysAgo(days),
      });
      return { pg_stats: readDaysAgo.map(stamps) };
    },
  };
  await reconcileScrubHours(ceph as never, now, {});
  return Object.fromEntries(options);
}

it("restricts scrubs to the night while they keep up, also after a crash between the two options", async () => {
  expect(await optionsAfter({}, [1, 4, 9])).toEqual(night);
  expect(await optionsAfter({ "global osd_scrub_begin_hour": "23" }, [1])).toEqual(night);
});

it("allows scrubs all day before Ceph would warn", async () => {
  expect(await optionsAfter(night, [1, 1, 1, 10.5])).toEqual({});
  expect(await optionsAfter(night, [1, 8.5, 8.5])).toEqual({});
  expect(await optionsAfter(night, [1], 6)).toEqual({});
});

it("leaves the schedule to an owner who has set one", async () => {
  const laterEnd = { ...night, "global osd_scrub_end_hour": "9" };
  expect(await optionsAfter(laterEnd, [30])).toEqual(laterEnd);
  const oneDisk = { "osd.1 osd_scrub_begin_hour": "2" };
  expect(await optionsAfter({ ...night, ...oneDisk }, [1])).toEqual(oneDisk);
  const monthly = { "global osd_deep_scrub_interval": "2592000" };
  expect(await optionsAfter({ ...night, ...monthly }, [1])).toEqual(monthly);
});
