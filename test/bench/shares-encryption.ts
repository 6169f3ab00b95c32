// Our encrypted SMB share against a NAS that encrypts too, and what encryption costs in time and in processor time.
import { nodeStateDir } from "#scripts/lab/layout.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import { startPlainSamba } from "#test/lab/support/reference-gateways.ts";
import type { Bench, Comparison } from "./bench.ts";
import { type Place, ShareLab } from "./ceph/share-lab.ts";

const largeMib = 128;
const smallFiles = 25;
/** GnuTLS falls back to Nettle, which would detect the processor's instructions by itself. */
const withoutAes = "GNUTLS_CPUID_OVERRIDE=0x1 NETTLE_FAT_OVERRIDE=none";

type Variant = "ours" | "unencrypted" | "nas" | "nasWithoutAes";
type Figure = "write" | "read" | "small" | "writeProcessor" | "readProcessor";
type Turn = Readonly<Record<Variant, Readonly<Record<Figure, number>>>>;

interface Server {
  readonly place: Place;
  readonly pidFile: string;
}

async function startServers(setup: ShareLab): Promise<Record<Exclude<Variant, "unencrypted">, Server>> {
  const place = await setup.createShare("smb");
  const startNas = async (name: string, port: number, environment = ""): Promise<Server> => {
    const [disk = ""] = await setup.addHardDisks(1);
    await setup.setSlow(false);
    const options = { disk, environment, encrypts: true };
    const root = await startPlainSamba(setup.lab, { name, host: "n1", port }, [name], options);
    return {
      place: { protocol: "smb", share: name, port, directory: `${root}/${name}`, isLocal: true },
      pidFile: `${root}/../smbd.pid`,
    };
  };
  const servers = {
    ours: { place, pidFile: `${nodeStateDir}/data/smb/samba/pid/smbd.pid` },
    nas: await startNas("plain", 4450),
    nasWithoutAes: await startNas("software", 4451, withoutAes),
  };
  await setup.setSlow(true);
  return servers;
}

/** The processor time of an smbd and of its running and finished children. proc_pid_stat(5) counts it in units of 10 ms. */
async function processorSeconds(setup: ShareLab, { pidFile }: Server): Promise<number> {
  const output = await setup.sh(
    `pid=$(cat ${pidFile}); for one in $pid $(pgrep -P $pid); do cat /proc/$one/stat || :; done`,
  );
  const lines = output.trim().split("\n");
  const ticks = lines.flatMap((line) => line.slice(line.lastIndexOf(")")).split(" ").slice(12, 16));
  return ticks.reduce((sum, one) => sum + Number(one), 0) / 100;
}

async function measure(setup: ShareLab, server: Server): Promise<Record<Figure, number>> {
  const { place } = server;
  const perGib = 1024 / largeMib;
  const atStart = await processorSeconds(setup, server);
  const write = await setup.run(place, "write_large", "", largeMib);
  const afterWrite = await processorSeconds(setup, server);
  if (!place.isLocal) await setup.sh("ceph tell 'osd.*' cache drop");
  const read = await setup.run(place, "read_large", "", largeMib);
  const afterRead = await processorSeconds(setup, server);
  return {
    write: write * perGib,
    read: read * perGib,
    small: ((await setup.run(place, "write_small", "", smallFiles)) * 1000) / smallFiles,
    writeProcessor: (afterWrite - atStart) * perGib,
    readProcessor: (afterRead - afterWrite) * perGib,
  };
}

async function setEncryption(setup: ShareLab, isOn: boolean): Promise<void> {
  await setup.sh(`microceph enable smb --encrypt ${isOn}`);
  // The gateway would otherwise write its configuration again, without the limit on requests.
  const isApplied = async (): Promise<boolean> =>
    ((await setup.lab.get("n1", "/1.0/services/smb/applied")) as { digest: unknown }).digest !== null;
  await setup.lab.waitFor("the gateway to apply its shares", isApplied, minutes(1));
  await setup.limitRequests();
}

export const bench: Bench = {
  name: "shares-encryption",
  about: "an encrypted SMB share against a NAS that encrypts too, and against the share without encryption",
  runs: 3,
  warmUps: 1,
  async open() {
    const [setup, servers] = await ShareLab.up(startServers);
    const measureOurs = async (isEncrypted: boolean): Promise<Record<Figure, number>> => {
      await setEncryption(setup, isEncrypted);
      return measure(setup, servers.ours);
    };
    // All rows read the same turns, because each change of the setting restarts the gateway.
    const turns: Turn[] = [];
    const figureOf = (variant: Variant, figure: Figure): (() => Promise<number>) => {
      let next = 0;
      return async () => {
        const turn = turns[next] ?? {
          ours: await measureOurs(true),
          nas: await measure(setup, servers.nas),
          unencrypted: await measureOurs(false),
          nasWithoutAes: await measure(setup, servers.nasWithoutAes),
        };
        turns[next++] = turn;
        return turn[variant][figure];
      };
    };
    const references = { nas: "the NAS", unencrypted: "our share without encryption" };
    const row = (
      title: string,
      figure: Figure,
      against: keyof typeof references,
      own: Variant = "ours",
    ): Comparison => ({
      title,
      unit: figure === "small" ? "ms" : "s/GiB",
      reference: references[against],
      ours: figureOf(own, figure),
      theirs: figureOf(against, figure),
    });
    const comparisons = [
      row("large write", "write", "nas"),
      row("large read", "read", "nas"),
      row("large write", "write", "unencrypted"),
      row("large read", "read", "unencrypted"),
      row("small file", "small", "unencrypted"),
      row("processor time of smbd, writing", "writeProcessor", "unencrypted"),
      row("processor time of smbd, reading", "readProcessor", "unencrypted"),
      row(
        "processor time of the NAS without AES instructions, writing",
        "writeProcessor",
        "nas",
        "nasWithoutAes",
      ),
      row(
        "processor time of the NAS without AES instructions, reading",
        "readProcessor",
        "nas",
        "nasWithoutAes",
      ),
    ];
    return { comparisons, dispose: () => setup.lab.down() };
  },
};
