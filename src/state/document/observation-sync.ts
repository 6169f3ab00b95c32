import { bucketOf, type Observation, type Observations } from "./observations.ts";

/**
 * The size limit, in characters, for the observations in one sync message. Observations are grouped into buckets by a
 * hash of their keys, and a bucket is always sent whole. No further bucket is added once the message has reached this
 * size.
 */
const maxMessageLength = 1024 * 1024;

type Digests = Readonly<Record<string, string>>;

/**
 * Observations are grouped into hash buckets by key. This lists buckets whose digests differ between two members, and
 * all observations that the sender has in those buckets.
 */
export interface BucketContents {
  readonly buckets: string[];
  readonly items: Observation[];
}

/**
 * Returns this member's observations in the hash buckets whose digests differ from the peer's digests (`theirs`).
 * Buckets that do not fit into one message are omitted.
 */
export function differingBuckets(observations: Observations, theirs: Digests): BucketContents {
  const ours = observations.digests();
  const differing = Object.keys({ ...ours, ...theirs }).filter((bucket) => ours[bucket] !== theirs[bucket]);
  return fitting(differing, observations.list(new Set(differing)));
}

/**
 * Returns this member's observations that are missing or different in the hash buckets that the peer has sent
 * (`theirs`). Observations that do not fit into one message are omitted.
 */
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
