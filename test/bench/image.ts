// The container image under podman. Each time begins with the podman command, and the client uses the published port.
import { waitUntil } from "#process/wait-until.ts";
import { type Container, loadImage, podman, Volume } from "#test/package/support/container.ts";
import type { Bench, Comparison } from "./bench.ts";

type Turn = Record<"first" | "memory" | "stop" | "again", number>;

/** Starts a container, and returns when an object has been written and read. */
async function serve(volume: Volume, signal: AbortSignal): Promise<Container> {
  const container = await volume.run({ MICROCEPH_BUCKET: "first" });
  const write = async (): Promise<true | undefined> => {
    try {
      return (
        (await container.s3("first/object", { method: "PUT", body: container.id, signal })).ok || undefined
      );
    } catch (error) {
      // `fetch` throws a TypeError while the gateway does not listen.
      if (!(error instanceof TypeError)) throw error;
      return undefined;
    }
  };
  await waitUntil("the first object", write, { deadlineMs: 300_000, intervalMs: 100, signal });
  if ((await (await container.s3("first/object")).text()) !== container.id)
    throw new Error("the object differs");
  return container;
}

async function measureTurn(image: string, signal: AbortSignal): Promise<Turn> {
  await using volume = new Volume(image);
  const timed = async <T>(work: () => Promise<T>): Promise<[number, T]> => {
    const start = performance.now();
    const result = await work();
    return [(performance.now() - start) / 1000, result];
  };
  const [first, container] = await timed(() => serve(volume, signal));
  const sizes = await container.shell("cat /proc/[0-9]*/smaps_rollup 2>/dev/null | grep ^Pss:");
  const memory = (sizes.match(/\d+/g) ?? []).reduce((sum, kib) => sum + Number(kib) / 1024, 0);
  const [stop] = await timed(() => podman("stop", "--time=120", container.id));
  const [again] = await timed(() => serve(volume, signal));
  return { first, memory, stop, again };
}

export const bench: Bench = {
  name: "image",
  about: "the container image: time to the first object, memory, stop and restart",
  runs: 3,
  warmUps: 0,
  async open() {
    const image = await loadImage();
    // One turn gives all four figures.
    const turns: Turn[] = [];
    const figure = (name: keyof Turn): Comparison["ours"] => {
      let index = -1;
      return async (signal) => {
        index += 1;
        const turn = turns[index] ?? (await measureTurn(image, signal));
        turns[index] = turn;
        return turn[name];
      };
    };
    const reference = "";
    return {
      comparisons: [
        { title: "first object, new volume", unit: "s", reference, absoluteAim: 10, ours: figure("first") },
        { title: "memory of all processes (PSS)", unit: "MiB", reference, ours: figure("memory") },
        { title: "stop", unit: "s", reference, absoluteAim: 10, ours: figure("stop") },
        { title: "first object, existing volume", unit: "s", reference, ours: figure("again") },
      ],
      dispose: async () => undefined,
    };
  },
};
