import type { Session } from "#cli/session.ts";
import type { FileSystemRepair } from "../contract.ts";

/** `cluster recover --file-system`. `name` is true if the option has no value. */
export function recoverFileSystem(session: Session, name: string | true, confirmed?: true): Promise<void> {
  const job = session.client.recoverFileSystem({ ...(name !== true && { name }), confirmed });
  return session.printResult(job, repairText);
}

function repairText({ name, journal_discarded, metadata_copy, warnings }: FileSystemRepair): string {
  const lines = [
    `The file system ${name} is online, and a scrub found no remaining damage.`,
    ...(journal_discarded
      ? [
          "Its journal was discarded, so check your recent files. To get a missing or outdated file back, run: microceph backup restore SHARE --path PATH",
          "Mount the file system again on every machine that had mounted it with CephFS or NFS.",
        ]
      : [warnings.length === 0 ? "Nothing was discarded." : "Its journal was kept."]),
    ...(metadata_copy === null
      ? []
      : [
          `The metadata from before the repair is in ${metadata_copy}. Delete the files in that directory once you have checked your data.`,
        ]),
    ...warnings,
  ];
  return `${lines.join("\n")}\n`;
}
