import { processDeadlineMs } from "../command/ceph-runner.ts";
import type { CallOptions, CephCommands } from "../command/commands.ts";
import { withRule } from "../command/crush-source.ts";
import { whileRefused } from "../command/while-refused.ts";
import type { CrushEdit } from "./changes.ts";
import type { RuleStep } from "./snapshot.ts";

/**
 * How long an edit of the CRUSH map is retried after conflicts. Other nodes change the map while they add disks, and
 * Ceph refuses an edit that is based on an outdated map.
 */
const conflictTimeoutMs = 60_000;
const conflictPauseMs = 200;

/** Makes the changes in the cluster's CRUSH map, all in one epoch. Idempotent. */
export async function applyCrushEdits(
  ceph: Pick<CephCommands, "editCrushSource">,
  changes: readonly CrushEdit[],
  call: CallOptions,
): Promise<void> {
  if (changes.length === 0) return;
  const options = { ...call, deadlineMs: processDeadlineMs };
  await whileRefused(
    ["EPERM"],
    () => ceph.editCrushSource((source) => editedSource(source, changes), options),
    {
      deadlineMs: conflictTimeoutMs,
      intervalMs: conflictPauseMs,
      signal: call.signal,
    },
  );
}

/**
 * Applies the changes to the source text of a CRUSH map (the output of `crushtool -d`). `applyChanges` simulates the
 * same changes in the placement model.
 */
export function editedSource(source: string, changes: readonly CrushEdit[]): string {
  return changes.reduce(withChange, source);
}

/** A step in CRUSH syntax, without the leading `step`. */
export function stepSource(step: RuleStep): string {
  if (step.op === "emit") return step.op;
  if (step.op === "take") return `take ${step.bucket}${classSuffix(step.deviceClass)}`;
  if ("type" in step) return `${step.op.replace("_", " ")} ${step.num} type ${step.type}`;
  return `${step.op} ${step.num}`;
}

const ruleBlock = /^rule (\S+) \{\n[^}]*\}/gm;
const bucketBlock = /^(?!rule |choose_args )\S+ \S+ \{\n[^}]*\}/gm;

function withChange(source: string, change: CrushEdit): string {
  const rules = [...source.matchAll(ruleBlock)].map(([block, name = ""]) => ({ block, name }));
  switch (change.kind) {
    case "add-rule":
      if (rules.some(({ name }) => name === change.name)) return source;
      return withRule(source, change.name, change.type ?? "replicated", change.steps.map(stepSource));
    case "set-osd-class":
      return source.replace(/^(device (\d+) \S+).*$/gm, (line, start: string, id: string) =>
        change.osds.includes(Number(id)) ? `${start}${classSuffix(change.deviceClass)}` : line,
      );
    case "rename-class":
      return source
        .replace(
          /^(device \d+ \S+|\tid -\d+|\tstep take \S+) class (\S+)/gm,
          (text, start: string, name: string) =>
            name === change.from ? `${start}${classSuffix(change.to)}` : text,
        )
        .replace(/^rule (\S+) \{/gm, (_, name: string) => `rule ${change.rules[name] ?? name} {`);
    case "set-rule-class": {
      const { deviceClass, keepsMapping } = change;
      const chosen = rules.filter(({ name }) => change.rules.includes(name));
      if (keepsMapping && chosen.some(({ block }) => /step take \S+ class /.test(block))) return source;
      const restricted = source.replace(ruleBlock, (block, name: string) =>
        change.rules.includes(name)
          ? block.replace(
              /^(\tstep take \S+).*$/gm,
              (_, start: string) => `${start}${classSuffix(deviceClass)}`,
            )
          : block,
      );
      if (!keepsMapping || deviceClass === null) return restricted;
      return restricted.replace(bucketBlock, (block) => withSwappedId(block, deviceClass));
    }
  }
}

function withSwappedId(bucket: string, deviceClass: string): string {
  const idLine = /^\tid (-\d+)(?: class (\S+))?/gm;
  const ids = new Map([...bucket.matchAll(idLine)].map(([, id, name]) => [name, id]));
  if (!ids.has(deviceClass)) return bucket;
  return bucket.replace(idLine, (line, _, name: string | undefined) => {
    if (name === undefined) return `\tid ${ids.get(deviceClass)}`;
    return name === deviceClass ? `\tid ${ids.get(undefined)} class ${name}` : line;
  });
}

function classSuffix(deviceClass: string | null): string {
  return deviceClass === null ? "" : ` class ${deviceClass}`;
}
