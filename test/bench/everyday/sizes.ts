// The contents of the small and the large cluster. The same seed gives the same names and sizes.
import { Random } from "#test/support/virtual-time.ts";

export interface Contents {
  readonly users: readonly { readonly name: string; readonly groups: readonly string[] }[];
  /** `users` may name groups. A share with `isHome` is the home folder of its only user. */
  readonly shares: readonly {
    readonly name: string;
    readonly users: readonly string[];
    readonly isHome: boolean;
  }[];
  readonly s3Users: readonly string[];
  readonly buckets: readonly { readonly name: string; readonly owner: string }[];
  readonly images: readonly { readonly name: string; readonly bytes: number }[];
  /** The files and snapshots of the share `files`. */
  readonly files: number;
  readonly snapshots: number;
}

const syllables = ["ka", "lo", "mi", "ran", "te", "su", "vo", "ben", "di", "ar"];
const topics = ["Café", "Büro", "Plans", "Scans", "Łódź", "R&D"];

/** What the large cluster has beyond the small one, which has 3 users, 2 shares, a bucket and an image. */
export function growth(seed: number): Contents {
  const random = new Random(seed);
  const word = (): string =>
    Array.from({ length: random.whole(2, 4) }, () => random.pick(syllables)).join("");
  const names = (count: number): string[] => Array.from({ length: count }, (_, index) => `${word()}${index}`);
  const groups = names(30);
  const users = names(297).map((name) => ({
    name,
    groups: [...new Set([random.pick(groups), random.pick(groups)])],
  }));
  const s3Users = names(99);
  return {
    users,
    shares: [
      ...users.map(({ name }) => ({ name, users: [name], isHome: true })),
      ...names(61).map((name) => ({
        name: `${random.pick(topics)} ${name}`,
        users: [`@${random.pick(groups)}`],
        isHome: false,
      })),
    ],
    s3Users,
    buckets: names(199).map((name) => ({ name, owner: random.pick(s3Users) })),
    images: names(199).map((name) => ({ name, bytes: random.whole(1, 64) * 2 ** 20 })),
    files: random.whole(29_000, 31_000),
    // Ceph allows 100, and the benchmark takes further snapshots.
    snapshots: 90,
  };
}
