import type { Session } from "#cli/session.ts";
import { isMicrocephError, messageOf } from "#errors/microceph-error.ts";
import type { FoundChanges } from "#features/access/smb/contract.ts";
import { computerText } from "#features/storage/share-volumes/computer-text.ts";
import { withFullStop } from "#health/text.ts";
import { shellWord } from "#ids/shell-word.ts";
import { size, utc } from "../backup-text.ts";
import type { FileVersion, FoundFiles } from "../contract.ts";
import { actionText, coverageText, filesToExplain, unreadChanges } from "./changes-text.ts";
import {
  joined,
  nothingFoundText,
  placeText,
  restorablePath,
  searchEverywhere,
  undeleteRequest,
} from "./search-everywhere.ts";

function restoreCommand(version: FileVersion): string | null {
  const { copy, source, kept_in: fs } = version;
  // Creating the share at this site would be a failover.
  if (version.mirrored_from !== undefined) return null;
  if (fs !== undefined)
    return `microceph share create ${shellWord(source.slice("share:".length))} --fs ${fs} --user USER`;
  if (copy === null) {
    const request = undeleteRequest(version);
    return request && `microceph share undelete ${shellWord(request.name)} ${shellWord(request.path)}`;
  }
  const path = restorablePath(version);
  const [from, id, item] = [source, copy.id, path.replace(/^-/, "./-")].map(shellWord);
  return copy.target === undefined
    ? `microceph snapshot restore ${from} ${id}${path && ` ${item}`}`
    : `microceph backup restore ${from} --from ${copy.target} --backup ${id} ${path ? `--path ${item}` : "--as NAME"}`;
}

export function versionsText({ versions }: FoundFiles): string {
  const paragraphs = versions.map((one) => {
    const details = `${one.bytes === null ? "folder" : size(one.bytes)}, changed ${utc(one.modified_at)}`;
    const command = restoreCommand(one);
    return `${one.source}/${one.path} (${details})\n  ${placeText(one, utc)}${command === null ? "" : `:\n  ${command}`}\n\n`;
  });
  return paragraphs.join("");
}

export function changesText(found: FoundChanges): string {
  const changes = found.changes.map(
    (one) =>
      `share:${one.share}/${one.path}\n  ${actionText(one)} by ${one.user} on ${computerText(one)} at ${utc(one.at)}`,
  );
  const lines = [coverageText(found, utc) ?? [], changes, found.gaps.map(withFullStop)].flat();
  return lines.length === 0 ? "" : `\n${lines.join("\n")}\n`;
}

function summaryText(found: FoundFiles): string {
  const outcome = found.versions.length === 0 ? nothingFoundText(found) : "These commands overwrite nothing.";
  return [outcome, ...found.unsearched].map((text) => `${withFullStop(text)}\n`).join("");
}

export async function findFiles(session: Session, text: string, source: string | undefined): Promise<void> {
  const { client, print, finish } = session;
  // A request that the daemon refuses ends the command, instead of being reported for every place.
  const first = await client.findFiles({ text, source });
  const search = async (from: string | undefined): Promise<FoundFiles> =>
    (await finish(from === undefined ? first : await client.findFiles({ text, source, from }))).result;
  const reasonOf = (error: unknown): string => {
    if (!isMicrocephError(error) || error.code === "CANCELLED") throw error;
    return messageOf(error);
  };
  const parts: FoundFiles[] = [];
  for await (const part of searchEverywhere(await client.backupTargets(), search, reasonOf)) {
    parts.push(part);
    if (session.format === "table") await print(part, versionsText);
  }
  const found = joined(parts);
  const searchChanges = async (share: string): Promise<FoundChanges> =>
    (await finish(await client.findSmbChanges({ text, share, files: filesToExplain(found) }))).result;
  const record = source?.startsWith("fs:")
    ? { changes: [], since: null, gaps: [] }
    : await searchChanges(source?.replace(/^share:/, "") ?? "*").catch((error: unknown) =>
        unreadChanges(reasonOf(error)),
      );
  await print({ ...found, ...record }, (all) => summaryText(all) + changesText(all));
}
