import { type Condition, defineCondition } from "../../../health/condition.ts";
import { mayRun, run, say } from "../../../health/text.ts";
import { interfaceProblem } from "../../../node/network/chosen-interfaces.ts";
import type { DaemonSettings } from "../../../node/settings.ts";

interface Mistake {
  readonly name: string;
  readonly reason: string;
}

const settingIgnored = defineCondition<Mistake>({
  code: "SETTING_IGNORED",
  severity: "warning",
  isLocal: true,
  problem: ({ name, reason }) => say`microcephd on ${name} ignores a setting: ${reason}`,
  advice: ({ name }) => say`correct the setting, and then on ${name} ${run("restartDaemon")}`,
});

const interfaceUnusable = defineCondition<Mistake>({
  code: "INTERFACE_UNUSABLE",
  severity: "warning",
  isLocal: true,
  problem: ({ name, reason }) => say`on ${name}, ${reason}`,
  advice: ({ name }) =>
    say`connect the interface, or correct the setting and ${mayRun("restartDaemon")} on ${name}`,
});

/** Mistakes in this node's own settings. */
export function settingsConditions({ name, mistakes = [], interfaces }: DaemonSettings): Condition[] {
  const problem = interfaceProblem(interfaces);
  return [
    ...mistakes.map((reason) => settingIgnored.raise({ name, reason })),
    ...(problem === null ? [] : [interfaceUnusable.raise({ name, reason: problem })]),
  ];
}
