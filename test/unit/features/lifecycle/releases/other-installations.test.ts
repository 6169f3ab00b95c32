import { expect, it } from "vitest";
import type { Session } from "#cli/session.ts";
import { requireDebianPackage } from "#features/lifecycle/releases/other-installations.ts";

const check = (installation: string): Promise<void> =>
  requireDebianPackage({
    client: { hostState: async () => ({ installation }) },
    io: { env: { SNAP_INSTANCE_NAME: "microceph_b" } },
  } as unknown as Session);

it.each([
  ["snap", "`snap refresh microceph_b`"],
  ["npm", "`npm install --global FILE.tgz`"],
])("names the commands that update a %s installation", async (installation, command) => {
  await expect(check(installation)).rejects.toMatchObject({
    code: "UPDATE_UNSUPPORTED",
    hint: expect.stringContaining(command),
  });
});
