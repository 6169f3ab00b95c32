import { listed } from "#features/storage/capacity/words.ts";
import { withCodes } from "#health/condition.ts";
import { run, say } from "#health/text.ts";
import { checksOfDaemon, notAnswering } from "../service-effect.ts";
import type { Rule } from "../situation.ts";

const gateways = ["smb", "nfs"];

/**
 * A damaged rank takes its whole file system offline. Ceph's summary reads `1 mds daemon damaged`, and its detail
 * `fs shares mds.0 is damaged`. The same check reports damage to single files in other words.
 */
export const damagedRanks: Rule = ({ symptoms, details, mesh, shares }) => {
  const damage = withCodes(symptoms, "MDS_DAMAGE");
  const names = [
    ...new Set(
      (details.MDS_DAMAGE ?? []).flatMap((line) => /^fs (\S+) mds\.\d+ is damaged/.exec(line)?.[1] ?? []),
    ),
  ];
  if (names.length === 0 && !damage.some(({ quoted }) => /mds daemons? damaged/.test(quoted ?? "")))
    return [];
  const down = shares.filter(({ fs }) => names.includes(fs)).map(({ name }) => name);
  const subject =
    names.length === 0
      ? "A file system is"
      : names.length === 1
        ? `The file system ${names[0]} is`
        : `The file systems ${listed(names)} are`;
  const isAll = down.length > 0 && down.length === shares.length;
  const effect = isAll
    ? "all shares are down"
    : down.length > 0
      ? `these shares are down: ${listed(down)}`
      : "its files and shares are offline";
  return [
    {
      // The ID is the same as for damage to single files, and as in earlier versions.
      id: "symptom:MDS_DAMAGE",
      code: "MDS_DAMAGE",
      title: say`${subject} damaged, so ${effect}.`,
      data: {
        state: "damaged",
        text: say`No file can be read or written there until the file system is repaired. The damage is in the {metadata|records of names and folders}; it does not erase the contents of the files.`,
      },
      advice: say`The file system does not recover by itself. The repair first saves the {metadata|damaged records}, and asks before any step that can lose data. If it fails, it explains how to restore from a backup. On any {member|node}, ${run("recoverFileSystem", names[0] === undefined ? {} : { name: names[0] })}`,
      absorbs: mesh.members.flatMap(({ handle }) => gateways.map((kind) => `service:${kind}:${handle}`)),
      explains: [
        ...damage,
        ...withCodes(symptoms, ...(checksOfDaemon.mds ?? [])),
        ...withCodes(symptoms, notAnswering).filter(({ subject }) =>
          gateways.includes(subject.service ?? ""),
        ),
      ],
    },
  ];
};
