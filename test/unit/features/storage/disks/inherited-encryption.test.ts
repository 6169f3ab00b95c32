import { expect, it } from "vitest";
import {
  areAllEncrypted,
  type EncryptionFacts,
} from "#features/storage/disks/adding/inherited-encryption.ts";

const up = (uuid: string) => ({ uuid, up: true, destroyed: false });
const down = (uuid: string) => ({ ...up(uuid), up: false });

it.each<[string, Partial<EncryptionFacts>, boolean]>([
  ["has no OSD", { osds: [], keyed: [] }, false],
  ["has only a key of a former OSD", { osds: [] }, false],
  ["has not reported its encrypted OSD to this member yet", {}, true],
  ["has only an encrypted OSD that is down", { osds: [down("a")] }, true],
  ["has lost the key of its OSD", { keyed: [], published: [{ uuid: "a", encrypted: true }] }, true],
  ["is creating an OSD that has no key yet", { osds: [up("a"), down("b")] }, true],
  [
    "has a destroyed OSD",
    { osds: [up("a"), { ...down("b"), destroyed: true }], published: [{ uuid: "b" }] },
    true,
  ],
  ["has a running OSD without a key", { osds: [up("a"), up("b")] }, false],
  ["has an unencrypted OSD that is down", { osds: [up("a"), down("b")], published: [{ uuid: "b" }] }, false],
])("a cluster that %s", (_, facts, expected) => {
  expect(areAllEncrypted({ osds: [up("a")], keyed: ["a"], published: [], ...facts })).toBe(expected);
});
