import { type Decision, type DiskFacts, isBlank, type Plan } from "./decision.ts";

export interface Screen {
  show(...lines: readonly string[]): void;
  /** The next line that somebody types; null if `timeoutMs` passes first. Earlier input is discarded. */
  read(timeoutMs?: number): Promise<string | null>;
}

const countdownSeconds = [30, 20, 10];

/** Returns the plan that may be executed, or null if the disks should be listed again. */
export async function choose({ plans, unattended }: Decision, screen: Screen): Promise<Plan | null> {
  screen.show("", "MicroCeph Mesh installer", "", ...plans.flatMap(describe));
  if (unattended !== null && (await countsDown(unattended, screen))) return unattended;
  screen.show(
    plans.some(({ refusal }) => refusal === null)
      ? "Type the number of the disk for the system, or press Enter to list the disks again:"
      : "No disk can take the system. Connect another disk, and press Enter:",
  );
  const answer = (await screen.read())?.trim() ?? "";
  const plan = plans.find((_, index) => `${index + 1}` === answer);
  if (plan === undefined) return null;
  if (plan.refusal === null) return (await hasConsent(plan, screen)) ? plan : null;
  screen.show(`${plan.disk.path} cannot be used. ${plan.refusal}`);
  return null;
}

function nameOf({ path, model, bytes, serial }: DiskFacts): string {
  return `${path} (${[model, `${Math.round(bytes / 1e9)} GB`, serial && `serial number ${serial}`].filter(Boolean).join(", ")})`;
}

function describe({ disk, refusal }: Plan, index: number): string[] {
  const details = [
    ...(disk.installation === null
      ? []
      : [`It holds ${installations[disk.installation]} of MicroCeph Mesh.`]),
    ...(isBlank(disk) ? ["It is blank."] : disk.areas.map(describeArea)),
    ...(refusal === null ? [] : [`It cannot be used. ${refusal}`]),
  ];
  const kind = disk.isInternal ? disk.medium : "external disk";
  return [`${index + 1}. ${kind} ${nameOf(disk)}`, ...details.map((line) => `     ${line}`), ""];
}

const installations = { finished: "an installation", unfinished: "an unfinished installation" };

function describeArea({ path, content }: Plan["erased"][number]): string {
  return content === null ? `${path} is blank.` : `${path} holds ${content.text}.`;
}

/** False if somebody has stopped the countdown. */
async function countsDown({ disk }: Plan, screen: Screen): Promise<boolean> {
  const verb = disk.installation === "unfinished" ? "continues" : "begins";
  for (const seconds of countdownSeconds) {
    screen.show(`The installation on ${disk.path} ${verb} in ${seconds} seconds. To stop it, press Enter.`);
    if ((await screen.read(10_000)) !== null) return false;
  }
  return true;
}

async function hasConsent({ disk, erased }: Plan, screen: Screen): Promise<boolean> {
  const confirms = async (phrase: string): Promise<boolean> => {
    screen.show(`To continue, type: ${phrase}`);
    const isConfirmed = (await screen.read())?.trim().replace(/\s+/g, " ").toLowerCase() === phrase;
    if (!isConfirmed) screen.show("Nothing was changed.");
    return isConfirmed;
  };
  const kept = disk.areas.filter((area) => area.number !== null && !erased.includes(area));
  screen.show(
    "",
    disk.hasOwnLayout
      ? `This erases the old system on ${nameOf(disk)}.`
      : `This erases EVERYTHING on ${nameOf(disk)}.`,
    ...kept.map(({ path }) => `${path} is kept.`),
  );
  if (!(await confirms("erase"))) return false;
  const losses = erased.flatMap(({ path, clusterState }) => clusterState.map((text) => `  ${path}: ${text}`));
  if (losses.length === 0) return true;
  screen.show(
    "",
    "This also erases:",
    ...losses,
    "Unless two other machines of the cluster are working, its data can be lost for good.",
  );
  // A console can have any keyboard, so the phrases avoid the letters y and z, which change places.
  return confirms("erase cluster state");
}
