// How fast `share import` brings small files in on simulated hard disks, and how its memory depends on their number.
import { minutes } from "#test/lab/support/cluster.ts";
import type { Bench } from "./bench.ts";
import { ShareLab } from "./ceph/share-lab.ts";

const smbFiles = 50;
const trees = { few: 2_000, many: 12_000 } as const;
const filesPerFolder = 500;

interface Import {
  readonly msPerFile: number;
  readonly peakMib: number;
}

/** The time includes the plans and the verification. The memory is that of the process that copies. */
async function importTree(setup: ShareLab, tree: keyof typeof trees): Promise<Import> {
  const script = `microceph share import smb /run/old/${tree} --to ${crypto.randomUUID()} --yes >&2 & command=$!
    while kill -0 $command 2>/dev/null; do
      grep -s VmHWM $(pgrep -f 'imports.tasks:run_tas[k]' | sed 's|.*|/proc/&/status|') /dev/null || :; sleep 1
    done; wait $command`;
  const began = performance.now();
  const peaks = (await setup.lab.run("n1", ["sh", "-ec", script], minutes(10))).matchAll(/(\d+) kB/g);
  return {
    msPerFile: (performance.now() - began) / trees[tree],
    peakMib: Math.max(...[...peaks].map(([, kib]) => Number(kib))) / 1024,
  };
}

export const bench: Bench = {
  name: "shares-import",
  about: "small files through `share import` on hard disks, against one SMB connection",
  runs: 1,
  warmUps: 0,
  async open() {
    const [setup, share] = await ShareLab.up(async (one) => {
      const created = await one.createShare("smb");
      await one.withMount(`install -d -m 777 ${created.directory}/empty`);
      for (const [name, files] of Object.entries(trees)) {
        await one.sh(`for folder in $(seq ${files / filesPerFolder}); do mkdir -p /run/old/${name}/$folder
          head -c ${filesPerFolder * 16}K /dev/urandom | split -b 16K - /run/old/${name}/$folder/; done`);
      }
      await one.setSlow(true);
      return created;
    });
    const comparisons = [
      {
        title: "import of small files",
        unit: "ms",
        reference: "one SMB connection",
        aim: 0.2,
        ours: async () => (await importTree(setup, "many")).msPerFile,
        theirs: async () => ((await setup.run(share, "write_small", "empty", smbFiles)) * 1000) / smbFiles,
      },
      {
        title: `memory for ${trees.many} files`,
        unit: "MiB",
        reference: `${trees.few} files`,
        aim: 1.2,
        ours: async () => (await importTree(setup, "many")).peakMib,
        theirs: async () => (await importTree(setup, "few")).peakMib,
      },
    ];
    return { comparisons, dispose: () => setup.lab.down() };
  },
};
