import { checkout } from "#scripts/lab/layout.ts";
import type { RunResult } from "#scripts/lab/run.ts";
import { minutes } from "./cluster.ts";
import type { Lab } from "./lab.ts";

export const snapCommon = "/var/snap/microceph/common";
export const snapConf = "/var/snap/microceph/current/conf";

/** In the host's own mount namespace. /var is shown anew, so that the machine gets no /var/snap. */
const layOut = `
mkdir -p /run/var /run/snap/bin /run/snap/usr/lib /var/lib/microceph/conf
mount -t tmpfs -o mode=755 tmpfs /run/var
for folder in cache lib log tmp; do mkdir /run/var/$folder; mount --rbind /var/$folder /run/var/$folder; done
ln -s /run /run/var/run
mount --rbind /run/var /var
mkdir -p ${snapCommon}/state /var/snap/microceph/x1
ln -s x1 /var/snap/microceph/current
mount --bind /var/lib/microceph ${snapCommon}/state
mount --bind /var/lib/microceph/conf /etc/ceph
ln -s "$1" /run/snap/usr/lib/microceph-mesh
for app in ceph rbd rados radosgw-admin; do
  printf '#!/bin/sh\\nexec %s "$@"\\n' $app >/run/snap/bin/microceph.$app
  chmod +x /run/snap/bin/microceph.$app
done
mkdir -p /run/snap/tools/bin /run/snap/tools/lib/microceph-mesh/bin
ln -s /usr /run/snap/tools/lib/microceph-mesh/runtime
ln -s "$1/packaging/deb/ceph-tool" /run/snap/tools/lib/microceph-mesh/bin/ceph-tool
ln -s "$1/snap/local/bin/runtime-program" /run/snap/tools/bin/ceph
printf '#!/bin/sh\\nexec /run/snap/tools/bin/ceph "$@"\\n' >/run/snap/bin/microceph.ceph
SNAP=/run/snap SNAP_DATA=/var/snap/microceph/x1 SNAP_COMMON=${snapCommon} "$1/snap/local/bin/metadata"`;

export interface SocketReply<T> {
  readonly status: number;
  readonly error: string;
  readonly metadata: T;
}

/** Hosts of a lab with the snap's paths and names of commands; there is no snapd and no confinement. */
export class SnapHosts {
  readonly #lab: Lab;

  constructor(lab: Lab) {
    this.#lab = lab;
  }

  async layOut(node: string): Promise<void> {
    await this.#lab.run(node, ["sh", "-ec", layOut, "sh", checkout], minutes(1));
  }

  /** Lines of a shell, up to the first that fails. */
  attempt(node: string, lines: string): Promise<RunResult> {
    const environment = `unset CEPH_CONF; PATH=/run/snap/bin:$PATH; MICROCEPH_STATE_DIR=${snapCommon}/state`;
    return this.#lab.exec(node, ["sh", "-ec", `${environment}\n${lines}`], minutes(3));
  }

  /** Lines that must succeed; their output. */
  async type(node: string, lines: string): Promise<string> {
    const { exitCode, stdout, stderr } = await this.attempt(node, lines);
    if (exitCode !== 0) throw new Error(`${node}: ${lines}\nended with ${exitCode}: ${stdout}${stderr}`);
    return stdout.trim();
  }

  /** `call`: method and path. The body goes with a GET, too, as MicroCeph's clients send it. */
  async send<T>(agent: string, node: string, call: string, body?: object): Promise<SocketReply<T>> {
    const [method = "", path = ""] = call.split(" ");
    const curl = [
      "curl",
      "-sS",
      "--unix-socket",
      `${snapCommon}/state/control.socket`,
      "-A",
      agent,
      "-X",
      method,
    ];
    const data = body === undefined ? [] : ["-H", "Content-Type:", "-d", JSON.stringify(body)];
    const words = [...curl, ...data, "-w", "\n%{http_code}", `http://localhost${path}`];
    const [text = "", status] = (await this.#lab.run(node, words, minutes(3))).split("\n");
    return { ...(JSON.parse(text) as SocketReply<T>), status: Number(status) };
  }
}
