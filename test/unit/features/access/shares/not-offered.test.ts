import { expect, it } from "vitest";
import { setShareRequest } from "#features/access/shares/contract.ts";
import { feature } from "#features/access/shares/feature.ts";
import { changedSettings } from "#features/access/shares/settings.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import { sampleShare, servicesWith } from "./samples.ts";

const clients = ["192.0.2.0/24"];

it.each<[Partial<Share>, string, object, Partial<Share>]>([
  [{}, "--smb true", { smb: true }, { smb: true }],
  [{ allUsers: true }, "--smb true --all-users true", { smb: true, all_users: true }, { smb: true }],
  [{ writer: "nfs", clients }, "--nfs true", { nfs: true }, { nfs: true }],
  [{ users: [], clients }, "--nfs true", { nfs: true }, { nfs: true }],
  [{ users: [] }, "--smb true --user NAME", { smb: true, add_users: ["bob"] }, { smb: true, users: ["bob"] }],
])("offers the share %j again to those who had access, with %s", (settings, options, change, result) => {
  const share = sampleShare({ ...settings, smb: false, nfs: false });
  const cluster = { document: { view: () => ({ services: servicesWith(share) }) } };
  const [condition] = feature.conditions?.({ cluster } as never, {} as never) ?? [];
  expect(condition?.text).toMatch(new RegExp(`microceph share set photos ${options}$`));
  expect(changedSettings(share, setShareRequest.parse(change))).toEqual({ ...share, ...result });
});
