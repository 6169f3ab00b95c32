import type { LabCluster } from "./cluster.ts";

/** Runs every kind of placed service on one node. Returns the virtual IP. */
export async function enableServices(cluster: LabCluster, node: string): Promise<string> {
  const run = (line: string): Promise<string> => cluster.run("n1", ...line.split(" "));
  const vip = (await cluster.lab.node("n1")).ip.replace(/\.\d+$/, ".100");
  await run("fs create files");
  await run("nfs export create /shared --fs files --client *");
  const services = [
    "rgw --port 8080",
    "nfs --cluster-id share",
    "rbd-mirror",
    "cephfs-mirror",
    `ingress --vip ${vip}/24`,
  ];
  await Promise.all(services.map((service) => run(`enable ${service} --target ${node}`)));
  return vip;
}

/** The lab must have been started with `configWithDashboard`. */
export async function enableManagerModules(cluster: LabCluster): Promise<void> {
  for (const module of ["prometheus", "dashboard"]) await cluster.run("n1", "enable", module);
}
