// A new disk never exposes the data of a cluster whose disks are all encrypted, unless the owner says so.
import { expect, vi } from "vitest";
import * as making from "#ceph/daemons/osd/osd-make.ts";
import * as luks from "#ceph/disks/luks.ts";
import { example, plain } from "./example.ts";
import { useSimulatedDevices } from "./simulate.ts";

useSimulatedDevices();

const encrypted = { ...plain, isEncrypted: true };
/** What MicroCeph's clients send if the owner says nothing. */
const explicitFalse = { encrypt: false, walencrypt: false, dbencrypt: false };

example(
  "a new disk and its DB inherit the cluster's encryption, until the owner adds an unencrypted disk",
  "-1 -1 -1",
  async ({ owner, world }) => {
    const add = async (options: object): Promise<boolean | undefined> => {
      await world.request("n1", "addDisks", { path: [await world.installDisk("n1", plain)], ...options });
      return (await owner.see()).osds.at(-1)?.isEncrypted;
    };
    expect(await add({ ...explicitFalse, dbdev: await world.installDisk("n1", plain) })).toBe(true);
    expect(vi.mocked(making.planOsd).mock.lastCall?.[1].db).toMatchObject({ encrypted: true });
    expect(await add({ without_encryption: true })).toBe(false);
    expect(await add({})).toBe(false);
  },
  encrypted,
);

example(
  "a disk that cannot be encrypted is refused",
  "-1 -1 -1",
  async ({ owner, world, refusal }) => {
    expect(await refusal("addDisks", { path: ["loop,4G,1"] }, "n1")).toBe("ENCRYPTION_NEEDED");
    const path = [await world.installDisk("n1", plain)];
    vi.mocked(luks.encryptionSupport).mockResolvedValueOnce({ supported: false, reason: "no dm-crypt" });
    expect(await refusal("addDisks", { path }, "n1")).toBe("ENCRYPTION_NEEDED");
    expect((await owner.see()).osds).toHaveLength(3);
  },
  encrypted,
);
