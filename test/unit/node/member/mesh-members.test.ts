import { describe, expect, it } from "vitest";
import { type PeerId, peerId } from "#ids/ids.ts";
import { type MeshMembersFacts, meshMembers } from "#node/member/network/mesh-members.ts";

const peer = (letter: string): PeerId => peerId(`12D3KooW${letter.repeat(44)}`);
const [self, one, two] = [peer("a"), peer("b"), peer("c")];
const nothing: MeshMembersFacts = {
  ...{ self, contacts: [], members: [], tombstones: [], nodes: {} },
  ...{ introduced: [], admitted: [], network: "10.0.0.0/24" },
};
const contact = { peer: one, addresses: ["10.0.0.1"], port: 7444 };
const bridges = Array.from({ length: 14 }, (_, i) => `172.${17 + i}.0.1`);
const byCertificate = (counts: boolean) => ({ introduced: [contact], admitted: counts ? [contact] : [] });

describe("whom the mesh lets in", () => {
  it.each<[string, Partial<MeshMembersFacts>, unknown, PeerId[]]>([
    ["nobody", {}, [], []],
    ["the contacts, before the journal is here", { contacts: [contact] }, [contact], []],
    [
      "members, even before they have said where they are",
      { members: [one] },
      [{ peer: one, addresses: [], port: null }],
      [],
    ],
    ["not itself", { members: [self], contacts: [{ ...contact, peer: self }] }, [], []],
    [
      "a member at the contact's address until it has said more",
      { contacts: [contact], members: [one] },
      [contact],
      [],
    ],
    [
      "a member where it says that it is",
      { contacts: [contact], members: [one], nodes: { [one]: { addresses: ["10.0.0.7"], meshPort: 9 } } },
      [{ peer: one, addresses: ["10.0.0.7"], port: 9 }],
      [],
    ],
    [
      "a member in the common network first, when it names more than are tried",
      { members: [one], nodes: { [one]: { addresses: [...bridges, "10.0.0.7"], meshPort: 9 } } },
      [{ peer: one, addresses: ["10.0.0.7", ...bridges], port: 9 }],
      [],
    ],
    ["no contact that the journal does not name", { contacts: [contact], members: [self] }, [], []],
    ["nobody for a certificate alone", { members: [self], ...byCertificate(false) }, [], []],
    ["nor before the journal is here", byCertificate(false), [], []],
    ["a member where it proved itself", { members: [self, one], ...byCertificate(false) }, [contact], []],
    [
      "certificates, while no decision can be heard",
      { members: [self], ...byCertificate(true) },
      [contact],
      [],
    ],
    ["no removed one, even then", { tombstones: [one], ...byCertificate(true) }, [], [one]],
    ["nobody who is in the document only", { nodes: { [two]: { addresses: [], meshPort: 1 } } }, [], []],
    ["no contact that was removed since", { contacts: [contact], tombstones: [one] }, [], [one]],
    // It may have introduced itself before: only a denial takes that back.
    ["one removed, known otherwise or not, is denied", { tombstones: [two] }, [], [two]],
  ])("%s", (_what, facts, members, denied) => {
    const made = meshMembers({ ...nothing, ...facts });
    expect([...made.members.values()]).toEqual(members);
    expect(made.denied).toEqual(denied);
  });
});
