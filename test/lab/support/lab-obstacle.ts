import { existsSync } from "node:fs";

/** Why lab tests cannot run here, or undefined. scripts/test.sh sets the variable if the lab cannot start. */
export function labObstacle(): string | undefined {
  if (process.env.MICROCEPH_LAB_OBSTACLE !== undefined) return process.env.MICROCEPH_LAB_OBSTACLE;
  if (process.getuid?.() !== 0) return "the lab needs root, or: npm test -- --project lab";
  const missing = ["ceph-mon", "ceph-osd", "ceph-mgr", "ceph-mds", "ceph", "etcd", "nsenter", "ip"].find(
    (program) => !["/usr/bin", "/usr/sbin", "/bin", "/sbin"].some((dir) => existsSync(`${dir}/${program}`)),
  );
  return missing === undefined ? undefined : `${missing} is not installed`;
}
