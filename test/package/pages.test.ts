// The manual's pages, typed in their order on a machine that has the Debian package alone, without what it recommends.
// A program that is missing then is named before anything is changed, with the command that installs it, which is typed.
// Part of scripts/package/trial.sh, which has the machine: MICROCEPH_TRIAL_MACHINE is its process 1.
import { expect, it } from "vitest";
import { capture, type RunResult } from "../../scripts/lab/run.ts";
import { shownLines, type Typed, typeLines } from "../lab/support/manual.ts";

const machine = process.env.MICROCEPH_TRIAL_MACHINE;
const minute = 60_000;
/** Commands that install what was missing, in the order in which they were asked for. */
const named: string[] = [];

async function type(line: string): Promise<RunResult> {
  if (machine === undefined) throw new Error("there is no machine: npm run test:package");
  const place = ["--target", machine, "--all", "--root", "--wd"];
  const env = ["PATH=/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "LANG=C.UTF-8"];
  const command = ["env", "-i", ...env, "DEBIAN_FRONTEND=noninteractive", "sh", "-c", `cd; ${line}`];
  return capture("nsenter", [...place, "--", ...command], { deadlineMs: 6 * minute });
}

async function ok(line: string): Promise<string> {
  const { exitCode, stdout, stderr } = await type(line);
  expect(exitCode, `${line}: ${stdout}${stderr}`).toBe(0);
  return stdout;
}

/** What a refused command must leave as it was. */
const ofCeph = (): Promise<string> =>
  ok("ceph osd pool ls && ceph auth ls 2>/dev/null && ceph config dump && ceph mgr services");

/** A reader, who installs what a refusal names and types the line again. */
const reader = {
  async exec(_node: string, [, , line = ""]: readonly string[]): Promise<RunResult> {
    const before = line.startsWith("microceph enable") ? await ofCeph() : "";
    const result = await type(line);
    const install = /apt-get install [a-z0-9 -]+(?= \[)/.exec(result.stderr)?.[0];
    if (result.exitCode === 0 || install === undefined) return result;
    expect(await ofCeph(), line).toBe(before);
    named.push(install);
    await ok(`${install} --yes`);
    return type(line);
  },
};

const typed = (page: string, how: Readonly<Record<string, Typed>>, until = Number.POSITIVE_INFINITY) =>
  typeLines(reader, shownLines(page).slice(0, until), how);

const others: Typed = { left: "needs another host: test/long/manual.test.ts" };
const disks: Typed = { left: "needs disks: test/long/manual.test.ts, and encrypted ones test/vm" };

it("types what docs/install.md says of the installed package", async () => {
  const before = { left: "scripts/package/trial.sh has typed it" };
  const snap = { left: "test/snap/machine.test.ts" };
  const confined = { left: "needs a kernel with AppArmor: test/package/machine.test.ts" };
  // With a comment, as the page has it, and with the line ends of Windows.
  const setting = (line: string): Typed => ({
    as: `printf '%s # why\\r\\n' '${line}' >>/etc/default/microcephd`,
  });
  const faults = await typed("install.md", {
    ...Object.fromEntries(
      shownLines("install.md").flatMap(({ text }) => {
        if (/^(?:snap|mkdir .*snap|echo .*snap|for plug|done|npm run package -- snap)/.test(text))
          return [[text, snap]];
        if (/apparmor/.test(text)) return [[text, confined]];
        return /^(?:npm|apt-get|microcephd$|ln )/.test(text) ? [[text, before]] : [];
      }),
    ),
    "systemctl disable --now etcd haproxy keepalived": {
      left: "two of them are not here yet: see the last page",
    },
    "MICROCEPH_ADMISSION=approve": setting("MICROCEPH_ADMISSION=approve"),
    "MICROCEPH_EXPECT=5": setting("MICROCEPH_EXPECT=5"),
    "MICROCEPH_WINDOW=shut": setting("MICROCEPH_WINDOW=shut"),
    'MICROCEPH_OPTIONS="--interface eth1"': setting('MICROCEPH_OPTIONS="--interface lan0"'),
    "microceph cluster upgrade run": { left: "there is no cluster yet" },
  });
  expect(faults).toEqual([]);
  expect(await ok("until microceph mesh status; do sleep 1; done")).toMatch(/Window +shut/);
});

it("types docs/cluster.md", async () => {
  const faults = await typed("cluster.md", {
    "microceph mesh approve n4": others,
    "microceph mesh deny n5": others,
    "microceph cluster join TOKEN": others,
  });
  expect(faults).toEqual([]);
});

it("types docs/disks.md", async () => {
  const onDisks = shownLines("disks.md").filter(({ text }) =>
    /\/dev\/|--all-available|encryption/.test(text),
  );
  const faults = await typed("disks.md", {
    ...Object.fromEntries(onDisks.map(({ text }) => [text, disks])),
    "microceph disk rotate-key osd.3": disks,
    "microceph disk remove osd.3 --cancel": { left: "disk-remove.test.ts" },
    "microceph cluster remove n3 --dead": others,
    "microceph cluster zone set n1 room-1": { as: "microceph cluster zone set $(hostname) room-1" },
  });
  expect(faults).toEqual([]);
});

it("types docs/storage.md, as far as it is about one site", async () => {
  const site = shownLines("storage.md").findIndex(({ host }) => host !== "");
  const faults = await typed(
    "storage.md",
    {
      "rbd create images/disk1 --size 10G": { first: () => ok("microceph pool create images") },
      "ceph-fuse --client_fs home /mnt": {
        first: () => ok("apt-get install --yes ceph-fuse"),
        as: "ceph-fuse --client_fs home /mnt && mkdir /mnt/public && umount /mnt",
      },
      "ceph fs authorize home client.alice / rw": { first: () => ok("microceph fs create home") },
    },
    site,
  );
  expect(faults).toEqual([]);
});

it("types docs/gateways.md, and is told each package that is missing", async () => {
  const vip = "10.97.0.100";
  await ok("apt-get install --yes openssl");
  for (const name of ["s3", "new"]) {
    const subject = `-subj /CN=s3 -addext subjectAltName=IP:${vip}`;
    await ok(
      `openssl req -x509 -newkey rsa:2048 -nodes -days 30 ${subject} -keyout ${name}.key -out ${name}.crt`,
    );
  }
  const client: Typed = { left: "needs the kernel's client of NFS" };
  const faults = await typed("gateways.md", {
    "microceph enable rgw --target n2 --target n3": others,
    "microceph disable rgw --target n2": others,
    "ceph orch daemon add osd n1:/dev/sdb": disks,
    'ceph orch apply rgw microceph --placement="n2 n3"': others,
    "ceph orch host maintenance enter n3": others,
    "ceph orch host maintenance exit n3": others,
    "microceph enable ingress --vip 192.0.2.10": { as: `microceph enable ingress --vip ${vip}` },
    "systemctl disable --now nfs-ganesha": {
      first: async () => {
        const { exitCode, stderr } = await type("microceph enable nfs --cluster-id share");
        expect([exitCode, stderr]).toEqual([
          3,
          expect.stringMatching(/apt-get install nfs-ganesha nfs-ganesha-ceph \[/),
        ]);
        await ok("apt-get install --yes nfs-ganesha nfs-ganesha-ceph");
      },
    },
    "microceph fs create home": {
      // The page before this one has made it.
      first: () => ok("microceph fs remove home --yes-i-really-mean-it"),
    },
    "microceph enable nfs --cluster-id share --target n1 --target n2": {
      as: "microceph enable nfs --cluster-id share --target $(hostname)",
    },
    "mount -t nfs4 n1.example:/home /mnt": client,
    "microceph nfs export create /pub --fs home --path /public --read-only --squash all": {
      first: () => ok("ceph-fuse --client_fs home /mnt && mkdir /mnt/public && umount /mnt"),
    },
    "microceph enable ingress --vip 192.0.2.60/24 --service nfs": {
      as: `microceph enable ingress --vip ${vip}/24 --service nfs`,
    },
    "mount -t nfs4 192.0.2.60:/home /mnt": client,
  });
  expect(faults).toEqual([]);
  await ok("systemctl disable --now etcd haproxy keepalived");
  expect(named).toEqual([
    "apt-get install radosgw",
    "apt-get install haproxy keepalived",
    "apt-get install ceph-mgr-dashboard",
  ]);
});
