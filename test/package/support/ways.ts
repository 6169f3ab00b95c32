// What docs/install.md says of each way to install, and where the other pages differ after it.
import { expect } from "vitest";
import type { Typed } from "#test/lab/support/manual.ts";
import { ok } from "./machine.ts";

/** Sections of docs/install.md in the order in which a reader needs them, each with the lines that he adapts. */
export type Sections = Readonly<Record<string, Readonly<Record<string, Typed>>>>;

export interface Way {
  readonly install: Sections;
  readonly service: string;
  readonly stateDir: string;
  /** Whether gateways and dashboard come with it. */
  readonly bringsServices: boolean;
  /** Mounts the file system `home` on /mnt, given the line that docs/advanced/storage.md shows for it. */
  mount(shown: string): string;
  /** A section of docs/install.md, or the command that its text names. */
  readonly uninstall: Sections | string;
}

const built: Typed = { left: "the trial has built the package" };

const settings: Sections = {
  "Before the first start": Object.fromEntries(
    ["ADMISSION=approve", "EXPECT=5", "WINDOW=shut", 'OPTIONS="--interface eth1"'].map((setting) => [
      `MICROCEPH_${setting}`,
      // With a comment, as the page has it, and with the line ends of Windows.
      {
        as: `printf 'MICROCEPH_%s # why\\r\\n' '${setting.replace("eth1", "lan0")}' >>/etc/default/microcephd`,
      },
    ]),
  ),
};

const withDebiansCeph = {
  service: "microcephd",
  stateDir: "/var/lib/microceph",
  bringsServices: false,
  mount: (shown: string) => shown,
};

export const ways: Readonly<Record<string, Way>> = {
  deb: {
    ...withDebiansCeph,
    bringsServices: true,
    install: { ...settings, "Debian package": { "npm run package": built } },
    uninstall: "apt-get remove microceph-mesh",
  },
  "distro-ceph": {
    ...withDebiansCeph,
    install: {
      ...settings,
      "Debian package": { "npm run package": built },
      "The distribution's Ceph": {
        // The others are not installed yet.
        "systemctl disable --now etcd haproxy keepalived nfs-ganesha smbd nmbd": {
          as: "systemctl disable --now etcd",
        },
      },
    },
    uninstall: "apt-get remove microceph-mesh",
  },
  npm: { ...withDebiansCeph, install: { ...settings, npm: {} }, uninstall: { Uninstall: {} } },
  snap: {
    install: {
      "Snap settings": {},
      Snap: {
        "npm run package -- snap": built,
        "snap restart microceph": {
          // The loop before it goes on after a failure, and may lack a plug.
          first: async () =>
            expect(await ok("snap connections microceph")).not.toMatch(/ microceph:\S+ +- +-$/m),
        },
      },
    },
    service: "snap.microceph.daemon",
    stateDir: "/var/snap/microceph/common/state",
    bringsServices: true,
    // As an outside client, whose Ceph is older than the snap's.
    mount: (shown) =>
      [
        "mkdir -p /etc/ceph",
        "ceph config generate-minimal-conf >/etc/ceph/ceph.conf",
        "ceph fs authorize home client.host / rw",
        "microceph client rekey client.host --older >/etc/ceph/ceph.client.host.keyring",
        `${shown} --id host`,
      ].join(" && "),
    uninstall: "snap remove --purge microceph",
  },
};
