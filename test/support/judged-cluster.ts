import type { Change } from "#ceph/placement/changes.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { partialMember } from "./partial-member.ts";
import { placementOf, settled, snapshotOf, type TestCluster } from "./placement.ts";

const names = ["n1", "n2", "n3"];

export interface Scene extends Partial<TestCluster> {
  readonly changes?: readonly Change[];
  /** The member that the owner has put into maintenance. Its daemons keep running. */
  readonly maintained?: string;
  readonly offline?: string;
  readonly notVoting?: string;
  readonly quorum?: readonly string[];
  readonly pgState?: string;
  readonly hasManager?: boolean;
  readonly takingOver?: readonly string[];
  readonly health?: string;
  readonly isCephSilent?: boolean;
}

/** The member n1 of three. By default each host has one OSD, and the cluster is whole. */
export async function judgedCluster(scene: Scene = {}): Promise<MemberContext> {
  const { hosts = { n1: [10], n2: [10], n3: [10] }, pools = [{ name: "data" }], quorum = names } = scene;
  const created = await snapshotOf({ hosts, pools });
  const perHost = created.osds.length / names.length;
  const osdsOn = (index: number) =>
    created.osds.slice(index * perHost, (index + 1) * perHost).map(({ id }) => ({ osd: id, uuid: `u${id}` }));
  const nodes = Object.fromEntries(names.map((name, index) => [name, { name, osds: osdsOn(index) }]));
  const settings = scene.maintained ? { [`maintenance.${scene.maintained}`]: "{}" } : {};
  const answer =
    <T>(value: T) =>
    async (): Promise<T> => {
      if (scene.isCephSilent) throw new Error("timed out");
      return value;
    };
  const pgs = { total: 8, states: { [scene.pgState ?? "active+clean"]: 8 } };
  return partialMember({
    self: "n1",
    handle: "n1",
    voters: () => names,
    addressesOf: () => [],
    stoppedVoters: { has: (peer) => peer === scene.notVoting },
    presence: { stateOf: (peer) => (peer === scene.offline ? "failed" : "alive") },
    journal: {
      entries: () => [],
      members: () => new Map(names.map((name) => [name, { name, handle: name }])),
    },
    document: { view: () => ({ settings, labels: {}, nodes, removals: {} }) },
    cephView: { health: { status: scene.health ?? "HEALTH_WARN" } },
    deps: {
      cephNode: {
        placement: placementOf(() => settled(created, scene.changes ?? [])),
        commands: {
          quorumStatus: answer({ quorum, monMap: { monitors: names.map((name) => ({ name })) } }),
          status: answer({ mgr: { available: scene.hasManager ?? true }, pgs }),
          mdsStat: answer({ takingOver: scene.takingOver ?? [] }),
          awaitReport: async () => undefined,
          okToStop: answer(true),
        },
      },
    },
  });
}
