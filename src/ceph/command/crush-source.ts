/** Ceph stores weights in units of 1/65536. */
const weightUnits = 0x10000;

/**
 * Restores the exact weights in the output of `crushtool -d`. That output rounds weights to five decimal places, and
 * `crushtool -c` would then round them down, which would change the placement of existing data. Five decimal places are
 * enough to determine the original fixed-point weight.
 */
export function withExactWeights(source: string): string {
  return source.replace(/(?<=(?:\bweight|\[|\d\.\d{5}) +)\d+\.\d{5}(?=\s)/g, (rounded) =>
    (Math.round(Number(rounded) * weightUnits) / weightUnits).toFixed(16),
  );
}

/** Adds a rule to the output of `crushtool -d`. `type` is `replicated` or `erasure`. */
export function withRule(source: string, name: string, type: string, steps: readonly string[]): string {
  const used = new Set([...source.matchAll(/^rule \S+ \{\s+id (\d+)$/gm)].map((match) => Number(match[1])));
  let id = 0;
  while (used.has(id)) id += 1;
  const lines = [`id ${id}`, `type ${type}`, ...steps.map((step) => `step ${step}`)];
  const rule = `rule ${name} {\n${lines.map((line) => `\t${line}\n`).join("")}}\n`;
  // The grammar requires rules to come before the balancer's weight sets.
  const weightSets = source.search(/^choose_args /m);
  return weightSets < 0
    ? `${source}${rule}`
    : `${source.slice(0, weightSets)}${rule}${source.slice(weightSets)}`;
}
