import { expect, it } from "vitest";
import { refusedError } from "#ceph/command/arguments.ts";
import { OsdIds, type OsdRegistry } from "#ceph/command/osd-ids.ts";
import { osdId } from "#ids/ids.ts";

const refusal = (errno: string): Error => refusedError(["osd", "new"], { errno, message: "in use" });

function monitors(...ids: number[]) {
  const osds = ids.map((id) => ({ id: osdId(id), uuid: `old-${id}` }));
  const asked: number[] = [];
  const registry = (uuid: string): OsdRegistry => ({
    list: async () => ({ osds: [...osds], maxOsd: Math.max(-1, ...ids, ...asked) + 1 }),
    create: async (id) => {
      asked.push(id);
      if (osds.some((osd) => osd.uuid === uuid && osd.id !== id)) throw refusal("EEXIST");
      if (osds.some((osd) => osd.id === id)) throw refusal("EINVAL");
      osds.push({ id, uuid });
      return id;
    },
  });
  return { osds, asked, add: (uuid: string, host = new OsdIds()) => host.register(uuid, registry(uuid)) };
}

it.each([
  [[], 1],
  [[0, 1, 2], 3],
  [[1, 3], 4],
])("gives an OSD beside %j the id %i", async (ids, id) => {
  expect(await monitors(...ids).add("new")).toBe(id);
});

it("does not reuse the id of the newest OSD after its removal", async () => {
  const ceph = monitors(1, 2);
  ceph.osds.pop();
  expect(await ceph.add("new")).toBe(3);
});

it("leaves its id to an OSD that an earlier version registered as 0", async () => {
  const ceph = monitors(0);
  expect([await ceph.add("old-0"), ceph.asked]).toEqual([0, []]);
});

it("gives hosts that ask at once an id each", async () => {
  const ceph = monitors();
  expect(await Promise.all(["a", "b", "c"].map((uuid) => ceph.add(uuid)))).toEqual([1, 2, 3]);
});

it("asks once for each disk of one host", async () => {
  const [ceph, host] = [monitors(), new OsdIds()];
  await Promise.all(["a", "b", "c"].map((uuid) => ceph.add(uuid, host)));
  expect(ceph.asked).toEqual([1, 2, 3]);
});

it("makes one OSD of a uuid that is registered twice at once", async () => {
  const [ceph, host] = [monitors(), new OsdIds()];
  expect(await Promise.all([ceph.add("a", host), ceph.add("a", host)])).toEqual([1, 1]);
  expect(ceph.osds).toHaveLength(1);
});

it("passes on a refusal that no race explains", async () => {
  const registry = { list: async () => ({ osds: [] }), create: () => Promise.reject(refusal("EINVAL")) };
  await expect(new OsdIds().register("a", registry)).rejects.toMatchObject({ code: "CEPH_REFUSED" });
});
