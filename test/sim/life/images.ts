// RBD images in a simulated Ceph. As in Ceph, nothing keeps a pool that an image needs from being deleted.
import { constants } from "node:os";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { ImageLinks } from "#features/storage/pools/image-links.ts";
import type { CephState } from "./ceph-state.ts";

/** The contents of an image or a snapshot: the numbers of the writes that it holds itself, and its parent. */
interface Layer {
  writes: readonly number[];
  parent: { readonly image: Image; readonly layer: Layer } | null;
}

interface Image extends Layer {
  readonly id: string;
  name: string;
  readonly poolId: number;
  readonly dataPoolId: number;
  readonly snapshots: Map<string, Layer>;
}

function fail(errno: "ENOENT" | "EEXIST" | "ENOTEMPTY"): never {
  const data = { exitCode: constants.errno[errno], stderr: `rbd: ${errno}` };
  throw new MicrocephError("PROGRAM_FAILED", `rbd failed with ${errno}`, { data });
}

export class SimImages {
  readonly #ceph: CephState;
  readonly #images = new Set<Image>();
  #writes = 0;
  #created = 0;

  constructor(ceph: CephState) {
    this.#ceph = ceph;
  }

  /** Null if the image or the snapshot cannot be read. */
  checksum(spec: string): string | null {
    const image = this.#find(spec);
    const layer = image && this.#layerOf(image, spec);
    return (image && layer && this.#read(image, layer)?.join()) ?? null;
  }

  /** What `ceph/image_links.py` reports. No simulated image is mirrored or in the trash. */
  links(pools: readonly string[]): ImageLinks {
    const images = [...this.#images].flatMap(({ name, poolId, dataPoolId, parent }) => {
      const pool = this.#poolName(poolId) ?? "";
      const parentPools = [parent && this.#poolName(parent.image.poolId)].flatMap((one) => one ?? []);
      return pools.includes(pool) ? { name: `${pool}/${name}`, inTrash: false, dataPoolId, parentPools } : [];
    });
    return { images, mirrored: [], open: [], unreadable: [] };
  }

  /** Runs `rados getomapval` for the name of an image. */
  lookUp(args: readonly string[]): { exitCode: number; stdout: string; stderr: string } {
    const image = [...this.#images].find(
      ({ id, poolId }) => args.includes(`id_${id}`) && args.includes(`--pool=${this.#poolName(poolId)}`),
    );
    return { exitCode: image ? 0 : 1, stdout: image ? `\0\0\0\0${image.name}` : "No such key", stderr: "" };
  }

  /** Runs `rbd`. Every option must be one word. */
  run(args: readonly string[]): unknown {
    const words = args.filter((word) => !word.startsWith("--"));
    const verb = words.splice(0, words[0] === "snap" ? 2 : 1).join(" ");
    const [spec = "", to = ""] = words;
    const dataPool = args.find((word) => word.startsWith("--data-pool="))?.split("=")[1];
    if (verb === "create") return this.#create(spec, dataPool, { writes: [], parent: null });
    const image = this.#find(spec) ?? fail("ENOENT");
    const snapshot = spec.split("@")[1] ?? "";
    if (verb === "snap create") {
      if (image.snapshots.has(snapshot)) fail("EEXIST");
      return void image.snapshots.set(snapshot, { writes: image.writes, parent: image.parent });
    }
    const layer = this.#layerOf(image, spec) ?? fail("ENOENT");
    switch (verb) {
      case "info":
        return {
          ...{
            id: image.id,
            size: 2 ** 24,
            block_name_prefix: image.name,
            features: [],
            parent: layer.parent ? {} : undefined,
          },
          data_pool: image.dataPoolId === image.poolId ? undefined : this.#poolName(image.dataPoolId),
        };
      case "status":
        return { watchers: [] };
      case "snap ls":
        return [...image.snapshots.keys()].map((name) => ({ name, timestamp: "" }));
      case "snap rm":
        return void image.snapshots.delete(snapshot);
      case "snap purge":
        return image.snapshots.clear();
      case "snap rollback":
        return void Object.assign(image, layer);
      case "bench":
        this.#writes += 1;
        return void Object.assign(image, { writes: [...image.writes, this.#writes] });
      case "clone":
        return this.#create(to, dataPool, { writes: [], parent: { image, layer } });
      case "cp":
        // Like the real command, this misses what a clone reads from its parent.
        return this.#create(to, dataPool, { writes: layer.writes, parent: null });
      case "flatten":
        for (const one of [image, ...image.snapshots.values()])
          Object.assign(one, { writes: this.#read(image, one) ?? fail("ENOENT"), parent: null });
        return undefined;
      case "rename":
        if (this.#find(to) !== undefined) fail("EEXIST");
        return void Object.assign(image, { name: to.split("/")[1] });
      case "rm":
        return void (image.snapshots.size > 0 ? fail("ENOTEMPTY") : this.#images.delete(image));
      default:
        throw new Error(`\`rbd ${args.join(" ")}\` is not simulated`);
    }
  }

  #poolName(id: number): string | undefined {
    return this.#ceph.pools.find((pool) => pool.id === id)?.name;
  }

  #find(spec: string): Image | undefined {
    return [...this.#images].find(
      ({ poolId, name }) => `${this.#poolName(poolId)}/${name}` === spec.split("@")[0],
    );
  }

  #layerOf(image: Image, spec: string): Layer | undefined {
    const [, snapshot] = spec.split("@");
    return snapshot === undefined ? image : image.snapshots.get(snapshot);
  }

  #read({ poolId, dataPoolId }: Image, { writes, parent }: Layer): number[] | null {
    if ([poolId, dataPoolId].some((id) => this.#poolName(id) === undefined)) return null;
    const inherited = parent === null ? [] : this.#read(parent.image, parent.layer);
    return inherited && [...inherited, ...writes];
  }

  #create(spec: string, dataPool: string | undefined, layer: Layer): undefined {
    if (this.#find(spec) !== undefined) fail("EEXIST");
    const [pool, name = ""] = spec.split("/");
    const idOf = (wanted = pool): number =>
      this.#ceph.pools.find((one) => one.name === wanted)?.id ?? fail("ENOENT");
    this.#created += 1;
    const id = String(this.#created);
    this.#images.add({
      ...layer,
      id,
      name,
      poolId: idOf(),
      dataPoolId: idOf(dataPool),
      snapshots: new Map(),
    });
  }
}
