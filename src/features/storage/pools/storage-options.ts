// The options `--class` and `--erasure`, and what the CLI prints about them. This file loads no schema library.
import { bytes } from "#cli/render/words.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { counted } from "#ids/counted.ts";
import type { StorageSummary } from "./storage-contract.ts";
import { deviceClasses, erasurePattern, erasureRule } from "./storage-values.ts";

export const classOption = [
  "--class <class>",
  "device class of the disks that hold the data (default: the cluster's default class)",
  deviceClasses,
] as const;

export const erasureOption = [
  "--erasure <auto|K+M>",
  "erasure-code the data in K data and M parity shards; auto chooses the most economical safe profile",
  (text: string): string => {
    if (erasurePattern.test(text)) return text;
    throw new MicrocephError("USAGE", `"${text.slice(0, 40)}" is not a value for --erasure: ${erasureRule}`);
  },
] as const;

export function storageText(summary: StorageSummary | undefined): string {
  if (summary === undefined) return "";
  const { data, metadata, usable_bytes: usable, tolerates, keeps_data: keepsData, notes } = summary;
  const disks = ({ class: name }: { readonly class: string | null }): string => `${name ?? "all"} disks`;
  const copies = (size: number): string => counted(size, "copy", "copies");
  const scheme =
    data.data_shards > 1
      ? `erasure-coded ${data.data_shards}+${data.size - data.data_shards}`
      : copies(data.size);
  const share = `${Math.round((100 * data.data_shards) / data.size)} % of the raw space`;
  const lines = [
    `Data      ${scheme} on ${disks(data)} (pool ${data.pool})`,
    ...(metadata === null ? [] : [`Metadata  ${copies(metadata.size)} on ${disks(metadata)}`]),
    `Usable    ${usable === null ? share : `about ${bytes(usable, " ")} now, and at most ${share}`}`,
    `Survives  ${survivalText(tolerates, keepsData)}`,
    ...notes,
  ];
  return `${lines.join("\n")}\n`;
}

function survivalText(
  tolerates: StorageSummary["tolerates"],
  keepsData: StorageSummary["keeps_data"],
): string {
  const [working, kept] = [failuresText(tolerates), failuresText(keepsData)];
  return working === kept ? working : `${working}; after ${kept}, I/O might stop, but no data is lost`;
}

function failuresText({ hosts, osds }: StorageSummary["tolerates"]): string {
  if (hosts > 0) return `the failure of ${counted(hosts, "host")}`;
  return osds > 0 ? `the failure of ${counted(osds, "disk")} (not of a host)` : "no failure";
}
