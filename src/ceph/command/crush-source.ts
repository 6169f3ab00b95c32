/** Ceph stores weights in units of 1/65536. */
const weightUnits = 0x10000;

/**
 * Adds a replicated rule to the output of `crushtool -d`. That output rounds weights to five decimal places, and
 * `crushtool -c` then rounds them down, which would change the placement of existing data. Five places identify a
 * weight, so each weight is written back with its exact value.
 */
export function withReplicatedRule(source: string, name: string, steps: readonly string[]): string {
  const exact = source.replace(/(?<=(?:\bweight|\[|\d\.\d{5}) +)\d+\.\d{5}(?=\s)/g, (rounded) =>
    (Math.round(Number(rounded) * weightUnits) / weightUnits).toFixed(16),
  );
  const used = new Set([...source.matchAll(/^rule \S+ \{\s+id (\d+)$/gm)].map((match) => Number(match[1])));
  let id = 0;
  while (used.has(id)) id += 1;
  const lines = [`id ${id}`, "type replicated", ...steps.map((step) => `step ${step}`)];
  const rule = `rule ${name} {\n${lines.map((line) => `\t${line}\n`).join("")}}\n`;
  // The grammar requires rules to come before the balancer's weight sets.
  const weightSets = exact.search(/^choose_args /m);
  return weightSets < 0
    ? `${exact}${rule}`
    : `${exact.slice(0, weightSets)}${rule}${exact.slice(weightSets)}`;
}
