import type { DesiredServices } from "#control/services/daemon-kind.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { counted } from "#ids/counted.ts";
import type { FileSource } from "../sources.ts";
import { parseTarget } from "../target.ts";
import { defaultKeep } from "./default-keep.ts";
import {
  expiredSnapshots,
  futureSnapshots,
  type Keep,
  maxRetained,
  parseKeep,
  totalRetained,
} from "./retention.ts";
import { type Policy, policiesOf } from "./stored-policies.ts";

/** Throws DATA_LOSS_UNCONFIRMED if a new policy would remove existing snapshots that the current one keeps. */
export function refuseLoss(
  names: readonly string[],
  current: Policy | undefined,
  keep: Keep,
  now: number,
): void {
  const future = futureSnapshots(names, now);
  const past = names.filter((name) => !future.includes(name));
  // Snapshots from the future displace no others. They count too, because this clock may be the wrong one.
  const expiredBy = (rule: Keep): string[] =>
    [future, past].flatMap((group) => expiredSnapshots(group, rule));
  const expiredAlready = current?.keep ? expiredBy(parseKeep(current.keep)) : [];
  const lost = expiredBy(keep).filter((name) => !expiredAlready.includes(name));
  if (lost.length === 0) return;
  const replaced = current?.keep ? `replacing the current policy (${current.keep}) ` : "it ";
  throw new MicrocephError(
    "DATA_LOSS_UNCONFIRMED",
    `the policy was not set, because ${replaced}would remove ${counted(lost.length, "existing snapshot")}, the oldest of which is ${lost.at(-1)}`,
  );
}

/** How much of a source's limit other policies use. A file system's snapshots also count for each of its shares. */
export function retainedByOthers(services: DesiredServices, { target, fs }: FileSource): number {
  const otherKind = policiesOf(services).flatMap((policy) =>
    policy.fs === fs && policy.keep !== null && parseTarget(policy.target).kind !== target.kind
      ? policy.keep
      : [],
  );
  // A share that is created later gets the default policy.
  const others = [...otherKind, ...(target.kind === "fs" ? [defaultKeep] : [])];
  return Math.max(0, ...others.map((text) => totalRetained(parseKeep(text))));
}

/** Throws SNAPSHOT_LIMIT. */
export function refuseTooMany(services: DesiredServices, source: FileSource, keep: Keep): void {
  const left = maxRetained - retainedByOthers(services, source);
  if (totalRetained(keep) <= left) return;
  throw new MicrocephError(
    "SNAPSHOT_LIMIT",
    `this policy can keep at most ${left} snapshots, because each share is limited to ${maxRetained} scheduled snapshots, including those of its file system ${source.fs}`,
    { hint: "Choose smaller numbers for --keep." },
  );
}
