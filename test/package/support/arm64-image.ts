import { join } from "node:path";
import { checkout } from "#scripts/lab/layout.ts";
import type { ImageRecipe } from "#scripts/vm/image.ts";
import { isolatedSetup } from "#test/vm/support/isolated-machine.ts";
import { foreignPackage } from "./foreign-package.ts";

/** What the package depends on, beyond the image's base. The cached tree has them, because emulated dpkg is slow. */
const dependencies = "fdisk cryptsetup-bin dmsetup fuse3 ca-certificates libtirpc-common libatomic1".split(
  " ",
);

/** Debian 13 with the arm64 package, which apt installs under qemu-user. */
export function arm64Image(): ImageRecipe {
  return {
    name: "arm64",
    architecture: "arm64",
    packages: [...dependencies, "acl", "attr", "smbclient"],
    files: {
      "/root/microceph-mesh.deb": foreignPackage("arm64"),
      "/etc/microceph/ceph-extra.conf": join(checkout, "scripts/vm/ceph-extra.conf"),
    },
    setup: `${isolatedSetup}
          echo 'MICROCEPH_OPTIONS="--lease-ttl 60 --extra-ceph-config /etc/microceph/ceph-extra.conf"' >/etc/default/microcephd
          apt-get install --yes --no-install-recommends /root/microceph-mesh.deb`,
  };
}
