import { expect, it } from "vitest";
import { refusedError } from "#ceph/command/arguments.ts";
import { awaitEarlierMirror, type MirrorSite } from "#features/protection/replication/earlier-mirror.ts";

interface SiteState {
  readonly isEnabled?: boolean;
  /** The site from which a running daemon receives the pool. */
  readonly receivesFrom?: string;
  /** The output of `rbd info`, if the image exists. */
  readonly info?: object;
}

function site(name: string, { isEnabled = true, receivesFrom, info }: SiteState): MirrorSite {
  const peers = receivesFrom ? [{ uuid: "", site_name: receivesFrom, direction: "rx-tx" }] : [];
  const missing = refusedError(["info"], { errno: "ENOENT", message: "" });
  const rbd: MirrorSite["rbd"] = {
    json: async () => info ?? Promise.reject(missing),
    watchers: async () => peers.map(() => "watcher"),
    pool: async () => ({ mode: "pool", peers }),
  };
  return { name, isEnabled, rbd };
}

function enable(east: SiteState, west: SiteState): Promise<void> {
  const sites = { own: site("east", east), other: site("west", west) };
  const namesakes = [{ pool: "vms", image: "a" }];
  return awaitEarlierMirror({ pool: "vms", ...sites, namesakes }, new AbortController().signal, 0);
}

const disabled = { isEnabled: false };

it.each([
  [disabled, { receivesFrom: "east" }, "the mirror daemon of west has not ended"],
  [{ receivesFrom: "west" }, disabled, "the mirror daemon of east has not ended"],
  [disabled, { info: { mirroring: { primary: false } } }, "west has a copy from an earlier mirror"],
  [{}, { info: { mirroring: { primary: true } } }, "west has an independent image"],
  [{}, { info: {} }, "west has an independent image"],
])("refuses to mirror from %j to %j", async (east, west, text) => {
  await expect(enable(east, west)).rejects.toThrow(text);
});

it.each([
  [disabled, disabled],
  [{ receivesFrom: "west" }, { receivesFrom: "east" }],
  [disabled, { receivesFrom: "north" }],
])("finds no obstacle between %j and %j", async (east, west) => {
  await expect(enable(east, west)).resolves.toBeUndefined();
});
