import { it } from "vitest";
import type { Capacity } from "#features/storage/capacity/contract.ts";
import { type DiskTraits, Owner } from "#test/life/owner.ts";
import type { SimWorld } from "./sim-world.ts";
import { withClusters } from "./simulate.ts";

export const plain: DiskTraits = { units: 1, deviceClass: "hdd", isEncrypted: false, hasDb: false };

export interface Example {
  readonly owner: Owner;
  readonly world: SimWorld;
  survives(): Promise<string>;
  codes(): Promise<string[]>;
  /** The code of the refusal, or null if the request succeeds. */
  refusal(route: Parameters<Owner["run"]>[0], input: object, host?: string): Promise<string | null>;
}

/** Each host is written as its zone, or `-`, and its number of disks. The pool `data` holds 100 GiB. */
export function example(
  name: string,
  hosts: string,
  test: (cluster: Example) => Promise<void>,
  disk = plain,
): void {
  it(name, () =>
    withClusters(async (newCluster) => {
      const world = newCluster();
      const owner = new Owner(world);
      const specs = hosts.split(" ");
      for (const [zone = ""] of specs) {
        await owner.join(zone);
        await world.settle();
      }
      for (const [index, [zone = "", disks]] of specs.entries()) {
        if (zone !== "-") await owner.setZone(`n${index + 1}`, zone, false);
        for (let count = Number(disks); count > 0; count -= 1) await owner.addDisk(`n${index + 1}`, disk);
      }
      await world.settle();
      await owner.run("createPool", { name: "data", application: "test", pg_num: 16 }, []);
      world.simulator.fill("data");
      await world.simulator.passMinutes(2);
      await world.settle();
      await test({
        owner,
        world,
        survives: async () => {
          await world.settle();
          return (await owner.read<Capacity>("capacity")).survives.text;
        },
        codes: async () => (await world.reported(owner.console)).map(({ code }) => code),
        refusal: (route, input, host = owner.console) =>
          world.request(host, route, input).then(
            () => null,
            ({ code }) => code,
          ),
      });
    }),
  );
}
