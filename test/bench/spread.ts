// Virtual time from an edit of the document until the last of 1000 simulated members has it.
import { documentSpread } from "#test/sim/command/document-spread.ts";
import type { Bench } from "./bench.ts";

export const bench: Bench = {
  name: "spread",
  about: "an edit of the document until 1000 simulated members have it, with a tenth of all packets lost",
  runs: 1,
  warmUps: 0,
  async open(say) {
    let seed = 0;
    const ours = async (): Promise<number> => {
      seed += 1;
      const { median, p99 } = await documentSpread({ nodes: 1000, edits: 100, loss: 0.1, seed });
      say(`seed ${seed}: median ${median} ms`);
      return (p99 ?? Number.NaN) / 1000;
    };
    return {
      comparisons: [{ title: "99 % of 100 edits", unit: "s", reference: "", absoluteAim: 2, ours }],
      dispose: async () => undefined,
    };
  },
};
