import type { Bucket, CrushMap, Rule } from "./snapshot.ts";

/** Lookups in the hierarchy of a CRUSH map. */
export class CrushTree {
  readonly #map: CrushMap;
  readonly #buckets: ReadonlyMap<number, Bucket>;
  readonly #parents = new Map<number, Bucket>();
  readonly #classes: ReadonlyMap<number, string | null>;

  constructor(map: CrushMap) {
    this.#map = map;
    this.#buckets = new Map(map.buckets.map((bucket) => [bucket.id, bucket]));
    this.#classes = new Map(map.devices.map(({ id, deviceClass }) => [id, deviceClass]));
    for (const bucket of map.buckets) {
      for (const { id } of bucket.items) this.#parents.getOrInsert(id, bucket);
    }
  }

  classOf(osd: number): string | null {
    return this.#classes.get(osd) ?? null;
  }

  /** The CRUSH weight of an OSD, in 16.16 fixed point; 0 if the OSD is in no bucket. */
  weightOf(osd: number): number {
    return this.#parents.get(osd)?.items.find(({ id }) => id === osd)?.weight ?? 0;
  }

  /** The name of the bucket that directly contains a bucket; null if there is none. */
  parentOf(name: string): string | null {
    const bucket = this.#map.buckets.find((one) => one.name === name);
    return (bucket && this.#parents.get(bucket.id)?.name) ?? null;
  }

  /** The name of the bucket of this type above an OSD; null if there is none. */
  above(osd: number, type: string): string | null {
    if (type === "osd") return `osd.${osd}`;
    for (let bucket = this.#parents.get(osd); bucket; bucket = this.#parents.get(bucket.id)) {
      if (bucket.type === type) return bucket.name;
    }
    return null;
  }

  /** The OSDs below a bucket; none if the bucket does not exist. */
  osdsIn(name: string): number[] {
    const below = (bucket: Bucket | undefined): number[] =>
      (bucket?.items ?? []).flatMap(({ id }) => (id >= 0 ? [id] : below(this.#buckets.get(id))));
    return below(this.#map.buckets.find((bucket) => bucket.name === name));
  }

  /** The OSDs with a CRUSH weight among which a rule chooses. */
  osdsOfRule(rule: Rule): number[] {
    const osds = rule.steps.flatMap((step) =>
      step.op === "take"
        ? this.osdsIn(step.bucket).filter(
            (osd) => step.deviceClass === null || this.classOf(osd) === step.deviceClass,
          )
        : [],
    );
    return [...new Set(osds)].filter((osd) => this.weightOf(osd) > 0);
  }
}

/** The bucket types over which a rule spreads data, widest first. */
export function domainsOf(rule: Rule): string[] {
  return rule.steps.flatMap((step) => ("type" in step ? [step.type] : []));
}

/** The device class to which a rule is restricted; null if it uses all classes. */
export function classOfRule(rule: Rule): string | null {
  return rule.steps.flatMap((step) => (step.op === "take" ? [step.deviceClass] : []))[0] ?? null;
}

/** The steps of the rule that `ceph osd crush rule create-replicated` creates. */
export function replicatedSteps(
  failureDomain: string,
  deviceClass: string | null = null,
  root = "default",
): Rule["steps"] {
  return [
    { op: "take", bucket: root, deviceClass },
    { op: failureDomain === "osd" ? "choose_firstn" : "chooseleaf_firstn", num: 0, type: failureDomain },
    { op: "emit" },
  ];
}
