import { randomBytes } from "node:crypto";
import { isMicrocephError, messageOf } from "#errors/microceph-error.ts";
import { newSetupSecret } from "#state/setup-link.ts";
import { decide } from "./decision.ts";
import { choose, type Screen } from "./dialogue.ts";
import { openScreen } from "./screen.ts";
import { proveWritable, readStick, saveLink } from "./stick.ts";
import { survey } from "./survey.ts";
import { run } from "./system.ts";
import { complete, install, permit, preferAtBoot } from "./write-disk.ts";

/** Lists the disks, and installs on the chosen one. Without a screen, only a machine that is off shows a success. */
async function attempt(screen: Screen): Promise<void> {
  screen.show("", "Reading the disks");
  const stick = await readStick();
  const disks = await survey(stick.name);
  const decision = decide(disks);
  const plan = await choose(decision, screen);
  if (plan === null) return;
  const name = `microceph-${randomBytes(3).toString("hex")}`;
  const identity = { name, setupSecret: newSetupSecret(), sshKeys: stick.sshKeys };
  await proveWritable(stick);
  const device = permit(plan, disks, await survey(stick.name));
  await install(device, plan, identity, screen.show);
  screen.show("Step 4 of 4: writing the link to the stick, and the boot loader to the disk");
  await saveLink(stick, identity);
  await complete(device);
  screen.show(...(await preferAtBoot(device)));
  screen.show(`${name} is installed. When the machine is off, remove the stick, and switch the machine on.`);
  await screen.read(5_000);
  await run("systemctl", ["--force", "--force", "poweroff"]);
}

async function main(): Promise<never> {
  const screen = openScreen();
  for (;;) {
    try {
      await attempt(screen);
    } catch (error) {
      const code = isMicrocephError(error) ? error.code : "PROGRAM_FAILED";
      screen.show("", `The installation has stopped: ${messageOf(error)} [${code}]`);
      // A disk that appears late is no reason to wait for a person.
      if (code === "DISK_CHANGED") continue;
      screen.show("To try again, press Enter. For a shell, press Alt+F2.");
      await screen.read();
    }
  }
}

void main();
