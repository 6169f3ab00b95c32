import { pino } from "pino";
import { afterEach, beforeEach, expect, it } from "vitest";
import type { KeyUsage } from "#mesh/duplicates/duplicate-key.ts";
import { KeyProbe, parseKeyProbe } from "#mesh/duplicates/key-probe.ts";
import { generateIdentity, type NodeIdentity } from "#mesh/identity/node-identity.ts";
import { type LobbyHandler, LobbyHost } from "#mesh/lobby/lobby-host.ts";

const log = pino({ level: "silent" });
const holder: KeyUsage = {
  run: "a",
  name: "n1",
  binding: "member",
  stage: "running",
  moved: false,
  lastStart: 1,
};
const lobbies: LobbyHost[] = [];
let identity: NodeIdentity;
let probe: KeyProbe;

beforeEach(async () => {
  identity = await generateIdentity();
  probe = new KeyProbe(identity.peerId, { log });
});
afterEach(async () => {
  await Promise.all([probe.stop(), ...lobbies.splice(0).map((lobby) => lobby.stop())]);
});

async function probeLobby(owner: NodeIdentity, handler: LobbyHandler): Promise<KeyUsage | null> {
  const lobby = new LobbyHost({ identity: owner, listen: ["127.0.0.1"], port: 0 }, { handler, log });
  lobbies.push(lobby);
  await lobby.start();
  return probe.send({ address: "127.0.0.1", port: lobby.port }, 7443);
}

function answeredBy(responder: KeyProbe): LobbyHandler {
  return async (_, request) => {
    const parsed = parseKeyProbe(request);
    return parsed === undefined ? null : responder.reply(parsed, holder);
  };
}

it("finds another daemon that holds the same key", async () => {
  expect(await probeLobby(identity, answeredBy(new KeyProbe(identity.peerId, { log })))).toEqual(holder);
});

it("does not mistake its own lobby for a duplicate", async () => {
  expect(await probeLobby(identity, answeredBy(probe))).toBeNull();
});

it("ignores a node that gives the same answer without holding the key", async () => {
  expect(
    await probeLobby(await generateIdentity(), answeredBy(new KeyProbe(identity.peerId, { log }))),
  ).toBeNull();
});
