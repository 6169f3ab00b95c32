// Everyday programs and random operations give the same results on a share that Linux has mounted as on its own disk.
import { globSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { shellLine } from "#scripts/lab/lab-client.ts";
import { clientAddress, nodeStateDir } from "#scripts/lab/layout.ts";
import { killChosen } from "#scripts/lab/node-daemon.ts";
import { descendsFrom } from "#scripts/lab/processes.ts";
import { workstationRecipe } from "#scripts/vm/image.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import type { Ability } from "#test/lab/support/differential/operations.ts";
import {
  DifferentialTrial,
  readTree,
  type ShareAccess,
  shareSeeds,
} from "#test/lab/support/differential/trial.ts";
import { createInputs, type Workload, workloads } from "#test/lab/support/file-workloads.ts";
import { KernelLab, kernelSuite } from "#test/lab/support/kernel-lab.ts";
import { referenceShare, startPlainSamba } from "#test/lab/support/reference-gateways.ts";
import { addUser, passwordOf } from "#test/lab/support/smb-client.ts";

const failoverPipe = "/srv/failover";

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

  /** Kills our gateway once the replay asks for it. Its successor starts on the same host, and has none of its state. */
  async function failOver(protocol: string): Promise<void> {
    await setup.client.ok(`cat ${failoverPipe}.start`, minutes(5).deadlineMs);
    const program = protocol === "smb" ? "smbd" : "ganesha.nfsd";
    const killed = await killChosen(setup.lab.hosts.node("n1").holder, (all) => {
      const first = all.find(({ args }) => basename(args[0] ?? "") === program && !args.includes("--daemon"));
      return first === undefined
        ? []
        : all.filter((one) => one === first || descendsFrom(one, first.pid, all));
    });
    expect(killed).toBeGreaterThan(0);
    await setup.client.ok(`: >${failoverPipe}.end`);
  }

  function mountedAccess(place: string, abilities: readonly Ability[] = ["copy", "punch"]): ShareAccess {
    return {
      abilities,
      replay: async (directory, operations) => {
        const failsOver =
          ["smb", "nfs"].includes(place) && operations.some(({ kind }) => kind === "failover");
        const request = JSON.stringify({
          place: {
            protocol: "posix",
            root: `/mnt/${place}/${directory}`,
            ...(failsOver && { failoverPipe }),
          },
          operations,
        });
        const command = `${asUser(place, "python3 /srv/replay.py")} <<'END'\n${request}\nEND`;
        const [output] = await Promise.all([
          setup.client.ok(command, minutes(6).deadlineMs),
          failsOver && failOver(place),
        ]);
        return output;
      },
    };
  }

  /** The parameters of our SMB share, except for those that select its storage and its users. */
  async function ourSmbParameters(): Promise<string> {
    const config = await setup.lab.run("n1", ["cat", `${nodeStateDir}/data/smb/samba/smb.conf`]);
    const lines = (/^\[smb\]\n([^[]*)/m.exec(config)?.[1] ?? "").split("\n");
    expect(lines).toContainEqual(expect.stringContaining("create mask"));
    return lines.filter((line) => !/^\s*(path|vfs objects|force user|ceph|shadow)/.test(line)).join("\n");
  }

  beforeAll(async () => {
    setup = await KernelLab.up("kernel-files", { nodes: 1, image: workstationRecipe });
    const { lab, cluster, client } = setup;
    const server = (await lab.node("n1")).ip;
    const prepareClient = async (): Promise<void> => {
      await client.ok(`set -e; echo '${server} microceph.local' >>/etc/hosts
        mkfifo -m 666 ${failoverPipe}.start ${failoverPipe}.end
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
      const parameters = await ourSmbParameters();
      await startPlainSamba(lab, { name: "plain", host: "n1", port: 4450 }, undefined, { parameters });
      mountCommands.set(
        "plain",
        `mount -t cifs -o username=alice,port=4450 //${server}/${referenceShare} /mnt/plain`,
      );
    };
    await Promise.all([prepareClient(), createShares()]);
    for (const place of mountCommands.keys()) await mountAgain(place);
  }, minutes(20).deadlineMs);
  afterAll(() => setup?.down());

  it("names a Docker volume that is refused for its NFS version, and prints options that work", async () => {
    const { lab, cluster, client } = setup;
    const shown = await cluster.run("n1", "share", "show", "nfs");
    const [, type = "", options = "", device = ""] =
      /docker volume create -o type=(\S+) -o 'o=(\S+)' -o 'device=(\S+)' nfs$/m.exec(shown) ?? [];
    // Docker calls mount(2) without the helper mount.nfs.
    const mount = `import ctypes, os, sys; libc = ctypes.CDLL(None, use_errno=True); a = [x.encode() for x in sys.argv]
if libc.mount(a[1], b"/media", a[2], ctypes.c_ulong(0), a[3]): sys.exit(os.strerror(ctypes.get_errno()))`;
    const mountAsDocker = (given: string): Promise<{ code: number; output: string }> =>
      client.run(`${shellLine(["python3", "-c", mount, device, type, given])} && umount /media`);
    expect(await mountAsDocker(options)).toEqual({ code: 0, output: "" });

    const withVersion = (option: string): string => options.replace(/nfsvers=[\d.]+/, option);
    expect((await mountAsDocker(withVersion("nfsvers=4"))).output).toContain("Protocol not supported");
    const { stdout } = await lab.exec("n1", ["microceph", "doctor"], minutes(2));
    const report = stdout.replace(/\s+/g, " ");
    expect(report).toContain(`refused the device at ${clientAddress(lab.hosts.record().number)}`);
    expect(report).toContain("used NFS 4.0");
    expect(await mountAsDocker(withVersion(/nfsvers=[\d.]+\d/.exec(report)?.[0] ?? "none"))).toEqual({
      code: 0,
      output: "",
    });
  });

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

    it.each(shareSeeds(2))(
      "sizes, dates, modes and holes through a failover, with SHARE_SEED=%i",
      async (seed) => {
        const access = mountedAccess(place, [
          "punch",
          "attributes",
          ...(place === "nfs" ? ["reclaim" as const] : []),
        ]);
        const reference = mountedAccess(place === "smb" ? "plain" : "local");
        using trial = new DifferentialTrial(access, seed, `attributes-${seed}`, reference);
        const tree = await trial.compare(300, true);
        await mountAgain(place);
        expect(await readTree(access, trial.directory)).toEqual(tree);
      },
    );
  });
});
