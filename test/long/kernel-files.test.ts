// Everyday programs and random operations give the same results on a share that Linux has mounted as on its own disk.
import { globSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { shellLine } from "../../scripts/lab/lab-client.ts";
import { clientAddress } from "../../scripts/lab/layout.ts";
import { workstationRecipe } from "../../scripts/vm/image.ts";
import { minutes } from "../lab/support/cluster.ts";
import {
  DifferentialTrial,
  readTree,
  type ShareAccess,
  shareSeeds,
} from "../lab/support/differential/trial.ts";
import { createInputs, type Workload, workloads } from "../lab/support/file-workloads.ts";
import { KernelLab, kernelSuite } from "../lab/support/kernel-lab.ts";
import { referenceShare, startPlainSamba } from "../lab/support/reference-gateways.ts";
import { addUser, passwordOf } from "../lab/support/smb-client.ts";

kernelSuite("files on shares that Linux has mounted", () => {
  let setup: KernelLab;
  /** The commands that mount the directories of `/mnt`. `/mnt/local` is on the client's own disk. */
  const mountCommands = new Map<string, string>();
  const localResults = new Map<Workload, Promise<string>>();

  /** NFS squashes root, and only root can write to an SMB share that is mounted without the option `uid`. */
  function asUser(place: string, script: string): string {
    const user = place === "smb" || place === "plain" ? 0 : 1000;
    return shellLine([
      "setpriv",
      `--reuid=${user}`,
      `--regid=${user}`,
      "--clear-groups",
      "env",
      "HOME=/srv",
      "bash",
      "-ec",
      script,
    ]);
  }

  async function mountAgain(place: string): Promise<void> {
    const mount = mountCommands.get(place);
    if (mount === undefined) return;
    const password = shellLine([passwordOf("alice")]);
    await setup.client.ok(`set -e; mkdir -p /mnt/${place}; ! mountpoint -q /mnt/${place} || umount /mnt/${place}
      PASSWD=${password} ${mount}`);
  }

  async function perform(place: string, { name, run, check }: Workload): Promise<string> {
    const directory = `/mnt/${place}/${name.replace(/\W+/g, "-")}`;
    const step = async (script: string): Promise<string> => {
      const inside = `mkdir -p ${directory}; cd ${directory}; ${script}`;
      const { code, output } = await setup.client.run(asUser(place, inside), minutes(4).deadlineMs);
      return `${output.replaceAll(directory, ".")}exit code ${code}\n`;
    };
    const output = await step(run);
    await mountAgain(place);
    return output + (await step(check));
  }

  function localResult(workload: Workload): Promise<string> {
    const result = localResults.get(workload) ?? perform("local", workload);
    localResults.set(workload, result);
    return result;
  }

  function mountedAccess(place: string): ShareAccess {
    return {
      abilities: ["copy", "punch"],
      replay: (directory, operations) => {
        const request = JSON.stringify({
          place: { protocol: "posix", root: `/mnt/${place}/${directory}` },
          operations,
        });
        const command = `${asUser(place, "python3 /srv/replay.py")} <<'END'\n${request}\nEND`;
        return setup.client.ok(command, minutes(5).deadlineMs);
      },
    };
  }

  beforeAll(async () => {
    setup = await KernelLab.up("kernel-files", { nodes: 1, image: workstationRecipe });
    const { lab, cluster, client } = setup;
    const server = (await lab.node("n1")).ip;
    const prepareClient = async (): Promise<void> => {
      await client.ok(`set -e; echo '${server} microceph.local' >>/etc/hosts
        mkdir /mnt/local; chown 1000:1000 /srv /mnt/local
        printf '[user]\\nname = A\\nemail = a@example.org\\n[safe]\\ndirectory = *\\n' >/srv/.gitconfig`);
      await client.ok(asUser("local", createInputs));
      for (const file of globSync(join(import.meta.dirname, "../lab/support/differential/*.py"))) {
        await client.ok(`cat >/srv/${basename(file)} <<'END'\n${readFileSync(file, "utf8")}END`);
      }
    };
    const createShares = async (): Promise<void> => {
      await cluster.run("n1", "cluster", "bootstrap");
      await cluster.run("n1", "disk", "add", "loop,2G,1");
      await addUser(lab, "n1", "alice");
      const options = {
        smb: ["--user", "alice"],
        nfs: ["--nfs", "--client", clientAddress(lab.hosts.record().number)],
      };
      for (const [share, given] of Object.entries(options)) {
        const output = await cluster.run("n1", "share", "create", share, ...given);
        mountCommands.set(share, `${/mount -t .* \/mnt$/m.exec(output)?.[0]}/${share}`);
      }
      const smb = mountCommands.get("smb") ?? "";
      mountCommands.set("nobrl", `${smb.replace(/smb$/, "nobrl")} -o nobrl,uid=1000,gid=1000`);
      await startPlainSamba(lab, { name: "plain", host: "n1", port: 4450 });
      mountCommands.set(
        "plain",
        `mount -t cifs -o username=alice,port=4450 //${server}/${referenceShare} /mnt/plain`,
      );
    };
    await Promise.all([prepareClient(), createShares()]);
    for (const place of mountCommands.keys()) await mountAgain(place);
  }, minutes(20).deadlineMs);
  afterAll(() => setup?.down());

  describe.each(["smb", "nfs"])("by %s", (place) => {
    it.each(workloads)("$name", async (workload) => {
      const local = await localResult(workload);
      expect(local.match(/^exit code .*/gm), local).toEqual(["exit code 0", "exit code 0"]);
      const expected = place === "smb" && workload.needsUnix ? await perform("plain", workload) : local;
      // Linux sends POSIX locks as SMB locks, which SQLite cannot use, also on a plain Samba.
      const mount = place === "smb" && workload.needsPosixLocks ? "nobrl" : place;
      expect(await perform(mount, workload)).toBe(expected);
    });

    it.each(shareSeeds(1))("random operations with SHARE_SEED=%i", async (seed) => {
      const access = mountedAccess(place);
      using trial = new DifferentialTrial(access, seed);
      const tree = await trial.compare(300);
      await mountAgain(place);
      expect(await readTree(access, trial.directory)).toEqual(tree);
    });
  });
});
