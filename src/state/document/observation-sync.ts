import { bucketOf, type Observation, type Observations } from "./observations.ts";

/** No further bucket is added to a message once it has this many characters. */
const maxMessageLength = 1024 * 1024;

type Digests = Readonly<Record<string, string>>;

/** Some of the buckets in which two members differ, with all of one member's observations in those buckets. */
export interface BucketContents {
  readonly buckets: string[];
  readonly items: Observation[];
}

/** This member's contents of the buckets that differ from the given digests, as many as fit into a message. */
export function differingBuckets(observations: Observations, theirs: Digests): BucketContents {
  const ours = observations.digests();
  const differing = Object.keys({ ...ours, ...theirs }).filter((bucket) => ours[bucket] !== theirs[bucket]);
  return fitting(differing, observations.list(new Set(differing)));
}

/** What this member has in those buckets and the other member lacks, as much as fits into a message. */
export function lackingItems(observations: Observations, theirs: BucketContents): Observation[] {
  const known = new Map(theirs.items.map((item) => [item.key, item]));
  const lacking = observations.list(new Set(theirs.buckets)).filter(({ key, stamp, text }) => {
    const item = known.get(key);
    return item?.stamp !== stamp || item.text !== text;
  });
  return fitting(theirs.buckets, lacking).items;
}

function fitting(buckets: readonly string[], items: readonly Observation[]): BucketContents {
  const byBucket = Map.groupBy(items, ({ key }) => bucketOf(key));
  const contents: BucketContents = { buckets: [], items: [] };
  let length = 0;
  for (const bucket of buckets) {
    if (length > maxMessageLength) break;
    contents.buckets.push(bucket);
    contents.items.push(...(byBucket.get(bucket) ?? []));
    length += JSON.stringify(byBucket.get(bucket) ?? "").length;
  }
  return contents;
}
