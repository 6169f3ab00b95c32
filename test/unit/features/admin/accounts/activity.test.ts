import { beforeEach, expect, it, vi } from "vitest";
import type { Job } from "#api/contract/jobs.ts";
import { changed, failed } from "#api/contract/outcome.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { JobState } from "#features/admin/accounts/activity.ts";
import { forViewer } from "#features/admin/page-server/viewer-reply.ts";
import type { ChangeName } from "#features/outcomes.ts";
import { TestCluster, type TestMember } from "./test-members.ts";

let cluster: TestCluster;
let n1: TestMember;
let n2: TestMember;

beforeEach(async () => {
  cluster = new TestCluster();
  [n1, n2] = [await cluster.add("n1"), await cluster.add("n2")];
  await Promise.all([n1.replica.current(), n2.replica.current()]);
});

/** Makes a request on the page of n1, which answers with `reply`, or throws it. */
async function request(name: ChangeName, input: Record<string, unknown>, reply: unknown): Promise<void> {
  cluster.time += 1;
  const work = (): Promise<unknown> =>
    reply instanceof Error ? Promise.reject(reply) : Promise.resolve(reply);
  await n1.activity
    .run("alice", { name, input, target: undefined, id: undefined }, work)
    .catch((error: unknown) => {
      expect(error).toBe(reply);
    });
}

const running = {
  id: "job",
  kind: "backup.run",
  state: "running",
  step: "",
  progress: 0,
  result: null,
  error: null,
} as const;
const succeeded = (result: unknown): JobState => ({ kind: "any", state: "success", result, error: null });
const threw = (error: Job["error"]): JobState => ({ kind: "any", state: "failure", result: null, error });
const mail = { name: "mail", kind: "mail", url: "smtp://me:hunter2@mail.example" };

it("records who did what on every member, and runs a repeated request once", async () => {
  const call = { name: "addAlertChannel", input: mail, target: undefined, id: crypto.randomUUID() } as const;
  const work = vi.fn(async () => ({}));
  await n1.activity.run("alice", call, work);
  await expect(n2.activity.run("alice", call, work)).rejects.toMatchObject({ code: "REQUEST_REPEATED" });
  expect(work).toHaveBeenCalledOnce();
  expect(n2.activity.list(10)).toMatchObject([
    { account: "alice", action: "add alert channel", subject: "mail", node: "n1", outcome: "done" },
  ]);
});

it("records the reason of a refusal without its secrets, and hides it from viewers", async () => {
  await request(
    "addAlertChannel",
    mail,
    new MicrocephError("USAGE", `${mail.url} or smtp://me:hunter2@mail is wrong`),
  );
  await request(
    "addUser",
    { name: "bob", password: "Sésame 1" },
    new MicrocephError("USAGE", "Sésame 1 is too short"),
  );
  await request("startOsd", { osdid: 2 }, new MicrocephError("PEER_UNREACHABLE", "n3 does not answer"));
  await expect
    .poll(() => n2.activity.list(10))
    .toMatchObject([
      { outcome: "failed", ending: { kind: "failed", reason: "… or … is wrong" } },
      { outcome: "failed", ending: { kind: "failed", reason: "… is too short" } },
      { outcome: "requested", ending: { kind: "unknown", reason: "n3 does not answer" } },
    ]);
  expect(JSON.stringify(forViewer("activity", n2.activity.list(10)))).not.toMatch(/wrong|short|answer/);
});

it.each<[string, ChangeName, JobState, string, string]>([
  ["a success", "addDisks", succeeded({ report: [{ error: "" }] }), "done", "changed"],
  ["a failure", "addDisks", threw({ code: "INTERNAL", message: "broken" }), "failed", "failed"],
  ["a refused disk", "addDisks", succeeded({ report: [{ error: "busy" }] }), "failed", "failed"],
  [
    "a cancelled backup",
    "runBackup",
    threw({ code: "CANCELLED", message: "cancelled" }),
    "failed",
    "cancelled",
  ],
  [
    "a restore of nothing",
    "restoreBackup",
    succeeded({ restored: [], skipped: [{ reason: "it exists" }], is_incomplete: true }),
    "failed",
    "failed",
  ],
  [
    "a refused maintenance",
    "maintenance",
    succeeded({ done: false, steps: [{ error: "unsafe" }] }),
    "failed",
    "failed",
  ],
  [
    "a node that stays off",
    "maintenance",
    succeeded({ node: "n3", done: true, offline: true }),
    "done",
    "partial",
  ],
  [
    "a share that exists",
    "createShare",
    succeeded({ name: "Été", applied: true, unchanged: true }),
    "done",
    "unchanged",
  ],
])("records %s of a job on another member that restarts meanwhile", async (_, name, end, outcome, kind) => {
  await request(name, { path: ["/dev/sdb"], wipe: true, consent: true }, running);
  n2.jobs.set("job", running);
  await Promise.all([n1.activity.recordEnds(), n2.activity.recordEnds()]);
  expect(n2.activity.list(1)).toMatchObject([
    { subject: expect.stringContaining("(discarding data)"), outcome: "started" },
  ]);
  n2.restart();
  n2.jobs.set("job", end);
  await n2.activity.recordEnds();
  expect(n1.activity.list(1)).toMatchObject([{ outcome, ending: { kind } }]);
});

it("records the cancellation of a job as done, although that job then fails", async () => {
  await request("cancelJob", { id: "job" }, running);
  n1.jobs.set("job", threw({ code: "CANCELLED", message: "cancelled" }));
  await n1.activity.recordEnds();
  expect(n1.activity.list(1)).toMatchObject([{ subject: "backup run", outcome: "done" }]);
});

it("records an alert test that was not delivered as failed", async () => {
  await request("testAlertChannels", {}, [{ name: "mail", error: "connection refused" }]);
  expect(n1.activity.list(1)).toMatchObject([{ outcome: "failed" }]);
});

it("records the name of a member that a request identifies by its ID", async () => {
  await request("cancelRemoval", { node: "12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA" }, {});
  expect(n1.activity.list(1)).toMatchObject([{ subject: n1.name }]);
});

it("stores only what version 0.4.0 keeps, while a member may run that version", async () => {
  cluster.storesEndings = false;
  await request("removeUser", { name: "bob" }, new MicrocephError("NOT_FOUND", "there is no user bob"));
  expect(n1.replica.state.activity).toMatchObject([{ outcome: "failed" }]);
  expect(n1.replica.state.activity[0]).not.toHaveProperty("ending");
});

it("does not let wrong passwords of a share's user push changes out of the history", () => {
  n1.activity.recordSharePassword("bob", "192.0.2.7", changed(""));
  cluster.time += 1;
  n1.activity.recordSharePassword("bob", "192.0.2.7", failed("PASSWORD_WRONG", "the password is wrong"));
  expect(n1.replica.state.activity).toMatchObject([
    { kind: "change", subject: "bob from 192.0.2.7", outcome: "done" },
    { kind: "sign-in", outcome: "failed" },
  ]);
});
