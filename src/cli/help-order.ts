import type { Command } from "commander";

/** What help lists first in groups that several features add to. All others follow in the order of the features. */
const first: Readonly<Record<string, string>> = {
  microceph: `init cluster disk mesh explain plan history enable certificate disable s3 pool fs nfs connect remote
    replication client log events metrics status ui jobs completion doctor waitready`,
  cluster: `bootstrap list rename migrate config network add join token maintenance upgrade rotate-keys reset
    recover backup restore export remove leave failure-domain zone bootstrap-ceph adopt take-over move-in sql`,
  disable: "mon mgr mds rgw nfs ingress rbd-mirror cephfs-mirror dashboard prometheus",
};

export function sortForHelp(group: Command): void {
  const words = first[group.name()]?.split(/\s+/) ?? [];
  // Found before the sorting: a function that is called often is compiled anew, which costs 3 MB at the start.
  const places = new Map(group.commands.map((one) => [one, [...words, one.name()].indexOf(one.name())]));
  (group.commands as Command[]).sort((a, b) => Number(places.get(a)) - Number(places.get(b)));
}
