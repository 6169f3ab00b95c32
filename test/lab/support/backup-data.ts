import { expect } from "vitest";
import type { Job } from "#api/contract/jobs.ts";
import type { BackupTarget } from "#features/protection/backup/contract.ts";
import { replaceWithCheapKey } from "#test/support/cheap-restic-key.ts";
import { minutes } from "./cluster.ts";
import type { Lab } from "./lab.ts";

/** It has characters that are syntax in a shell, or outside ASCII. */
export const passphrase = `Grüße, "backup" 100% $ecret`;

/** Runs shell scripts on one host of a lab, with the passphrase in the variables of our CLI and of restic. */
export class BackupHost {
  readonly lab: Lab;
  readonly node: string;

  constructor(lab: Lab, node: string) {
    this.lab = lab;
    this.node = node;
  }

  #call(script: string): [string, string[], { deadlineMs: number; input: string }] {
    const prepare =
      'IFS= read -r p; export MICROCEPH_PASSPHRASE="$p" RESTIC_PASSWORD="$p" RESTIC_CACHE_DIR=/run/restic';
    return [this.node, ["sh", "-ec", `${prepare}\n${script}`], { ...minutes(6), input: `${passphrase}\n` }];
  }

  /** The script must succeed. Returns its standard output. */
  sh(script: string): Promise<string> {
    return this.lab.run(...this.#call(script));
  }

  /** The script must fail. Returns its standard error. */
  async refusal(script: string): Promise<string> {
    const { exitCode, stdout, stderr } = await this.lab.exec(...this.#call(script));
    expect(exitCode, `${script}\n${stdout}`).not.toBe(0);
    return stderr;
  }

  /** Runs a command of the CLI. The caller is trusted with the type of its JSON. */
  async json<T>(command: string): Promise<T> {
    return JSON.parse(await this.sh(`microceph ${command} --format json`));
  }

  async target(name: string): Promise<BackupTarget | undefined> {
    return (await this.json<BackupTarget[]>("backup target list")).find((one) => one.name === name);
  }

  async jobs(): Promise<Job[]> {
    return (await this.lab.get(this.node, "/1.0/jobs")) as Job[];
  }

  /** The last job of this kind, once it has ended. */
  ended(kind: string, wait = minutes(3)): Promise<Job> {
    return this.lab.waitFor(
      `the job ${kind} to end`,
      async () => {
        const job = (await this.jobs()).findLast((one) => one.kind === kind);
        return job?.state !== "running" && job;
      },
      wait,
    );
  }

  /** Gives the host a /mnt of its own, and mounts a new disk at /mnt/usb. Returns the device. */
  async attachDisk(size: string): Promise<string> {
    const [device = ""] = await this.lab.disk(this.node, size);
    await this.sh(
      `mount -t tmpfs mnt /mnt; mkdir /mnt/usb; mkfs.ext4 -q -m 0 ${device}; mount ${device} /mnt/usb`,
    );
    return device;
  }

  /** Runs a script in a share's directory, or in the root of the file system `shares`, through Ceph's own client. */
  inFiles(share: string | null, script: string): Promise<string> {
    const directory = share === null ? "" : `volumes/microceph-shares/${share}/*/`;
    return this.sh(`
      mkdir -p /run/cephfs
      mountpoint -q /run/cephfs ||
        ceph-fuse --client_acl_type posix_acl --fuse_default_permissions=false /run/cephfs >/dev/null 2>&1 </dev/null
      cd /run/cephfs/${directory}
      ${script}`);
  }

  /**
   * The files for `clientView`. A file system is described without its shares and the manager's state. The directories
   * that other restores add entries to, which are the top directory and `volumes`, are described without their times.
   */
  describeFiles(share: string | null): Promise<string> {
    return this.inFiles(
      share,
      `export LC_ALL=C
      list() { find . -regex '[.]/volumes/\\(microceph-shares\\|[_$].*\\)' -prune -o ! -type s \\( "$@" \\); }
      each() { list $1 -print0 | sort -z | xargs -0r $2 | cat -v; }
      list -regex '[.]\\(/volumes\\)?' -printf '%p %U:%G %m\\n' -o -printf '%p %y %U:%G %m %T@ %n %l\\n' | sort | cat -v
      each -true 'getfattr -h -d -m ^(user|system|security|trusted) -e hex'
      each '-type b,c' 'stat -c %n:%t:%T'
      each '-type f' sha256sum`,
    );
  }

  /** Gives the repository in this directory a key that costs restic no time to derive. The passphrase is kept. */
  useCheapKey(repository: string): Promise<void> {
    const url = `/proc/${this.lab.hosts.node(this.node).holder}/root${repository}`;
    const read = (args: readonly string[]) => this.sh(`restic -r ${repository} --no-lock ${args.join(" ")}`);
    return replaceWithCheapKey({ url, read }, passphrase);
  }

  /** Waits until restic has uploaded something, but has not finished. */
  async untilUploading(repository: string): Promise<void> {
    const size = async (): Promise<number> => Number(await this.sh(`du -sk ${repository}/data | cut -f1`));
    const before = await size();
    await this.lab.waitFor("restic to upload data", async () => (await size()) > before + 200, minutes(2));
  }
}

/** The start of a curl command line that signs a request with an S3 key. */
export function signedCurl(key: { readonly access_key: string; readonly secret_key: string }): string {
  const credentials = `--user '${key.access_key}:${key.secret_key}'`;
  return `curl -fsS --aws-sigv4 aws:amz:default:s3 ${credentials} -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD'`;
}
