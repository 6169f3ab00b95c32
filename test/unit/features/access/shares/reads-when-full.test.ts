import { expect, it } from "vitest";
import { limitNfsWait, skipPermissionTest } from "#features/access/shares/reads-when-full.ts";

function monitors(options: Record<string, string>): Parameters<typeof limitNfsWait>[0] {
  return {
    configGet: async (who, key) => options[`${who} ${key}`],
    configSet: async (who, key, value) => void Object.assign(options, { [`${who} ${key}`]: value }),
    configRemove: async (who, key) => void delete options[`${who} ${key}`],
  };
}

it("limits the wait of NFS gateways only while their pool is full", async () => {
  const options = {};
  await limitNfsWait(monitors(options), true, {});
  expect(options).toEqual({ "client.nfs rados_osd_op_timeout": "3" });
  await limitNfsWait(monitors(options), false, {});
  expect(options).toEqual({});
});

it("keeps the operator's options", async () => {
  const chosen = { "client.nfs rados_osd_op_timeout": "60", "global client_check_pool_perm": "true" };
  const options = { ...chosen };
  for (const isFull of [true, false]) await limitNfsWait(monitors(options), isFull, {});
  await skipPermissionTest(monitors(options), {});
  expect(options).toEqual(chosen);
});
