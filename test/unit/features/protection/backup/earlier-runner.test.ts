import { expect, it, vi } from "vitest";
import { errorReply } from "#api/envelopes.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { startCredentialsChange } from "#features/protection/backup/requests.ts";
import * as stored from "#features/protection/backup/targets/stored-targets.ts";
import { peerId } from "#ids/ids.ts";
import type { Call } from "#node/call.ts";
import { partial, partialMember } from "#test/support/partial-member.ts";

const runner = peerId(`12D3KooW${"b".repeat(44)}`);

/** Accepts a host key for a target whose runner, n2, answers with this error. */
function acceptHostKey(answer: MicrocephError): Promise<unknown> {
  vi.spyOn(stored, "targetNamed").mockReturnValue(
    partial<stored.Target>({ name: "attic", kind: "sftp", url: "sftp:zoe@nas:/backups", runner }),
  );
  const cluster = partialMember({
    self: "n1",
    presence: { stateOf: () => "alive" },
    journal: { members: () => new Map([[runner, { name: "n2", handle: "n2" }]]) },
    document: { view: () => ({ nodes: {}, labels: {} }) },
    forward: async () => ({ status: 404, body: errorReply(answer) }),
  });
  const request = { name: "attic", host_key: "SHA256:abc", origin: "user" } as const;
  return startCredentialsChange(request, partial<Call>({ cluster }));
}

it("names the runner to update if its version lacks the route", async () => {
  const answerOfRelease = new MicrocephError("NOT_FOUND", "no such path: POST /1.0/backup/targets/attic");
  await expect(acceptHostKey(answerOfRelease)).rejects.toMatchObject({
    code: "UNSUPPORTED_BY_PEER",
    message: "the backups to attic run on n2, whose version cannot make this change",
    hint: "Nothing was changed. Update n2 with `microceph update run`, and then try again.",
  });
});

it("passes on that the runner does not know the target", async () => {
  const gone = new MicrocephError("NOT_FOUND", "there is no backup target attic", {
    data: { name: "attic" },
  });
  await expect(acceptHostKey(gone)).rejects.toMatchObject({ code: "NOT_FOUND", message: gone.message });
});
