import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { LabCluster } from "./cluster.ts";
import { Lab } from "./lab.ts";

export interface ManualLab {
  readonly lab: Lab;
  readonly cluster: LabCluster;
  /** For files that a page has its reader make. */
  readonly folder: string;
  readonly end: () => Promise<void>;
}

/** A lab whose managers have the modules that the manual's pages use. */
export async function manualLab(purpose: string, options: Parameters<typeof Lab.up>[1]): Promise<ManualLab> {
  const folder = await mkdtemp(join(tmpdir(), "microceph-manual-"));
  const config = await readFile(join(import.meta.dirname, "../../../scripts/lab/ceph-extra.conf"), "utf8");
  await writeFile(join(folder, "ceph.conf"), config.replace(/\b(?:dashboard|prometheus),/g, ""));
  process.env.MICROCEPH_LAB_CEPH_CONFIG = join(folder, "ceph.conf");
  const lab = await Lab.up(purpose, options);
  const end = async (): Promise<void> => {
    await lab.down();
    delete process.env.MICROCEPH_LAB_CEPH_CONFIG;
    await rm(folder, { recursive: true, force: true });
  };
  return { lab, cluster: new LabCluster(lab), folder, end };
}
