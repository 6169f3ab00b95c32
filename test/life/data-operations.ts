// Everything that an owner does to store, copy, protect and delete data. `checkHoldings` judges the results.
import type { Restored } from "#features/storage/snapshots/contract.ts";
import { pick, withOne } from "./choice.ts";
import { checkPolicies, type HeldImage } from "./holdings.ts";
import { type Operation, operations, type Situation } from "./operations.ts";
import type { Owner } from "./owner.ts";
import { Violation } from "./world.ts";

const [mostImages, mostSnapshots, mostBuckets] = [6, 3, 4];

/** The pools that can hold images. */
export function imagePools({ owner, seen }: Situation): string[] {
  return seen.pools.flatMap(({ name, isErasure }) => (owner.pools.has(name) && !isErasure ? name : []));
}

function rbd(owner: Owner, ...words: string[]): Promise<string> {
  owner.history.push(`rbd ${words.join(" ")}`);
  return owner.world.rbd(...words);
}

/** Writes one block, so that a clone still reads most of its data from its parent. */
async function write(owner: Owner, spec: string, image: HeldImage): Promise<void> {
  const oneBlock = ["--io-size=4K", "--io-total=4K", "--io-threads=1", "--io-pattern=rand"];
  await rbd(owner, "bench", spec, "--io-type=write", ...oneBlock);
  image.checksum = await owner.world.checksum(spec);
}

async function takeSnapshot(owner: Owner, spec: string, image: HeldImage): Promise<void> {
  const name = `snap${owner.history.length}`;
  if (await owner.run("createSnapshot", { target: `image:${spec}`, name }, []))
    image.snapshots.set(name, image.checksum);
}

/** An operation on one of the owner's images. */
function onImage(
  act: (
    owner: Owner,
    spec: string,
    image: HeldImage,
    choice: { number: number; confirms: boolean },
  ) => Promise<unknown>,
): Operation["run"] {
  return ({ owner }, { first, second, confirms }) =>
    withOne([...owner.holdings.images], first, ([spec, image]) =>
      act(owner, spec, image, { number: second, confirms }),
    );
}

async function isReportedWithRemedy(owner: Owner, target: string): Promise<boolean> {
  const reported = await owner.world.reported(owner.console);
  return reported.some(({ text }) => text.includes(`microceph snapshot policy remove ${target}`));
}

/** The policies of missing storage must be kept, and `status` must say how to end each of them. */
async function expectSuspension(owner: Owner, targets: readonly string[]): Promise<void> {
  for (const target of targets) {
    const isReported = await owner.world.waitForPolicies(() => isReportedWithRemedy(owner, target));
    await checkPolicies(owner);
    if (!isReported) throw new Violation("protection has stopped unnoticed", `the policy of ${target}`);
  }
}

async function expectPolicies(owner: Owner, targets: readonly string[]): Promise<void> {
  const expected = targets.toSorted().join();
  const listed = async (): Promise<string> =>
    (await owner.read<{ target: string }[]>("snapshotPolicies")).map(({ target }) => target).join();
  if (!(await owner.world.waitForPolicies(async () => (await listed()) === expected)))
    throw new Violation("a policy does not follow its storage", `${await listed()} instead of ${expected}`);
}

async function expectEndOfWarnings(owner: Owner, targets: readonly string[]): Promise<void> {
  for (const target of targets) {
    if (!(await owner.world.waitForPolicies(async () => !(await isReportedWithRemedy(owner, target)))))
      throw new Violation("a warning never ends", `the policy of ${target}`);
  }
}

/** Locked objects are never named by a removal, so they stay in the holdings. */
function forgetBuckets(
  { holdings: { buckets } }: Owner,
  isNamed: (name: string, user: string) => boolean,
): void {
  for (const [name, { user, isLocked }] of buckets)
    if (!isLocked && isNamed(name, user)) buckets.delete(name);
}

export const dataOperations = {
  /** Clones need a second pool early, and a pool of templates is not removed only in old age. */
  addImagePool: {
    ...operations.createPool,
    weights: [3, 2],
    run: async (situation, choice) =>
      imagePools(situation).length < 2 && operations.createPool.run(situation, { ...choice, first: 0 }),
  },
  removeImagePool: { ...operations.removePool, weights: [2, 3] },
  /** Some images store their data in another pool. */
  createImage: {
    routes: [],
    weights: [6, 3],
    async run(situation, { first, second }) {
      const { owner } = situation;
      const pools = owner.holdings.images.size < mostImages / 2 ? imagePools(situation) : [];
      await withOne(pools, first, async (pool) => {
        const spec = `${pool}/image${owner.history.length}`;
        const dataPool = (second % 4 === 3 && pick(pools, second >> 2)) || pool;
        await rbd(
          owner,
          "create",
          spec,
          "--size=16M",
          ...(dataPool === pool ? [] : [`--data-pool=${dataPool}`]),
        );
        const image = { pool, dataPool, parent: null, checksum: null, snapshots: new Map() };
        owner.holdings.images.set(spec, image);
        await write(owner, spec, image);
      });
    },
  },
  writeImage: { routes: [], weights: [3, 2], run: onImage(write) },
  takeSnapshot: {
    routes: ["createSnapshot"],
    weights: [2, 2],
    run: onImage(
      async (owner, spec, image) => image.snapshots.size < mostSnapshots && takeSnapshot(owner, spec, image),
    ),
  },
  /** The clone is in another pool if there is one. */
  cloneImage: {
    routes: ["createSnapshot"],
    weights: [4, 3],
    run: (situation, choice) =>
      onImage(async (owner, parent, image, { number }) => {
        if (owner.holdings.images.size >= mostImages) return;
        if (image.snapshots.size === 0) await takeSnapshot(owner, parent, image);
        const others = imagePools(situation).filter((name) => name !== image.pool);
        const pool = pick(others, number) ?? image.pool;
        await withOne([...image.snapshots], number, async ([snapshot, checksum]) => {
          const spec = `${pool}/clone${owner.history.length}`;
          await rbd(owner, "clone", "--rbd-default-clone-format=2", `${parent}@${snapshot}`, spec);
          owner.holdings.images.set(spec, { pool, dataPool: pool, parent, checksum, snapshots: new Map() });
        });
      })(situation, choice),
  },
  flattenClone: {
    routes: [],
    weights: [1, 3],
    run: onImage(async (owner, spec, image) => {
      if (image.parent !== null) await rbd(owner, "flatten", spec);
      image.parent = null;
    }),
  },
  /** The snapshot may be the parent of clones. */
  removeSnapshot: {
    routes: ["removeSnapshot"],
    weights: [2, 2],
    run: onImage((owner, spec, { snapshots }, { number }) =>
      withOne([...snapshots.keys()], number, async (name) => {
        if (await owner.run("removeSnapshot", { target: `image:${spec}`, name, confirmed: true }, []))
          snapshots.delete(name);
      }),
    ),
  },
  /** The result must equal the snapshot. A restore in place must also keep the state that it replaces. */
  restoreSnapshot: {
    routes: ["restoreSnapshot"],
    weights: [4, 4],
    run: onImage((owner, spec, image, { number, confirms: inPlace }) =>
      withOne([...image.snapshots], number, async ([snapshot, checksum]) => {
        const { images } = owner.holdings;
        if (inPlace ? image.snapshots.size > mostSnapshots : images.size >= mostImages) return;
        const to = `copy${owner.history.length}`;
        const request = {
          target: `image:${spec}`,
          snapshot,
          ...(inPlace ? { in_place: true, repeat: true } : { to }),
        };
        const restored = await owner.run<Restored>("restoreSnapshot", request, []);
        if (restored === null) return;
        if (inPlace) {
          image.snapshots.set(restored.safety_snapshot ?? "", image.checksum);
          image.checksum = checksum;
        } else images.set(`${image.pool}/${to}`, { ...image, parent: null, checksum, snapshots: new Map() });
      }),
    ),
  },
  setPolicy: {
    routes: ["setSnapshotPolicy"],
    weights: [5, 3],
    run({ owner }, { first }) {
      const { images, policies } = owner.holdings;
      const fileSystems = owner.world.isSimulated ? owner.fileSystems.map((name) => `fs:${name}`) : [];
      return withOne(
        [...[...images.keys()].map((spec) => `image:${spec}`), ...fileSystems],
        first,
        async (target) => {
          if (await owner.run("setSnapshotPolicy", { target, keep: "5min" }, [])) policies.add(target);
        },
      );
    },
  },
  removePolicy: {
    routes: ["removeSnapshotPolicy"],
    weights: [1, 1],
    run: ({ owner }, { first }) =>
      withOne([...owner.holdings.policies], first, async (target) => {
        if (await owner.run("removeSnapshotPolicy", { target }, [])) owner.holdings.policies.delete(target);
      }),
  },
  /**
   * An image with a policy, or its pool, has another name for a while. The policy follows both renames. The leader
   * notices the rename of an image only with the next snapshot, so real lives rename only pools.
   */
  rename: {
    routes: [],
    weights: [2, 2],
    async run({ owner }, { first, confirms }) {
      const { world, holdings } = owner;
      const scheduled = [...holdings.images].filter(([spec]) => holdings.policies.has(`image:${spec}`));
      await withOne(scheduled, first, async ([spec, { pool }]) => {
        const isImage = confirms && world.isSimulated;
        const [from, to] = isImage ? [spec, `${pool}/renamed`] : [pool, "renamed"];
        const rename = (...names: string[]): Promise<unknown> =>
          isImage ? world.rbd("rename", ...names) : world.ceph("osd", "pool", "rename", ...names);
        const original = [...holdings.policies];
        const newest = async (): Promise<string | undefined> =>
          (await world.rbd("snap", "ls", spec, "--format=json")).match(/scheduled-[^"]+/g)?.at(-1);
        const before = await newest();
        owner.history.push(`${from} is renamed for a while`);
        await rename(from, to);
        await expectPolicies(
          owner,
          original.map((target) => target.replace(new RegExp(`^image:${from}(?=/|$)`), `image:${to}`)),
        );
        await rename(to, from);
        await expectPolicies(owner, original);
        if (!(await world.waitForPolicies(async () => (await newest()) !== before)))
          throw new Violation("protection has stopped unnoticed", `${spec} gets no new snapshot`);
        await expectEndOfWarnings(owner, original);
      });
    },
  },
  /** Rebuilt monitors answer before their file systems are back. */
  missFileSystem: {
    routes: [],
    weights: [1, 1],
    isSimulatedOnly: true,
    run: ({ owner }, { first }) =>
      withOne(
        owner.fileSystems.filter((name) => owner.holdings.policies.has(`fs:${name}`)),
        first,
        async (name) => {
          owner.history.push(`the monitors do not know the file system ${name} for a while`);
          await owner.world.simulator?.withoutFileSystem(name, () => expectSuspension(owner, [`fs:${name}`]));
          await expectEndOfWarnings(owner, [`fs:${name}`]);
        },
      ),
  },
  /** The owner deletes an image with `rbd`, and then does what `status` says about its policy. */
  removeImage: {
    routes: ["removeSnapshotPolicy"],
    weights: [2, 2],
    run: onImage(async (owner, spec) => {
      const { images, policies } = owner.holdings;
      const target = `image:${spec}`;
      if ([...images.values()].some(({ parent }) => parent === spec)) return;
      await rbd(owner, "snap", "purge", spec);
      await rbd(owner, "rm", spec);
      images.delete(spec);
      if (!policies.has(target)) return;
      await expectSuspension(owner, [target]);
      await owner.run("removeSnapshotPolicy", { target }, []);
      policies.delete(target);
      await expectEndOfWarnings(owner, [target]);
    }),
  },
  storeObject: {
    routes: [],
    weights: [3, 2],
    isSimulatedOnly: true,
    async run({ owner }, { first, second }) {
      if (owner.holdings.buckets.size >= mostBuckets) return;
      const user = pick(["alice", "bob", "acme$tina"], first) ?? "";
      const name = `${user.includes("$") ? "acme/" : ""}bucket${owner.history.length}`;
      const bucket = { user, isLocked: second % 3 === 0 };
      owner.history.push(`${user} stores ${bucket.isLocked ? "a locked" : "an"} object in ${name}`);
      owner.world.simulator?.storeObject(name, bucket);
      owner.holdings.buckets.set(name, bucket);
    },
  },
  removeBucket: {
    routes: ["removeS3Bucket"],
    weights: [1, 1],
    isSimulatedOnly: true,
    run: ({ owner }, { first, confirms }) =>
      withOne([...owner.holdings.buckets.keys()], first, async (bucket) => {
        if ((await owner.run("removeS3Bucket", { bucket, purge_data: confirms }, [])) && confirms)
          forgetBuckets(owner, (name) => name === bucket);
      }),
  },
  removeS3User: {
    routes: ["removeS3User"],
    weights: [2, 2],
    isSimulatedOnly: true,
    run: ({ owner }, { first, confirms }) =>
      withOne([...owner.holdings.buckets.values()], first, async ({ user }) => {
        if ((await owner.run("removeS3User", { user, purge_data: confirms }, [])) && confirms)
          forgetBuckets(owner, (_, other) => other === user);
      }),
  },
  /** The gateways are disabled, and the owner removes one of their pools. */
  removeGatewayPool: {
    routes: ["removePool"],
    weights: [1, 1],
    isSimulatedOnly: true,
    async run({ owner }, { first }) {
      if (owner.holdings.buckets.size === 0) return;
      await owner.world.simulator?.withGatewayPools(async (pools) => {
        if (await owner.run("removePool", { pool: pick(pools, first), confirmed: true }, []))
          forgetBuckets(owner, () => true);
      });
    },
  },
} satisfies Record<string, Operation>;

export type DataOperationName = keyof typeof dataOperations;
