import type { Bucket, CrushMap, Rule, RuleStep } from "./snapshot.ts";

/**
 * The source text of a CRUSH map for `crushtool -c`. The compiled text places data exactly as the original map does:
 * bucket IDs are kept, and weights are not rounded as they are by `crushtool -d`. Names are replaced with generated
 * ones, so no name that an operator chose can be mistaken for syntax. The text is for simulation only.
 */
export function crushText(map: CrushMap): string {
  const classes = [...new Set(map.devices.flatMap(({ deviceClass }) => deviceClass ?? []))];
  const className = (name: string): string => `c${classes.indexOf(name)}`;
  const typeName = (name: string): string => `t${map.types.find((type) => type.name === name)?.id}`;
  const itemName = (id: number): string => (id >= 0 ? `d${id}` : `b${-id}`);

  const bucketLines = (bucket: Bucket): string[] => [
    `${typeName(bucket.type)} ${itemName(bucket.id)} {`,
    `id ${bucket.id}`,
    ...Object.entries(bucket.classIds)
      .filter(([name]) => classes.includes(name))
      .map(([name, id]) => `id ${id} class ${className(name)}`),
    `alg ${bucket.algorithm}`,
    "hash 0",
    ...bucket.items.map(({ id, weight }) => `item ${itemName(id)} weight ${(weight / 0x10000).toFixed(16)}`),
    "}",
  ];

  /** The source text of a rule's step. Null for a `take` step whose bucket or device class has no OSDs left. */
  const stepText = (step: RuleStep): string | null => {
    if (step.op === "emit") return "emit";
    if (step.op === "take") {
      const bucket = map.buckets.find(({ name }) => name === step.bucket);
      if (bucket === undefined) return null;
      if (step.deviceClass === null) return `take ${itemName(bucket.id)}`;
      if (!classes.includes(step.deviceClass)) return null;
      return `take ${itemName(bucket.id)} class ${className(step.deviceClass)}`;
    }
    if ("type" in step) return `${step.op.replace("_", " ")} ${step.num} type ${typeName(step.type)}`;
    return `${step.op} ${step.num}`;
  };

  const ruleLines = (rule: Rule): string[] => [
    `rule r${rule.id} {`,
    `id ${rule.id}`,
    `type ${rule.type}`,
    // Ceph 16 requires these two lines, and later releases ignore them.
    "min_size 1",
    "max_size 255",
    // A `take` of a bucket or class without OSDs is omitted. The steps after it then choose nothing, which is also what
    // they would do in an empty bucket.
    ...rule.steps.flatMap((step) => stepText(step) ?? []).map((text) => `step ${text}`),
    "}",
  ];

  return [
    ...Object.entries(map.tunables).map(([name, value]) => `tunable ${name} ${value}`),
    ...map.devices.map(
      ({ id, deviceClass }) =>
        `device ${id} ${itemName(id)}${deviceClass === null ? "" : ` class ${className(deviceClass)}`}`,
    ),
    ...map.types.map(({ id }) => `type ${id} t${id}`),
    ...childrenFirst(map.buckets).flatMap(bucketLines),
    ...map.rules.flatMap(ruleLines),
    "",
  ].join("\n");
}

/** `crushtool` requires that a bucket is defined before another bucket contains it. */
function childrenFirst(buckets: readonly Bucket[]): Bucket[] {
  const byId = new Map(buckets.map((bucket) => [bucket.id, bucket]));
  const ordered = new Set<Bucket>();
  const visit = (bucket: Bucket | undefined): void => {
    if (bucket === undefined || ordered.has(bucket)) return;
    for (const { id } of bucket.items) visit(byId.get(id));
    ordered.add(bucket);
  };
  for (const bucket of buckets) visit(bucket);
  return [...ordered];
}
