import { expect } from "vitest";
import type { StockMachine } from "./stock-machines.ts";

/** Each block's contents follow from its number. `write` keeps the image open, and reads every block before it ends. */
const guest = `import glob, hashlib, os, sys, time, rados, rbd
def block(number): return hashlib.shake_128(str(number).encode()).digest(16384)
def verify(image, count):
    for number in range(count): assert image.read(number * 65536, 16384) == block(number), number
with rados.Rados(conffile=glob.glob("/etc/ceph/kvm-*.conf")[0], rados_id="connect-kvm") as cluster:
    pool = cluster.open_ioctx(sys.argv[2])
    if sys.argv[1] == "read":
        with rbd.Image(pool, "disk1", read_only=True) as image: verify(image, len(open("/root/flushed").read()))
        sys.exit()
    rbd.RBD().create(pool, "disk1", 2**30)
    with rbd.Image(pool, "disk1") as image, open("/root/flushed", "w") as flushed:
        count = 0
        while not os.path.exists("/root/close-disk"):
            image.write(block(count), count * 65536)
            image.flush()
            count += 1
            print(end=".", file=flushed, flush=True)
            time.sleep(1)
        verify(image, count)
    open("/root/closed", "w").close()`;

/** An RBD image that Debian's librbd keeps open and writes to, as QEMU does on a libvirt host. */
export class VirtualDisk {
  static readonly packages = [
    "ceph-common",
    "python3-rbd",
    "libvirt-clients",
    "libvirt-daemon",
    "libvirt-daemon-driver-qemu",
    "libvirt-daemon-driver-secret",
    "libvirt-daemon-driver-storage-rbd",
  ];
  readonly #client: StockMachine;
  readonly #pool: string;

  private constructor(client: StockMachine, pool: string) {
    this.#client = client;
    this.#pool = pool;
  }

  static async open(member: StockMachine, client: StockMachine): Promise<VirtualDisk> {
    const output = await client.ok(await member.ok("microceph connect libvirt kvm"));
    const pool = /name='([^/']+)\/disk1'/.exec(output)?.[1] ?? expect.unreachable(`no disk in: ${output}`);
    await client.ok(`cat >guest.py <<'END'\n${guest}\nEND
      systemd-run --unit guest python3 /root/guest.py write ${pool}`);
    const disk = new VirtualDisk(client, pool);
    await disk.awaitWrite();
    return disk;
  }

  /** Runs the command that `status` gives for this client, and pastes its output on the client. */
  async followAdvice(member: StockMachine): Promise<void> {
    await member.until("microceph status 2>&1 | grep 'client kvm'");
    const status = await member.ok("microceph status 2>&1");
    const command = /microceph connect \w+ kvm/.exec(status)?.[0] ?? expect.unreachable(status);
    await this.#client.ok(await member.ok(command));
  }

  async awaitWrite(): Promise<void> {
    await this.#client.ok("touch now");
    await this.#client.until("[ flushed -nt now ] || { systemctl status guest; false; }", 240);
  }

  /** Compares the data through the handle that has been open since the start. */
  async close(): Promise<void> {
    await this.#client.ok("touch close-disk");
    await this.#client.until("[ -e closed ] || { systemctl status guest; false; }");
  }

  /** Compares the data through a new connection. */
  async reopen(): Promise<void> {
    await this.#client.ok(`timeout 120 python3 guest.py read ${this.#pool}`);
  }
}
