import { mkdir, mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { type Handle, peerId } from "#ids/ids.ts";
import { discardInterruptedRestore, voteRestored } from "#node/member/voting/voter-record.ts";
import { LocalStore } from "#state/store/local-store.ts";

it.each([false, true])(
  "keeps restored etcd data only if the restore was committed (%s)",
  async (isCommitted) => {
    const dir = await mkdtemp(join(tmpdir(), "restore-"));
    const store = LocalStore.open(join(dir, "state.db"));
    onTestFinished(async () => {
      store.close();
      await rm(dir, { recursive: true });
    });
    for (const name of ["etcd", "etcd.restored"]) await mkdir(join(dir, name, "data"), { recursive: true });
    const peer = peerId(`12D3KooW${"a".repeat(44)}`);
    if (isCommitted) voteRestored(store, { handle: "n1" as Handle, peer, generation: 2 });
    await discardInterruptedRestore(store, dir);
    const names = await readdir(dir);
    expect(names).toContain("etcd");
    expect(names.includes("etcd.restored")).toBe(isCommitted);
  },
);
