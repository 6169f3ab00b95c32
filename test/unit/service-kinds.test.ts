import { readdirSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { expect, it } from "vitest";
import { features } from "#features/features.ts";
import { restartParams } from "#features/lifecycle/upgrade/contract.ts";
import { list } from "#features/list.ts";
import { registeredKinds } from "./control/registered.ts";

const source = resolve(import.meta.dirname, "../../src");
const directories = Object.entries(list).flatMap(([name, { api }]) => (api === null ? [] : name));
const owners = directories.filter((_, index) => features[index]?.services !== undefined);

/** The files outside those features that may name a service, each with its reason. */
const exceptions: Readonly<Record<string, string>> = {
  "api/contract/services.ts": "the released reply has the field nfs_port",
  "ceph/config/ceph-conf.ts": "it lists options of Ceph that an operator cannot set centrally",
  "ceph/orchestrator/manager-modules.ts": "nfs is the name of one of Ceph's manager modules",
  "ceph/orchestrator/manager-routes.ts": "it lists the routes that the manager's Python module calls",
  "control/services/virtual-addresses.ts": "a key of the local store keeps its released name",
  "errors/codes.ts": "it lists the error codes of all features",
  "features/list.ts": "it lists all features",
  "features/outcomes.ts": "it lists the changes of all features",
  "features/cluster/config/gateway-section.ts": "it names the section whose options the S3 gateways read",
  "features/cluster/mgr-modules/modules.ts": "nfs is the name of one of Ceph's manager modules",
  "features/lifecycle/roles/": "MicroCeph's placement API has a field for each of its services",
  "features/lifecycle/members/sql-tables.ts": "MicroCeph's database has a table for its S3 gateways",
  "features/access/shares/": "a share is offered by SMB and NFS",
  "features/lifecycle/share-import/": "it reads other SMB servers",
  "features/protection/backup/disks/backup-disk.ts": "nfs and smb3 are types of Linux's file systems",
  "features/protection/backup/targets/inside-cluster.ts":
    "it recognises the cluster's own shares and S3 gateway",
  "features/protection/backup/restoring/restored-access.ts": "it says who can use a share by SMB and by NFS",
  "features/protection/backup/restoring/changed-groups.ts": "groups give access only by SMB",
  "features/protection/backup/restoring/wider-share.ts":
    "it compares who can use two shares by SMB and by NFS",
  "features/storage/share-volumes/": "a share has settings for SMB and for NFS",
  "features/access/users/": "these users exist only for SMB",
  "features/admin/accounts/activity-text.ts": "it writes the names of protocols in capitals",
  "features/cluster/certificates/gateway-store.ts":
    "a key of the monitors' key store keeps its released name",
  "features/admin/page-server/": "it lists the routes that the web page may call",
  "web/": "the web page is a client of every feature",
  "features/lifecycle/upgrade/contract.ts": "the released routes list the services that can be restarted",
  "features/cluster/restarts/installed-programs.ts": "the released reply has a field for each gateway",
  "features/storage/snapshots/restoring/restore-plan.ts": "only the SMB gateway reports a share's open files",
  "features/storage/pools/dependent-images.ts": "rgw and nfs are names of pool applications in Ceph",
  "features/cluster/services/redundancy.ts": "its advice names the help of the virtual IP",
  "features/monitoring/incidents/service-effect.ts": "its advice names the help of the virtual IP",
  "features/monitoring/explain/explain.ts": "it adds why clients do not reach the virtual IP",
  "features/monitoring/incidents/summary.ts": "it says whether the gateways of the shares work",
  "features/monitoring/incidents/rules/file-systems.ts":
    "a damaged rank takes the shares' two gateways offline",
  "features/monitoring/incidents/rules/virtual-ip.ts":
    "an unusable address explains the failed probes of the ingress",
  "features/monitoring/incidents/rules/shutdown.ts": "it lists the conditions that a shutdown explains",
  "features/monitoring/alerts/incident-level.ts": "it lists the conditions that a restart explains",
  "features/lifecycle/recovery/lost-data/owners.ts": "it finds the S3 object to which lost data belongs",
  "api/contract/jobs.ts": "it lists the jobs that name users' files",
  "features/monitoring/trends/quotas/watch.ts":
    "a write to the S3 gateways' pools may change a quota's usage",
  "features/protection/backup/finding/": "a search shows who deleted a file by SMB",
  "features/storage/snapshots/mass-changes/change-check.ts": "only SMB records who changed the files",
  "version/formats.ts": "it lists what each format enables in all features",
  "health/codes/": "it explains the conditions of all features",
  "health/remedies.ts": "it lists the commands that advice may name",
  "process/programs.ts": "the AppArmor profile is generated from this list of binaries",
};

const types = registeredKinds.services.map(({ type }) => type);
const token = /\/\*[\s\S]*?\*\/|\/\/.*|"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'|`[^`\s]*`|\w+/g;

/** The identifiers, and the strings without blanks, that name a service. Comments and sentences may mention one. */
function namesIn(code: string): string[] {
  const withoutSentences = code.replace(/`(?:[^`\\]|\\[\s\S])*`/g, (text) =>
    /\s/.test(text) ? (text.match(/\$\{[^}]*\}/g)?.join(" ") ?? "") : text,
  );
  return (withoutSentences.match(token) ?? []).filter((text) => {
    if (/\s/.test(text) || text.startsWith("/")) return false;
    const words = text
      .replace(/([a-z])([A-Z])/g, "$1 $2")
      .toLowerCase()
      .split(/[^a-z]+/);
    return types.some((type) => ` ${words.join(" ")} `.includes(` ${type.replace("-", " ")} `));
  });
}

const offenders = readdirSync(source, { recursive: true, encoding: "utf8" })
  .filter((file) => /\.tsx?$/.test(file) && !owners.some((owner) => file.startsWith(`features/${owner}/`)))
  .map((file) => ({ file, names: namesIn(readFileSync(join(source, file), "utf8")) }))
  .filter(({ names }) => names.length > 0);

it("recognises the ways in which code names a service", () => {
  const code = `if (type === "rgw" || body.nfs) restartIngress("/1.0/services/rbd-mirror"); // nfs
    remoteConfs("run enable nfs");`;
  expect(namesIn(code)).toEqual(['"rgw"', "nfs", "restartIngress", '"/1.0/services/rbd-mirror"']);
});

it("names a service only in the features that register services", () => {
  const unexcused = offenders.filter(
    ({ file }) => !Object.keys(exceptions).some((path) => file.startsWith(path)),
  );
  expect(unexcused).toEqual([]);
});

it("has no exception that is no longer needed", () => {
  expect(
    Object.keys(exceptions).filter((path) => !offenders.some(({ file }) => file.startsWith(path))),
  ).toEqual([]);
});

it("lists every service in the route that restarts a daemon", () => {
  expect(restartParams.shape.service.options).toEqual(expect.arrayContaining(types));
});
