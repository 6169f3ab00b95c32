import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it } from "vitest";
import { makeBackup } from "#features/protection/state-backup/backup.ts";
import { peerId } from "#ids/ids.ts";
import type { Call } from "#node/call.ts";
import { relayedFor } from "#node/member/voting/electorate.ts";

const [voter, other] = [peerId(`12D3KooW${"a".repeat(44)}`), peerId(`12D3KooW${"b".repeat(44)}`)];
const cluster = {
  self: voter,
  voter: { votes: true },
  voters: () => [voter],
  journal: { members: () => new Map([[voter, { name: "n1", handle: "n1" }]]) },
  document: { view: () => ({ labels: {}, nodes: {} }) },
  // The next check after the requester's.
  quorum: { report: () => ({ ok: false }) },
};
const request = { path: join(tmpdir(), "no-such.backup"), passphrase: "a long passphrase" };
const backup = async () => makeBackup(request, { cluster } as unknown as Call);

it("refuses a backup that a member without a vote requests from a voter", async () => {
  await expect(relayedFor.run(other, backup)).rejects.toMatchObject({ code: "BACKUP_REFUSED" });
  await expect(relayedFor.run(voter, backup)).rejects.toMatchObject({ code: "NO_QUORUM" });
  await expect(backup()).rejects.toMatchObject({ code: "NO_QUORUM" });
});
