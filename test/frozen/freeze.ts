// Runs a release on one host of a lab, and adds what it has stored to test/frozen/releases: freeze.ts FORMAT COMMIT
// Nothing here may read the state with today's code, because the test compares today's reading with this record.
import { execFileSync } from "node:child_process";
import {
  chmodSync,
  cpSync,
  globSync,
  mkdirSync,
  mkdtempDisposableSync,
  realpathSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { constants, zstdCompressSync } from "node:zlib";
import { pino } from "pino";
import type { MeshStatus } from "#api/contract/mesh-status.ts";
import type { S3User } from "#features/access/s3/contract.ts";
import { checkout } from "#scripts/lab/layout.ts";
import { run } from "#scripts/lab/run.ts";
import { ownRelease, treesDirectory } from "#scripts/lab/trees.ts";
import { BackupHost, passphrase, signedCurl } from "#test/lab/support/backup-data.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { releasedBinary, releasedCommits } from "#test/lab/support/released.ts";
import { type FrozenContents, frozenPath, releasesDirectory } from "./frozen.ts";
import { given, steps } from "./steps.ts";

/** A reply is recorded if the release has the route. */
const recordedPaths =
  `mesh settings tokens cluster/zones client/configs log-level journal jobs disks services/rgw
  services/nfs services/smb nfs/exports shares users snapshot-policies clients alerts/channels ui/accounts ui/activity
  backup/targets backup/targets/usb/backups`.split(/\s+/);

/** Ceph's own stores, logs, caches, sockets and generated files are left out. */
const keptFiles = [
  "{node.key*,state.db,state.db-wal}",
  "{conf,copies}/*",
  "etcd/{started,decision}",
  "etcd/data/member/{snap/*,wal/*.wal}",
  "data/*/ceph-*/{*.json,block,keyring,fsid,ceph_fsid,type,whoami,ready,kv_backend}",
  "supervisors/*/spec.json",
];

const format = Number(process.argv[2]);
const commit = releasedCommits.find((one) => one === process.argv[3]);
if (!Number.isInteger(format) || commit === undefined) {
  throw new Error(
    `Usage: npm run freeze -- FORMAT COMMIT, where COMMIT is one of ${releasedCommits.join(", ")}`,
  );
}
const release = realpathSync(dirname(dirname(releasedBinary(commit, "microcephd"))));

async function store(host: BackupHost): Promise<void> {
  const variables = Object.entries(given).map(([name, value]) => `${name}='${value}'`);
  // On a busy machine a command can exceed its deadline, and b3edead refuses to bootstrap in its first seconds.
  const sh = async (script: string): Promise<void> => {
    for (const line of script.trim().split(/\n\s*/)) {
      process.stdout.write(`${line}\n`);
      const attempt = () => host.sh(`${variables.join(" ")}; ${line}`).then(() => true);
      await host.lab.waitFor(line, attempt, { ...minutes(5), everyMs: 2000 });
    }
  };
  await sh("microceph cluster bootstrap");
  await host.attachDisk("200M");
  for (const { since, until = format, script } of steps)
    if (since <= format && format <= until) await sh(script);
  if (format >= 3) {
    await host.useCheapKey("/mnt/usb/repository");
    await host.inFiles("photos", `printf %s '${given.note}' >note; sync note`);
    const { keys } = await host.json<S3User>("s3 user key app");
    const { ip } = await host.lab.node("n1");
    await sh(`printf %s "$note" >/mnt/note; ${keys.map(signedCurl).at(-1)} -T /mnt/note http://${ip}:8080/docs/note
      microceph backup run
      microceph backup verify`);
  }
  await sh("microceph cluster backup /mnt/usb/cluster.backup");
}

async function repliesOf(lab: Lab): Promise<FrozenContents["replies"]> {
  const replies: Record<string, unknown> = {};
  for (const path of recordedPaths.map((name) => `/1.0/${name}`)) {
    const { status, body } = await lab.api("n1", "GET", path, undefined, 120_000);
    if (status === 200) replies[path] = (body as { metadata: unknown }).metadata;
    // The first releases take an unknown name after `services/` for an invalid kind of daemon.
    else if (status !== 404 && status !== 400) throw new Error(`GET ${path}: ${JSON.stringify(body)}`);
  }
  return replies;
}

/** No route returns the whole document, so the release's own modules read it. Opening changes the files. */
async function documentOf(state: string, { self, cluster }: MeshStatus): Promise<FrozenContents["document"]> {
  const load = (name: string) => import(globSync(`${release}/src/**/${name}.ts`).join());
  const [{ LocalStore }, { DocumentStore }] = [await load("local-store"), await load("document-store")];
  // Since format 4, the features declare which of their entries are stored beside the Automerge document.
  const declarations =
    format >= 4 && (await load("node/feature")).declarationsOf((await load("features/features")).features);
  const document = new DocumentStore(
    { self: self.id, cluster: cluster?.id, ...declarations },
    { store: LocalStore.open(join(state, "state.db")), now: Date.now, log: pino(), verify: () => true },
  );
  document.open();
  return document.view();
}

function archiveOf(directory: string): Buffer {
  const options = [
    "--sparse",
    "--hole-detection=raw",
    "--sort=name",
    "--owner=0",
    "--group=0",
    "--numeric-owner",
  ];
  const tar = execFileSync("tar", ["--create", ...options, "state", "usb"], {
    cwd: directory,
    maxBuffer: 2 ** 28,
  });
  for (const path of [release, realpathSync(checkout), treesDirectory()])
    if (tar.includes(path)) {
      const context = JSON.stringify(tar.toString("latin1", tar.indexOf(path) - 80, tar.indexOf(path) + 160));
      throw new Error(`The release has stored ${path}, which is a path of this machine: ${context}`);
    }
  return zstdCompressSync(tar, { params: { [constants.ZSTD_c_compressionLevel]: 19 } });
}

// The first release does not support the newest Ceph. The tree of Ceph 16 has no NFS gateway.
const ceph = format === 1 ? "16" : ownRelease();
await run("sh", [join(checkout, "scripts/lab/tree.sh"), ceph], minutes(10));
using directory = mkdtempDisposableSync(join(tmpdir(), "microceph-freeze-"));
// A release stores the paths of its own programs, so it runs from outside the checkout.
chmodSync(directory.path, 0o755);
for (const part of ["bin", "dist"])
  cpSync(join(release, part), join(directory.path, part), { recursive: true });
process.env.MICROCEPH_LAB_DAEMON = join(directory.path, "bin/microcephd");
const lab = await Lab.up("freeze", { nodes: 1, ceph });
try {
  const host = new BackupHost(lab, "n1");
  await store(host);
  const adminKey = (await host.sh("ceph auth get-key client.admin")).trim();
  const replies = await repliesOf(lab);
  const at = Date.now();
  await lab.kill("n1", "daemon");
  const { holder, files } = lab.hosts.node("n1");
  execFileSync("cp", ["-r", `/proc/${holder}/root/mnt/usb`, directory.path]);
  await lab.kill("n1", "all");
  for (const name of globSync(keptFiles, { cwd: files.state }))
    cpSync(join(files.state, name), join(directory.path, "state", name), { verbatimSymlinks: true });
  const archive = archiveOf(directory.path);
  const document = await documentOf(join(directory.path, "state"), replies["/1.0/mesh"] as MeshStatus);
  const contents: FrozenContents = {
    format,
    commit,
    at,
    given: { ...given, passphrase },
    adminKey,
    replies,
    document,
  };
  mkdirSync(releasesDirectory, { recursive: true });
  writeFileSync(`${frozenPath(contents)}.tar.zst`, archive);
  writeFileSync(`${frozenPath(contents)}.json`, `${JSON.stringify(contents, null, 1)}\n`);
  process.stdout.write(`Wrote ${frozenPath(contents)}.json and .tar.zst (${archive.length} bytes).\n`);
} finally {
  await lab.down();
}
