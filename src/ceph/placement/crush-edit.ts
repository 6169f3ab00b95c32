import type { Bucket, CrushMap } from "./snapshot.ts";

/** Takes an OSD or a bucket out of every bucket that contains it. */
export function withoutItem(map: CrushMap, id: number): CrushMap {
  return map.buckets
    .filter(({ items }) => items.some((item) => item.id === id))
    .reduce(
      (edited, { name }) => withItems(edited, name, (items) => items.filter((item) => item.id !== id)),
      map,
    );
}

/** Puts an OSD or a bucket into a bucket, and takes it out of any other. */
export function withItem(map: CrushMap, parent: string, id: number, weight: number): CrushMap {
  return withItems(withoutItem(map, id), parent, (items) => [...items, { id, weight }]);
}

/** Sets the weight of an OSD in every bucket that contains it. */
export function withWeight(map: CrushMap, id: number, weight: number): CrushMap {
  return map.buckets
    .filter(({ items }) => items.some((item) => item.id === id))
    .reduce(
      (edited, { name }) =>
        withItems(edited, name, (items) => items.map((item) => (item.id === id ? { id, weight } : item))),
      map,
    );
}

/** Returns a function that yields the unused bucket IDs, beginning with the one closest to zero. */
export function unusedBucketIds(map: CrushMap): () => number {
  const used = new Set(map.buckets.flatMap(({ id, classIds }) => [id, ...Object.values(classIds)]));
  return (): number => {
    let id = -1;
    while (used.has(id)) id -= 1;
    used.add(id);
    return id;
  };
}

/**
 * Adds an empty bucket, unless a bucket of that name exists. CRUSH hashes bucket IDs, so the IDs are chosen exactly as
 * Ceph chooses them. The bucket gets the unused ID that is closest to zero, and its per-class copies get the next
 * unused IDs. Ceph numbers the copies in the order in which the device classes were created. That order is derived here
 * from the IDs of the parent bucket's copies.
 */
export function withBucket(map: CrushMap, name: string, type: string, parent: string): CrushMap {
  if (map.buckets.some((bucket) => bucket.name === name)) return map;
  const nextId = unusedBucketIds(map);
  const id = nextId();
  const classes = Object.entries(map.buckets.find((bucket) => bucket.name === parent)?.classIds ?? {});
  const classIds = Object.fromEntries(
    classes.sort(([, a], [, b]) => b - a).map(([name]) => [name, nextId()]),
  );
  const bucket: Bucket = { id, name, type, algorithm: "straw2", classIds, items: [] };
  return withItem({ ...map, buckets: [...map.buckets, bucket] }, parent, id, 0);
}

export function bucketWeight({ items }: Pick<Bucket, "items">): number {
  return items.reduce((sum, { weight }) => sum + weight, 0);
}

/** Changes the items of a bucket, and updates the weight of the bucket in all of its ancestors. */
function withItems(map: CrushMap, name: string, edit: (items: Bucket["items"]) => Bucket["items"]): CrushMap {
  const bucket = map.buckets.find((candidate) => candidate.name === name);
  if (bucket === undefined) return map;
  const changed = { ...bucket, items: edit(bucket.items) };
  const entry = { id: bucket.id, weight: bucketWeight(changed) };
  return map.buckets
    .filter(({ items }) => items.some(({ id }) => id === bucket.id))
    .reduce<CrushMap>(
      (edited, parent) =>
        withItems(edited, parent.name, (items) => items.map((item) => (item.id === entry.id ? entry : item))),
      { ...map, buckets: map.buckets.map((candidate) => (candidate === bucket ? changed : candidate)) },
    );
}
