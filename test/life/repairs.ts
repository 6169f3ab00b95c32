// An owner who follows the advice of `status`.
import { checkWhole } from "./checks.ts";
import type { Owner } from "./owner.ts";

/** One repair can uncover the next, for example a zone and then a wider failure domain. */
const mostRounds = 4;

/** Runs the command that a report names. Returns false if it names none that the owner knows. */
async function follow(owner: Owner, text: string): Promise<boolean> {
  const [, verb, host, zone] = /microceph cluster zone (set|reset) (n\d+)(?: ([a-z])\b)?/.exec(text) ?? [];
  if (host !== undefined) {
    return owner.setZone(host, verb === "reset" ? null : (zone ?? owner.locations.get(host) ?? "a"), true);
  }
  const [, deviceClass = "hdd", needy] =
    /add a second (?:(hdd|ssd) )?disk to (n\d+)(?:-\d+)?$/.exec(text) ?? [];
  if (needy !== undefined) {
    await owner.addDisk(needy, {
      units: 1,
      deviceClass: deviceClass as "hdd",
      isEncrypted: false,
      hasDb: false,
    });
    return true;
  }
  if (text.includes("microceph pool convert")) {
    const announces = ["size.", "layout.", "narrower layout."];
    return (await owner.run("convertPools", { confirmed: true }, announces)) !== null;
  }
  if (text.includes("microceph cluster failure-domain set auto")) {
    if ((await owner.run("setFailureDomain", { level: "auto", consent: true }, ["layout."])) === null)
      return false;
    owner.level = "auto";
    return true;
  }
  return false;
}

/** Ends all faults, accepts the repairs that `status` offers, and checks that the cluster is whole. */
export async function heal(owner: Owner): Promise<void> {
  const { world } = owner;
  await owner.endFaults();
  await world.settle();
  await owner.endMaintenances();
  for (const { id, host } of (await owner.see()).osds.filter(({ id }) => owner.brokenOsds.has(id))) {
    const path = await world.installDisk(host, owner.disks.get(id) ?? { units: 1 });
    if (await owner.run("replaceDisk", { osdid: id, path, add_first: false }, [], host))
      owner.brokenOsds.delete(id);
  }
  for (let round = 0, hasActed = true; hasActed && round < mostRounds; round += 1) {
    await world.settle();
    hasActed = false;
    for (const { text } of await world.reported(owner.console))
      if (await follow(owner, text)) hasActed = true;
  }
  await world.settle();
  checkWhole(owner, await owner.see());
}
