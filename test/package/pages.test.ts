// A clean machine is installed as docs/install.md says for one way (MICROCEPH_TRIAL_WAY), without what apt recommends;
// then the manual's pages are typed in their order. A program that is missing is named before anything is changed, with
// the command that installs it, which is typed. Part of `npm run test:package` and `npm run test:snap`.
import { expect, it } from "vitest";
import type { RunResult } from "#scripts/lab/run.ts";
import { type Pages, shownLines, type Typed, typeLines } from "#test/lab/support/manual.ts";
import { ok, type } from "./support/machine.ts";
import { type Sections, ways } from "./support/ways.ts";

const diskPages = ["disks.md", "advanced/racks.md"];
const gatewayPages = ["advanced/s3.md", "advanced/gateways.md"];
const operationPages = ["operate.md", "advanced/scripts.md"];

const way = ways[process.env.MICROCEPH_TRIAL_WAY ?? ""];
if (way === undefined) throw new Error("no way to install is named: npm run test:package");

/** Commands that install what was missing, in the order in which they were asked for. */
const named: string[] = [];

/** What a refused command must leave as it was. */
const ofCeph = (): Promise<string> =>
  ok("ceph osd pool ls && ceph auth ls 2>/dev/null && ceph config dump && ceph mgr services");

/** A reader, who installs what a refusal names and types the line again. */
const reader = {
  async exec(_node: string, [, , line = ""]: readonly string[]): Promise<RunResult> {
    const before = !way?.bringsServices && line.startsWith("microceph enable") ? await ofCeph() : "";
    const result = await type(line);
    const install = /apt-get install [a-z0-9 -]+(?= \[)/.exec(result.stderr)?.[0];
    if (result.exitCode === 0 || install === undefined) return result;
    expect(await ofCeph(), line).toBe(before);
    named.push(install);
    await ok(`${install} --yes`);
    if (install.includes("nfs-ganesha")) await ok("systemctl disable --now nfs-ganesha");
    return type(line);
  },
};

const typed = (page: Pages, how: Readonly<Record<string, Typed>>) => typeLines(reader, shownLines(page), how);

const others: Typed = { left: "needs another host: test/long/manual.test.ts" };
const disks: Typed = { left: "needs disks: test/long/manual.test.ts, and encrypted ones test/vm" };

const fuse = "ceph-fuse --client_fs home /mnt";
const makeFolder = `${way.mount(fuse)} && mkdir /mnt/public && umount /mnt`;

/** How the page's lines are typed that match. */
const each = (page: Pages, pattern: RegExp, how: (line: string) => Typed): Record<string, Typed> =>
  Object.fromEntries(shownLines(page).flatMap(({ text }) => (pattern.test(text) ? [[text, how(text)]] : [])));

async function typeSections(sections: Sections): Promise<void> {
  for (const [heading, how] of Object.entries(sections)) {
    expect(await typeLines(reader, shownLines("install.md", heading), how), heading).toEqual([]);
  }
}

it("installs as docs/install.md says", async () => {
  await typeSections(way.install);
  expect(await ok(`systemctl is-enabled ${way.service}`)).toBe("enabled\n");
  expect(
    await ok(
      "timeout 60 sh -c 'until microceph mesh status 2>/dev/null; do sleep 1; done' || microceph mesh status",
    ),
  ).toMatch(/Window +closed/);
});

it("types docs/cluster.md", async () => {
  const faults = await typed("cluster.md", {
    "microceph mesh approve n4": others,
    "microceph mesh deny n5": others,
    "microceph cluster join TOKEN": others,
  });
  expect(faults).toEqual([]);
  expect(await ok("microceph ui")).toContain("https://");
});

it("types the pages on disks and racks", async () => {
  const faults = await typed(diskPages, {
    ...each(diskPages, /\/dev\/|--all-available|encryption/, () => disks),
    "microceph disk rotate-key osd.3": disks,
    "microceph disk remove osd.3 --cancel": { left: "disk-remove.test.ts" },
    "microceph cluster zone set n4 room-1": { as: "microceph cluster zone set $(hostname) room-1" },
  });
  expect(faults).toEqual([]);
});

it("types docs/advanced/storage.md", async () => {
  const faults = await typed("advanced/storage.md", {
    "rbd create images/disk1 --size 10G": { first: () => ok("microceph pool create images") },
    [fuse]: { first: () => ok("command -v ceph-fuse || apt-get install --yes ceph-fuse"), as: makeFolder },
  });
  expect(faults).toEqual([]);
});

it("types the pages on S3 and gateways, and is told each package that is missing", async () => {
  const vip = "10.97.0.100";
  await ok("apt-get install --yes openssl");
  for (const name of ["s3", "new"]) {
    const subject = `-subj /CN=s3 -addext subjectAltName=IP:${vip}`;
    await ok(
      `openssl req -x509 -newkey rsa:2048 -nodes -days 30 ${subject} -keyout ${name}.key -out ${name}.crt`,
    );
  }
  const client: Typed = { left: "needs the kernel's client of NFS" };
  const faults = await typed(gatewayPages, {
    "microceph enable rgw --target n2 --target n3": others,
    "microceph disable rgw --target n2": others,
    "ceph orch daemon add osd n1:/dev/sdb": disks,
    'ceph orch apply rgw microceph --placement="n2 n3"': others,
    "ceph orch host maintenance enter n3": others,
    "ceph orch host maintenance exit n3": others,
    "microceph enable ingress --vip 192.0.2.10": { as: `microceph enable ingress --vip ${vip}` },
    "microceph enable nfs --cluster-id share --target n1 --target n2": {
      as: "microceph enable nfs --cluster-id share --target $(hostname)",
    },
    "mount -t nfs4 n1.example:/home /mnt": client,
    "microceph nfs export create /pub --fs home --path /public --read-only --squash all --client '*'": {
      first: () => ok(makeFolder),
    },
    "microceph enable ingress --vip 192.0.2.60": { as: `microceph enable ingress --vip ${vip}` },
    "microceph enable ingress --vip 192.0.2.60 --service nfs": {
      as: `microceph enable ingress --vip ${vip} --service nfs`,
    },
    "mount -t nfs4 -o timeo=50 192.0.2.60:/home /mnt": client,
  });
  expect(faults).toEqual([]);
  const missing = way.bringsServices
    ? []
    : ["radosgw", "haproxy keepalived", "nfs-ganesha nfs-ganesha-ceph", "ceph-mgr-dashboard"];
  expect(named).toEqual(missing.map((packages) => `apt-get install ${packages}`));
});

it("types the pages on operation and scripts", async () => {
  await ok("apt-get install --yes curl");
  const faults = await typed(operationPages, {
    ...each(operationPages, /\bn[1-4]\b|network set/, () => others),
    ...each(operationPages, /^curl/, (line) => ({
      as: `socket=${way.stateDir}/control.socket; ${line.replace("=n2", "=node1")} --fail --max-time 5`,
      // Events have no end.
      code: line.endsWith("/events") ? 28 : 0,
    })),
    "microceph explain n2": { as: "microceph explain $(hostname)" },
    "microceph events --follow --since 1200": {
      as: "timeout --preserve-status --signal INT 5 microceph events --follow --since 1",
    },
  });
  expect(faults).toEqual([]);
});

it("types docs/recover.md, as far as nothing is lost", async () => {
  await ok("mkdir -p /media/usb");
  expect(await typeLines(reader, shownLines("recover.md", "Back up"), {})).toEqual([]);
  await ok("test -s /media/usb/cluster.backup");
});

it("leaves Ceph's monitor and OSDs alone when its service restarts", async () => {
  const running = (): Promise<string> => ok("pgrep -x 'ceph-(mon|osd)'");
  const before = await running();
  await ok(`systemctl restart ${way.service} && microceph waitready --timeout 120`);
  expect(await running()).toBe(before);
});

it("leaves nothing running once it is removed", async () => {
  await (typeof way.uninstall === "string" ? ok(way.uninstall) : typeSections(way.uninstall));
  expect(
    (await type("pgrep -a '^(ceph-(mon|mgr|mds|osd)|radosgw|notif-worker|ganesha|keepalived|etcd|node)'"))
      .stdout,
  ).toBe("");
  expect((await type("command -v microceph")).stdout).toBe("");
});
