// The script packaging/deb/host-task on a stock Debian 13 machine, with real apt, dpkg and systemd, and small packages.
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from "vitest";
import { buildPackage, type SmallPackage, smallPackage } from "./support/small-package.ts";
import { type StockMachine, StockNetwork } from "./support/stock-machines.ts";
import { stockTree } from "./support/stock-tree.ts";

const directory = "/var/lib/microceph/host-task";
const script = "/usr/lib/microceph-mesh/host-task";
const unit = "microceph-host-task.service";
const crashes = { atStart: "echo 'Error: no such table' >&2; exit 1" };
const fillDisk =
  "for size in 100M 1M 4K; do while fallocate -l $size $(mktemp -p /full); do :; done; done 2>/dev/null";

let network: StockNetwork;
let machine: StockMachine;
let tasks = 0;

beforeAll(async () => {
  network = await StockNetwork.create();
  machine = await network.add(await stockTree(process.env.MICROCEPH_TRIAL_SUITE ?? "trixie", []), "3G");
  await machine.ok(`set -e; mkdir -p /etc/systemd/system/${unit}.d
    printf '[Service]\\nRestartSec=2\\nEnvironment=MICROCEPH_TASK_STABLE=3 MICROCEPH_TASK_TRIAL=15\\n' >/etc/systemd/system/${unit}.d/fast.conf
    rm -rf /var/lib/apt/lists/*_* /etc/apt/sources.list`);
});
afterAll(() => network?.remove());

beforeEach(async () => {
  machine.put(smallPackage(network.directory, "1"), "/root/first.deb");
  await machine.ok(`set -e; rm -rf /hook /paused /full /etc/apt/sources.list; mkdir /full
    systemctl stop ${unit} || true; dpkg --purge --force-all microceph-mesh other; rm -rf /var/lib/microceph
    dpkg --install first.deb; rm first.deb; mkdir ${directory}
    echo mine >/etc/changed.conf; rm /etc/deleted.conf; sync -f /`);
});
afterEach(async ({ task }) => {
  if (task.result?.state === "fail")
    process.stdout.write((await machine.type(`journalctl -n 80 -u ${unit}`)).stdout);
});

function putPackage(options: SmallPackage = {}, version = "2"): void {
  machine.put(smallPackage(network.directory, version, options), "/root/new.deb");
}

async function start(action = "install"): Promise<void> {
  tasks += 1;
  await machine.ok(`set -e
    printf 'id=${tasks}\\naction=${action}\\nbuild=2\\nfile=/root/new.deb\\n' >${directory}/task
    sync ${directory}/task; ${script} start ${directory}`);
}

/** Waits for the end of the task, checks that it has left nothing behind, and returns its progress. */
async function outcome(): Promise<string> {
  await machine.until(`! [ -e ${directory}/script ] && ! systemctl is-active ${unit}`, 90);
  expect(
    await machine.ok(`ls ${directory} | grep -v -e report -e ^apt; find /etc/systemd -name ${unit}`),
  ).toBe("progress\ntask\n");
  return machine.ok(`cat ${directory}/progress`);
}

async function expectWorking(version: string): Promise<void> {
  const state = await machine.ok(`dpkg --audit; dpkg --verify microceph-mesh | grep -v ' c /etc'
    dpkg-query -W -f '\${Version}\\n' microceph-mesh; ls /opt/microceph/packaged; readlink /var/lib/microceph/runtime
    cat /etc/changed.conf /etc/unchanged.conf; ls /etc/deleted.conf 2>/dev/null; systemctl is-active microcephd`);
  expect(state.split("\n")).toEqual([
    ...[version, `only in ${version}`, `/opt/microceph/20-${version}`],
    ...["mine", version, "active", ""],
  ]);
  await machine.until(`grep -x build=${version} ${directory}/report`, 10);
}

/** Makes a maintainer script hang once. */
const pauseAt = (hook: string): Promise<string> =>
  machine.ok(
    `echo 'if [ "$*" = "${hook}" ]; then rm /hook; sync /; touch /paused; sleep 999; fi' >/hook; sync /hook /`,
  );

async function cutPowerWhen(condition: string): Promise<void> {
  await machine.until(condition, 60);
  await machine.halt("power cut");
  await machine.boot();
}

it("waits for dpkg's lock, and activates the new runtime only after the trial", async () => {
  putPackage();
  machine.put(
    buildPackage(network.directory, "Package: other\nVersion: 1", {
      "DEBIAN/postinst": "#!/bin/sh\nsleep 6\n",
    }),
    "/root/other.deb",
  );
  await machine.ok("systemd-run dpkg --install /root/other.deb; sleep 1");
  await start();
  await machine.until(`grep 'trouble=another program' ${directory}/progress`, 10);
  await machine.until(`grep -x phase=trial ${directory}/progress`, 30);
  expect(await machine.ok("readlink /var/lib/microceph/runtime")).toBe("/opt/microceph/20-1\n");
  expect(await outcome()).toContain("phase=succeeded");
  await expectWorking("2");
});

it.each<[string, SmallPackage, string]>([
  ["crashes at its start", crashes, "log=Error: no such table"],
  ["crashes after its first report", { atStart: "(sleep 1.5; kill $$) &" }, "exits again and again"],
  ["does not vote", { atStart: "problem='its etcd does not vote'" }, "its etcd does not vote"],
  ["runs another build", { atStart: "build=3" }, "runs the build 3 instead of 2"],
  ["has a broken command", { files: { "usr/bin/microceph": "#!/bin/sh\nexit 1" } }, "trial"],
  ["cannot be configured", { files: { "DEBIAN/postinst": "#!/bin/sh\nexit 1" } }, "could not be installed"],
  [
    "crashes, and has broken scripts",
    {
      ...crashes,
      files: { "usr/lib/microceph-mesh/host-task": "#!/bin/false", "DEBIAN/prerm": "#!/bin/false" },
    },
    "Error: no such table",
  ],
])("returns to the previous package, whose file is gone, if the new one %s", async (_, options, cause) => {
  putPackage(options);
  await start();
  const progress = await outcome();
  expect(progress).toContain("phase=rolled-back");
  expect(progress).toContain(cause);
  await expectWorking("1");
});

it("still keeps the owner's conffiles in the update after a rollback", async () => {
  for (const options of [crashes, {}]) {
    putPackage(options);
    await start();
    await outcome();
  }
  await expectWorking("2");
});

it.each(["preinst 2", "postrm 1", "postinst 2"])(
  "completes an installation after a power cut in %s",
  async (hook) => {
    putPackage();
    await pauseAt(hook);
    await start();
    await machine.until("test -e /paused && rm /root/new.deb");
    await cutPowerWhen("true");
    expect(await outcome()).toContain("phase=succeeded");
    await expectWorking("2");
  },
);

it.each(["preinst 1", "postrm 2", "postinst 1"])(
  "completes a rollback after a power cut in %s",
  async (hook) => {
    putPackage(crashes);
    await pauseAt(hook);
    await start();
    await cutPowerWhen("test -e /paused");
    expect(await outcome()).toMatch(/phase=rolled-back.*\nlog=[^\n]*no such table/s);
    await expectWorking("1");
  },
);

it("rolls back a package whose trial keeps crashing the host", async () => {
  putPackage({ atStart: "problem=starting" });
  await start();
  for (const attempt of [1, 2, 3])
    await cutPowerWhen(
      `grep -x phase=trial ${directory}/progress && grep -x attempts=${attempt} ${directory}/progress && sleep 0.5`,
    );
  expect(await outcome()).toMatch(/phase=rolled-back.*interrupted 3 times/s);
  await expectWorking("1");
});

// apt inhibits a reboot while it runs, but the dpkg of a rollback does not.
it("lets dpkg finish before an orderly reboot, and continues with a new boot ID", async () => {
  const before = await machine.ok("cat /proc/sys/kernel/random/boot_id");
  putPackage(crashes);
  await machine.ok(
    `echo '[ "$*" != "postrm 2" ] || { rm /hook; systemctl reboot; sleep 3; touch /paused; }' >/hook`,
  );
  await start();
  await machine.until(`! grep ${before.trim()} /proc/sys/kernel/random/boot_id && test -e /paused`, 90);
  expect(await outcome()).toContain("phase=rolled-back");
  await expectWorking("1");
});

it.each<[string, SmallPackage, string]>([
  ["while dpkg unpacks", {}, `[ "$*" != "preinst 2" ] || { ${fillDisk}; true; }`],
  ["during the trial", { atStart: `[ -n "$(ls /full)" ] || ${fillDisk}` }, ""],
])("returns to the previous package if the disk fills up %s", async (_, options, hook) => {
  putPackage(options);
  await machine.ok(`echo '${hook}' >/hook`);
  await start();
  expect(await outcome()).toContain("phase=rolled-back");
  await expectWorking("1");
});

it.each<[string, SmallPackage, string, RegExp]>([
  [
    "a full disk",
    {},
    "fallocate -l $(($(df -k --output=avail / | tail -1) - 300000))K /full/a",
    /\/ has 29\d MiB free/,
  ],
  ["a missing dependency", { control: "\nDepends: nothing" }, "true", /Depends: nothing/],
  ["a package that would be removed", { control: "\nConflicts: procps" }, "true", /remove/],
  ["a package that the owner holds", {}, "apt-mark hold microceph-mesh", /Held/],
  ["an unfinished installation", {}, "dpkg --unpack other.deb", /installation of other is unfinished/],
  ["another package", {}, "cp other.deb new.deb", /not a package of microceph-mesh/],
])("changes nothing because of %s", async (_, options, cause, obstacle) => {
  const check = (): Promise<string> => machine.ok(`${script} check ${directory} /root/new.deb`);
  machine.put(buildPackage(network.directory, "Package: other\nVersion: 1"), "/root/other.deb");
  putPackage();
  expect(await check()).toBe("");
  putPackage(options);
  await machine.ok(cause);
  expect(await check()).toMatch(obstacle);
  await start();
  expect(await outcome()).toMatch(new RegExp(`phase=failed.*${obstacle.source}`, "s"));
  await machine.ok("dpkg --configure -a; apt-mark unhold microceph-mesh");
  await expectWorking("1");
});

it("gets a new dependency on a machine without package lists", async () => {
  await machine.ok("rm -rf /srv/* /var/lib/apt/lists/*_*");
  machine.put(buildPackage(network.directory, "Package: other\nVersion: 1"), "/srv/other.deb");
  await machine.ok(`set -e; cd /srv; dpkg-deb --field other.deb >Packages
    printf 'Filename: other.deb\\nSize: %s\\nSHA256: %.64s\\n' $(stat -c %s other.deb) "$(sha256sum other.deb)" >>Packages
    echo 'deb [trusted=yes] copy:/srv ./' >/etc/apt/sources.list`);
  putPackage({ control: "\nDepends: other" });
  expect(await machine.ok(`${script} check ${directory} /root/new.deb`)).toBe("");
  await machine.ok("rm -rf /var/lib/apt/lists/*_*");
  await start();
  expect(await outcome()).toContain("phase=succeeded");
  await expectWorking("2");
});

it.each([
  ["", false],
  [", also after a power cut", true],
])("installs the system's updates without our package, and removes nothing%s", async (_, isCut) => {
  const build = (control: string, files = {}): string => buildPackage(network.directory, control, files);
  const packages = {
    other1: build("Package: other\nVersion: 1"),
    greedy1: build("Package: greedy\nVersion: 1"),
    other2: build("Package: other\nVersion: 2\nDepends: kernel", {
      "DEBIAN/preinst": "#!/bin/sh\n! [ -e /hook ] || sh /hook other\n",
    }),
    greedy2: build("Package: greedy\nVersion: 2\nConflicts: procps"),
    kernel: build("Package: kernel\nVersion: 1"),
    ours: smallPackage(network.directory, "2"),
  };
  await machine.ok("rm -rf /srv/*");
  for (const [name, file] of Object.entries(packages)) machine.put(file, `/srv/${name}.deb`);
  await machine.ok(`set -e; cd /srv; dpkg --purge kernel; dpkg --install other1.deb greedy1.deb
    for file in *.deb; do
      dpkg-deb --field $file; printf 'Filename: %s\\nSize: %s\\nSHA256: %.64s\\n\\n' $file $(stat -c %s $file) "$(sha256sum $file)"
    done >Packages
    echo 'deb [trusted=yes] copy:/srv ./' >/etc/apt/sources.list; sync -f /`);
  if (isCut) await pauseAt("other");
  await start("system-updates");
  if (isCut) await cutPowerWhen("test -e /paused");
  expect(await outcome()).toContain("phase=succeeded");
  expect(
    await machine.ok(
      "dpkg-query -W greedy kernel other; apt-mark showhold; ls /var/cache/apt/archives | grep ^other || true",
    ),
  ).toBe("greedy\t1\nkernel\t1\nother\t2\n");
  await expectWorking("1");
});

it("removes the kernels that apt no longer needs, and no other unneeded package", async () => {
  const names = [
    "linux-image-6.1.0-1-amd64",
    "linux-image-6.1.0-2-amd64",
    "linux-image-6.1.0-3-amd64",
    "unneeded",
  ];
  for (const [index, name] of names.entries())
    machine.put(
      buildPackage(network.directory, `Package: ${name}\nVersion: ${index + 1}`),
      `/root/${name}.deb`,
    );
  await machine.ok(
    `for name in ${names.join(" ")}; do dpkg --install $name.deb && apt-mark auto $name; done`,
  );
  await start("system-updates");
  expect(await outcome()).toContain("phase=succeeded");
  const left = await machine.ok("dpkg-query -W 'linux-image-6*' unneeded | cut -f 1");
  expect(left.split("\n")).toEqual(expect.arrayContaining(names.slice(2)));
  expect(left).not.toContain(names[0]);
});

it("objects to a reboot while a package is unfinished, or a program blocks the shutdown", async () => {
  const check = `${script} check-reboot ${directory}`;
  expect(await machine.ok(check)).toBe("");
  machine.put(buildPackage(network.directory, "Package: other\nVersion: 1"), "/root/other.deb");
  expect(await machine.ok(`dpkg --unpack other.deb >/dev/null; ${check}`)).toContain(
    "of other is unfinished",
  );
  await machine.ok("dpkg --configure -a");
  expect(await machine.ok(`systemd-inhibit --what=shutdown --who=backup ${check}`)).toContain(
    "backup blocks the reboot",
  );
});

it("fails the system's updates if the archive cannot be reached", async () => {
  await machine.ok("echo 'deb http://127.0.0.1:9/debian trixie main' >/etc/apt/sources.list");
  await start("system-updates");
  expect(await outcome()).toMatch(/phase=failed.*could not download.*127\.0\.0\.1/s);
});
