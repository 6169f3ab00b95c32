import { spawnSync } from "node:child_process";
import { existsSync, mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it } from "vitest";
import { confirmedDevice } from "#features/access/ingress/foreign-device.ts";
import { runPythonTask } from "#python/task.ts";

const [phone, tv] = ["02:00:00:00:00:77", "02:00:00:00:00:78"];

it.each([
  ["one answer is not enough", undefined, undefined, [phone], undefined],
  ["nor is one answer after a silent probe", undefined, [], [phone], undefined],
  ["nor are the answers of two different devices", undefined, [tv], [phone], undefined],
  ["two successive answers confirm a device", undefined, [phone], [tv, phone], phone],
  ["one silent probe changes nothing", phone, [phone], [], phone],
  ["nor does a silent first probe after a restart", phone, undefined, [], phone],
  ["two silent probes end the report", phone, [], [], undefined],
])("%s", (_, known, previous, latest, expected) => {
  expect(confirmedDevice(known, previous, latest)).toBe(expected);
});

/** Creates a file when it sees what dhcpcd takes for a conflict: a request for 192.0.2.2 without a sender's address. */
const watcher = `
import os, socket, sys
arp = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM)
arp.bind(("member", 0x0806))
arp.settimeout(10)
if os.fork() == 0:
    while (packet := arp.recv(64))[14:18] + packet[24:28] != bytes([0, 0, 0, 0, 192, 0, 2, 2]): pass
    open(sys.argv[1], "w")`;

/** A private network in which this host has two cards, and both another member and a phone have the virtual IP. */
const network = (prefix: string, flags: string): string => `
  set -e
  mount -t tmpfs none /run
  mount -t sysfs none /sys
  ip link add switch up type bridge mcast_snooping 0
  for card in lan0 lan1 member phone; do
    ip link add $card type veth peer name to-$card
    ip link set to-$card master switch up
  done
  ip link set phone address ${phone}
  for host in member phone; do
    ip netns add $host
    ip link set $host netns $host up
    ip -n $host address add ${prefix}250 dev $host ${flags}
  done
  ip -n member address add ${prefix}2 dev member ${flags}
  ip link set lan0 up
  ip link set lan1 up
  for last in 1 250; do ip address add ${prefix}$last dev lan0 ${flags}; done
  ip netns exec member python3 -c '${watcher}' "$0" >/dev/null 2>&1 </dev/null
  exec "$@"`;
const isolated = ["--map-root-user", "--net", "--mount"];

it
  .skipIf(spawnSync("unshare", [...isolated, "mount", "-t", "sysfs", "none", "/sys"]).status !== 0)
  .concurrent.each([
    ["192.0.2.", ""],
    ["2001:db8::", "nodad"],
  ])("finds only the device that is not a member at %s250", async (prefix, flags) => {
  const request = {
    address: `${prefix}250`,
    interface: "lan0",
    sender: `${prefix}1`,
    members: [`${prefix}1`, `${prefix}2`],
  };
  using directory = mkdtempDisposableSync(join(tmpdir(), "foreign-device-"));
  const conflict = join(directory.path, "conflict");
  const launcher = ["unshare", ...isolated, "sh", "-c", network(prefix, flags), conflict];
  const task = { name: "host.address_probe:foreign_devices", request, launcher };
  expect(await runPythonTask(task, { deadlineMs: 30_000 })).toEqual([phone]);
  expect(existsSync(conflict), "the member would give up its own address").toBe(false);
});
