// A member without a vote (n2) whose key is in other hands, against the only voter (n1).

import { afterAll, beforeAll, expect, it } from "vitest";
import { canonicalJson } from "#ids/canonical-json.ts";
import { clusterId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { relayMethod } from "#mesh/host/relay.ts";
import { nonceFor, unknownCacheId } from "#mesh/host/replay-cache.ts";
import { tunnelProtocol } from "#mesh/host/tunnel.ts";
import { loadOrCreateIdentity, type NodeIdentity } from "#mesh/identity/node-identity.ts";
import { methods } from "#node/member/network/member-rpc.ts";
import { nodeStateDir } from "#scripts/lab/layout.ts";
import { firstEpoch } from "#state/document/initial-change.ts";
import { encodeFacts } from "#state/document/signed-facts.ts";
import { entryIdOf } from "#state/journal/numbers.ts";
import type { Errand } from "#test/lab/fixtures/visitor.ts";
import { LabCluster } from "#test/lab/support/cluster.ts";
import { daemonCost } from "#test/lab/support/daemon-cost.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { meshRequest, visitHost } from "#test/lab/support/visit.ts";

const soon = { timeout: 60_000, interval: 1000 };
const refusal = (words: string) => ({ error: { message: expect.stringContaining(words) } });

labSuite("a member that asks for more than it may", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let rogue: NodeIdentity;
  let address: string;

  const send = async (...errands: Errand[]): Promise<Json[]> =>
    (await visitHost(lab, { from: "n2", to: "n1", asHost: true }, errands)).outcomes;
  const sign = (bytes: Uint8Array): Uint8Array => rogue.privateKey.sign(bytes) as Uint8Array;

  beforeAll(async () => {
    lab = await Lab.up("rogue", { nodes: 2 });
    cluster = new LabCluster(lab);
    await cluster.run("n1", "cluster", "bootstrap");
    await cluster.run("n1", "disk", "add", "loop,1G,3");
    await cluster.formed(["n1", "n2"]);
    await cluster.run("n1", "enable", "rgw", "--target", "n2");
    await cluster.settled("n1");
    address = (await lab.node("n2")).ip;
    rogue = await loadOrCreateIdentity(`/proc/${daemonCost(lab, "n2").pid}/root${nodeStateDir}`);
    await lab.kill("n2", "daemon");
  });
  afterAll(() => lab?.down());

  it("gets no tunnel to the voter's etcd", async () => {
    expect(await send({ port: 7444, protocol: tunnelProtocol, service: "etcd-peer" })).toMatchObject([
      { ok: false, reason: expect.stringContaining("does not know the connecting member as a voter") },
    ]);
  });

  it("neither gives nor cancels orders, under a number of the past or of the far future", async () => {
    const [past] = (await cluster.journal("n1")).slice(-1);
    if (past === undefined) throw new Error("the journal is empty");
    const orders = [past.number, { generation: 99, revision: 1e9 }].flatMap((number) => {
      const order = { entry: entryIdOf(number, past.kind), kind: past.kind, number, body: {}, payload: {} };
      return [meshRequest(methods.obey, order), meshRequest(methods.cancel, order)];
    });
    // For a number that it does not know, the voter asks the sender for the signed record.
    const [notItsOwn, unknown] = [
      refusal("the sender is not the leader that made the decision"),
      refusal(methods.journalPull),
    ];
    expect(await send(...orders)).toMatchObject([notItsOwn, notItsOwn, unknown, unknown]);
  });

  it("writes no line into haproxy.cfg by its address, and the voter's agent still obeys", async () => {
    const id = clusterId((await lab.mesh("n1")).cluster?.id ?? "");
    const facts = {
      ...{ name: "n2", addresses: [`${address}:80\n  server smuggled ${address}`] },
      ...{ meshPort: 7444, lobbyPort: 7443, version: "0.1.0", cephVersion: "", etcdVersion: "" },
      ...{ disks: [], osds: [], services: ["rgw"], updatedAt: new Date().toISOString() },
    };
    const text = encodeFacts(id, rogue.peerId, facts, sign);
    const items = [{ key: `node/${rogue.peerId}`, stamp: Date.now() + 1000, text }];
    const sync = { v: 1, kind: "observations", cluster: id, epoch: firstEpoch + 1, digests: {}, items };
    expect(await send(meshRequest(methods.documentSync, sync))).toMatchObject([
      { body: { kind: "observations" } },
    ]);
    expect(await cluster.run("n1", "status", "--format", "json")).toContain("addresses.0");

    const vip = address.replace(/\d+$/, "100");
    await cluster.run("n1", "enable", "ingress", "--vip", vip, "--target", "n1");
    const written = () => lab.run("n1", ["sh", "-c", `cat ${nodeStateDir}/data/ingress/*/haproxy.cfg`]);
    // The invalid facts have replaced the member's valid ones, so its gateway has no address.
    await expect.poll(written, soon).toContain("backend gateways");
    expect(await written()).not.toContain("smuggled");
  });

  it("has a relayed request carried out once, also when the target has restarted", async () => {
    const target = (await lab.mesh("n1")).self.id;
    const path = "/1.0/settings/test.relayed";
    const relayed = (memory: string): Errand => {
      const body = { method: "PUT", path, body: { value: "first" } };
      const asked = { author: rogue.peerId, target, method: methods.forward, body, nonce: nonceFor(memory) };
      const signed = sign(Buffer.from(`microceph relayed request 1\n${canonicalJson(asked)}`));
      const signature = Buffer.from(signed).toString("base64");
      return meshRequest(relayMethod, { ...asked, signature, via: [], deadlineMs: 5000 });
    };
    const settings = (): Promise<string> => cluster.run("n1", "mesh", "setting", "list");
    const told = JSON.stringify(await send(relayed(unknownCacheId)));
    const request = relayed(/"relayMemory":"(\w+)"/.exec(told)?.[1] ?? "");
    expect(await send(request, request)).toMatchObject([{ body: {} }, refusal("it is a duplicate")]);
    expect(await settings()).toMatch(/test\.relayed.*first/);

    await lab.api("n1", "PUT", path, { value: "second" });
    await lab.kill("n1", "daemon");
    await lab.start("n1");
    await cluster.holder("n1");
    expect(await send(request)).toMatchObject([
      { body: { reply: refusal("is outdated, and must be sent again") } },
    ]);
    expect(await settings()).toMatch(/test\.relayed.*second/);
  });
});
