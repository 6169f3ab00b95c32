// The guards of a real member (n1), tried from other hosts of its lab: a member (n2) and a stranger (n3).
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from "vitest";
import { linkLimits } from "#discovery/packet-gate.ts";
import type { Json } from "#ids/json.ts";
import { heartbeatProtocol } from "#mesh/host/link-format.ts";
import { rpcProtocol } from "#mesh/host/rpc.ts";
import { tunnelProtocol } from "#mesh/host/tunnel.ts";
import { defaultLobbyLimits, lobbyProtocol } from "#mesh/lobby/lobby-host.ts";
import { entryIdOf } from "#state/journal/numbers.ts";
import type { Errand } from "#test/lab/fixtures/visitor.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { type DaemonCost, daemonCost } from "#test/lab/support/daemon-cost.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { meshRequest, visitHost } from "#test/lab/support/visit.ts";
import { newestFormat } from "#version/formats.ts";

const lobby = { port: 7443, protocol: lobbyProtocol };
const meshDoors = [
  rpcProtocol,
  tunnelProtocol,
  `${heartbeatProtocol}/format/${newestFormat}`,
  "/meshsub/1.2.0",
  "/ipfs/id/1.0.0",
].map((protocol) => ({ port: 7444, protocol }));
const atLobby = (request: Record<string, Json>): Errand => ({ ...lobby, ask: { v: 1, ...request } });
const hello = atLobby({ kind: "hello" });
const ping = meshRequest("presence.ping", { incarnation: 1 });
/** Half a length; an endless one; an empty frame; one cut short; no JSON; `null` behind each kind of length. */
const malformed = [
  "00",
  "ff".repeat(64),
  "00000000",
  "000000107b",
  "000000027b7b",
  "000000046e756c6c",
  "00046e756c6c",
  "046e756c6c",
];

labSuite("a member whose cluster asks before it takes a node", () => {
  let lab: Lab;
  let cluster: LabCluster;
  /** n2's, which it shows to anybody. */
  let certificate: Json;
  let before: DaemonCost;
  let epoch: number;

  const visit = (from: string, errands: readonly Errand[], to = "n1") =>
    visitHost(lab, { from, to, asHost: from === "n2" }, errands);
  const members = async (): Promise<string[]> => (await lab.mesh("n1")).members.map(({ id }) => id).sort();
  const pending = async (node: string): Promise<void> => {
    const { id } = (await lab.mesh(node)).self;
    const listed = async () => (await lab.mesh("n1")).pending.some((one) => one.id === id);
    await lab.waitFor(`${node} to wait for approval`, listed, minutes(2));
  };
  const introduce = (): Errand => atLobby({ kind: "introduce", certificate, meshPort: 7444, succession: [] });

  beforeAll(async () => {
    lab = await Lab.up("guards", { nodes: 2, admission: "approve" });
    cluster = new LabCluster(lab);
    await lab.add("n3", { bare: true });
    await cluster.run("n1", "cluster", "bootstrap");
    await pending("n2");
    await cluster.run("n1", "mesh", "approve", "n2");
    await cluster.formed(["n1", "n2"]);
    await cluster.settled("n1");
    ({ certificate } = (await visit("n3", [hello], "n2")).outcomes[0] as { certificate: Json });
    await lab.kill("n2", "all");
    ({ epoch } = await cluster.holder("n1"));
  });
  afterAll(() => lab?.down());
  beforeEach(() => {
    before = daemonCost(lab, "n1");
  });
  afterEach(async ({ task }) => {
    const after = daemonCost(lab, "n1");
    const [grown, seconds] = [after.residentMB - before.residentMB, after.seconds - before.seconds];
    process.stdout.write(
      `${task.name}: ${grown.toFixed(0)} MB more, ${seconds.toFixed(1)} s of processor time\n`,
    );
    expect(after.pid).toBe(before.pid);
    expect(grown).toBeLessThan(80);
    expect(seconds).toBeLessThan(15);
    expect((await cluster.holder("n1")).epoch).toBe(epoch);
  });

  it("lets no stranger in: not by a member's certificate, a wrong token, or at the mesh", async () => {
    const id = (await lab.mesh("n1")).cluster?.id ?? "";
    const token = atLobby({ kind: "token-proof", cluster: id, id: "a".repeat(16), proof: "a".repeat(88) });
    const errands = [introduce(), token, ...meshDoors.map((door) => ({ ...door, hex: "00" }))];
    // On a busy machine the lobby hangs up at its deadline, before it has said why it refuses.
    const outcomes = await lab.waitFor(
      "the lobby's answers",
      async () => {
        const found = (await visit("n3", errands)).outcomes;
        return !found.slice(0, 2).includes("closed") && found;
      },
      { ...minutes(1), everyMs: 1000 },
    );
    expect(outcomes).toMatchObject([
      { refused: "bad-proof" },
      { refused: "bad-token" },
      ...meshDoors.map(() => "closed"),
    ]);
  });

  it("refuses a claim that another sends again, and changes nothing when its author does", async () => {
    const number = { generation: 1, revision: 1 };
    const entry = entryIdOf(number, "member.admit");
    const claim = atLobby({
      kind: "claim",
      as: "member",
      certificate,
      clusterName: "microceph",
      entry,
      number,
    });
    expect((await visit("n3", [claim])).outcomes).toMatchObject([{ refused: "bad-proof" }]);
    expect((await visit("n2", [claim])).outcomes).toMatchObject([{ ok: true }]);
    expect((await lab.mesh("n1")).self.state).toBe("member");
  });

  it("answers on after malformed frames in each protocol", async () => {
    const frames = [lobby, ...meshDoors].flatMap((door) => malformed.map((hex) => ({ ...door, hex })));
    const { outcomes } = await visit("n2", [...frames, hello, ping]);
    expect(outcomes).toMatchObject([
      ...frames.map(() => "sent"),
      { state: "member" },
      { body: { incarnation: expect.any(Number) } },
    ]);
    expect((await lab.api("n1", "GET", "/1.0/metrics")).body).toMatch(/outcome="dropped.frame"\} [1-9]/);
  });

  it("answers one address no more often than the lobby's limit, and others all the same", async () => {
    const [{ outcomes, seconds }, other] = await Promise.all([
      visit("n3", Array(400).fill(hello)),
      visit("n2", [hello]),
    ]);
    const { burst, perSecond } = defaultLobbyLimits.perAddress;
    const answered = outcomes.filter((outcome) => outcome !== "closed").length;
    expect(answered).toBeGreaterThan(0);
    // A connection and its request count one each.
    expect(answered).toBeLessThanOrEqual((burst + perSecond * seconds) / 2);
    expect(other.outcomes).toMatchObject([{ state: "member" }]);
  });

  it("answers no more mDNS questions than its limit", async () => {
    const { outcomes, seconds } = await visit("n3", [{ mdnsQuestions: 3000 }]);
    expect(outcomes[0]).toBeGreaterThan(0);
    expect(outcomes[0]).toBeLessThanOrEqual(linkLimits.perKey.perSecond * Math.ceil(seconds + 1));
  });

  it("does not take a host with a member's name and address for that member", async () => {
    const known = await members();
    const { ip } = await lab.node("n2");
    await lab.renumber("n2", ip.replace(/\d+$/, "92"));
    await lab.renumber("n3", ip);
    await lab.run("n3", ["hostname", "n2"]);
    await lab.start("n3");
    await pending("n3");
    const failed = async () =>
      (await lab.mesh("n1")).members.find(({ name }) => name === "n2")?.presence === "failed";
    await lab.waitFor("n2 to count as failed", failed, minutes(1));
    expect(await members()).toEqual(known);
    expect((await lab.mesh("n3")).self.state).toBe("fresh");
    await lab.kill("n3", "all");
  });

  it("hands a removed member its tombstone, and nothing else", async () => {
    const id = (await lab.mesh("n1")).members.find(({ name }) => name === "n2")?.id ?? "";
    await cluster.run("n1", "cluster", "remove", id, "--dead");
    await lab.waitFor("n2 to be removed", async () => !(await members()).includes(id), minutes(2));
    expect((await visit("n2", [introduce(), ping])).outcomes).toEqual([
      { v: 1, tombstone: expect.objectContaining({ peer: id }) },
      "closed",
    ]);
  });
});
