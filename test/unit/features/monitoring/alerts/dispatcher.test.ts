import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { deriveIncidents } from "#features/monitoring/incidents/derive.ts";
import { factsAfter, raised } from "../incidents/scenario.ts";
import { AlertWorld, incident } from "./alert-world.ts";

const url = "https://hooks.example/secret-token";
const disk = incident("osd:3", { nodes: ["n3"] });
const noQuorum = incident("quorum", { severity: "error" });

let world: AlertWorld;

async function createWorld(seed: number): Promise<void> {
  vi.clearAllTimers();
  world = new AlertWorld(seed);
  await world.finish(world.n1.admin.add("hook", { kind: "webhook", url }));
}

beforeEach(async () => {
  vi.useFakeTimers();
  await createWorld(1);
});
afterEach(() => vi.useRealTimers());

describe("an incident whose effect on data is unknown", () => {
  const unknown = incident("host:n3", { data: { state: "unknown", text: "It is unknown." } });

  it("waits a little for that effect", async () => {
    world.see(unknown);
    await world.pass(32);
    world.see({ ...unknown, data: { state: "reduced", text: "It is safe." } });
    await world.pass(20);
    expect(world.received.map(({ message }) => message.body)).toEqual([
      expect.stringContaining("It is safe."),
    ]);
  });

  it("is reported within a minute all the same, and says what will follow", async () => {
    world.see(unknown);
    await world.pass(50);
    expect(world.received[0]?.message.body).toContain("You will get another message");
  });
});

it("reports at once what the notice of a start no longer excuses", async () => {
  world.see(incident("shutdown", { planned: true }));
  await world.pass(300);
  expect(world.events).toEqual([]);
  world.see(incident("symptom:FS_DEGRADED", { code: "FS_DEGRADED" }));
  await world.pass(60);
  expect(world.events).toEqual(["opened symptom:FS_DEGRADED"]);
});

describe("an incident that every member sees", () => {
  it.each([1, 2, 3, 4, 5, 6, 7, 8])(
    "gives one message when it opens, worsens and ends (seed %i)",
    async (seed) => {
      await createWorld(seed);
      world.see(disk);
      await world.pass(40);
      expect(world.events).toEqual(["opened osd:3"]);
      world.see({ ...disk, title: "Another text." });
      await world.pass(600);
      world.see({ ...disk, severity: "error" });
      await world.pass(600);
      world.see(disk);
      await world.pass(600);
      world.see();
      await world.pass(600);
      expect(world.events).toEqual(["opened osd:3", "worsened osd:3", "resolved osd:3"]);
    },
  );

  it.each([
    ["DISK_FAILING", "DISK_FAILED"],
    ["DAEMON_DOWN", "HOST_DOWN"],
    ["FULL_SOON", "OSD_NEARFULL"],
    ["OSD_NEARFULL", "OSD_BACKFILLFULL"],
  ])("worsens from %s to %s, although both are warnings", async (...codes) => {
    for (const code of [...codes, ...codes]) {
      world.see({ ...disk, code });
      await world.pass(60);
    }
    expect(world.events).toEqual(["opened osd:3", "worsened osd:3"]);
  });

  it("is reported when it worsens again after it had eased for long", async () => {
    for (const code of ["DISK_FAILING", "OSD_DOWN", "DISK_FAILING", "DISK_FAILED"]) {
      world.see({ ...disk, code });
      await world.pass(900);
    }
    expect(world.received.map(({ message }) => message.code)).toEqual([
      "DISK_FAILING",
      "OSD_DOWN",
      "DISK_FAILED",
    ]);
  });

  it("is not repeated if the members disagree about its severity", async () => {
    world.see(disk);
    await world.pass(60);
    world.n2.incidents = [{ ...disk, severity: "error" }];
    await world.pass(1800);
    expect(world.events).toEqual(["opened osd:3", "worsened osd:3"]);
  });

  it("waits five minutes for a daemon during an upgrade, but not for a host", async () => {
    world.n2.isRestarting = true;
    world.see({ ...disk, code: "OSD_DOWN" }, incident("host:n4"));
    await world.pass(290);
    expect(world.events).toEqual(["opened host:n4"]);
    await world.pass(30);
    expect(world.events).toEqual(["opened host:n4", "opened osd:3"]);
  });

  it("stays quiet if it is short, planned, or only information", async () => {
    world.see(disk);
    await world.pass(19);
    world.see(incident("host:n2", { planned: true }), incident("note", { severity: "info" }));
    await world.pass(600);
    world.see(incident("recovery", { code: "RECOVERING" }));
    await world.pass(600);
    expect(world.events).toEqual([]);
  });

  it("is reported if it flickers, and at most twice if it keeps returning", async () => {
    for (let round = 0; round < 6; round += 1) {
      world.see(...(round % 2 === 0 ? [disk] : []));
      await world.pass(5);
    }
    expect(world.events).toEqual(["opened osd:3"]);
    for (let round = 0; round < 20; round += 1) {
      world.see(...(round % 2 === 0 ? [] : [disk]));
      await world.pass(120);
    }
    world.see();
    await world.pass(700);
    expect(world.events).toEqual(["opened osd:3", "resolved osd:3", "opened osd:3", "resolved osd:3"]);
  });

  it("is reported after a silence if it still lasts", async () => {
    world.n2.admin.silence(600);
    world.see(disk, incident("short"));
    await world.pass(300);
    world.see(disk);
    await world.pass(290);
    expect(world.events).toEqual([]);
    await world.pass(30);
    expect(world.events).toEqual(["opened osd:3"]);
  });
});

describe("the end of an incident", () => {
  beforeEach(async () => {
    world.see(disk);
    await world.pass(40);
  });

  it("is not announced while a larger incident absorbs it, or while its host is offline", async () => {
    world.see(incident("other", { absorbs: ["osd:3"], planned: true }));
    await world.pass(300);
    world.n3.kill();
    world.see();
    await world.pass(300);
    expect(world.events).toEqual(["opened osd:3"]);
  });

  it.each([
    ["n2", ["resolved osd:5"]],
    ["n3", []],
  ])(
    "of the member with the ID %s depends on that member, not on an offline namesake",
    async (id, resolved) => {
      world.see(disk, incident("osd:5", { nodes: ["n3"], members: [id] }));
      await world.pass(40);
      world.n3.kill();
      world.see();
      await world.pass(300);
      expect(world.events).toEqual(["opened osd:3", "opened osd:5", ...resolved]);
    },
  );

  it("is not announced without a quorum", async () => {
    world.n1.kill();
    world.n2.kill();
    world.see();
    await world.pass(300);
    expect(world.events).toEqual(["opened osd:3"]);
  });

  it("is not announced while one member still sees it", async () => {
    world.n1.incidents = [];
    world.n2.incidents = [];
    await world.pass(600);
    expect(world.events).toEqual(["opened osd:3"]);
  });

  it("names the problems that remain", async () => {
    world.see(incident("osd:5"));
    await world.pass(60);
    expect(world.received.at(-1)?.message.body).toContain("These problems remain:\n- osd:5 is broken.");
  });
});

describe("a change of the sender", () => {
  it("repeats nothing when the sender dies, or when all members restart", async () => {
    world.see(incident("pool"));
    await world.pass(40);
    const sender = world.members.find(({ name }) => name === world.received[0]?.by);
    sender?.kill();
    await world.pass(120);
    for (const member of world.members) world.start(member);
    await world.pass(120);
    world.see();
    await world.pass(120);
    expect(world.events).toEqual(["opened pool", "resolved pool"]);
  });

  it("loses nothing when the sender dies just before it delivers", async () => {
    world.onSend = (member) => {
      world.onSend = () => undefined;
      member.kill();
    };
    world.see(incident("pool"));
    await world.pass(45);
    expect(world.members.filter(({ running }) => running === null)).toHaveLength(1);
    expect(world.events).toEqual(["opened pool"]);
  });

  it("repeats nothing when a member with an outdated ledger returns", async () => {
    world.see(incident("pool"));
    await world.pass(40);
    world.n1.kill();
    world.see(disk);
    await world.pass(120);
    world.start(world.n1);
    await world.pass(300);
    expect(world.events).toEqual(["opened pool", "opened osd:3", "resolved pool"]);
  });

  it("does not wait for long for a member that is hung", async () => {
    world.n1.api = "hung";
    world.see(disk);
    await world.pass(55);
    expect(world.events).toEqual(["opened osd:3"]);
  });

  it("uses the one member that can reach the server", async () => {
    world.n1.hasRoute = false;
    world.n2.hasRoute = false;
    world.see(disk);
    await world.pass(55);
    expect(world.received.map(({ by }) => by)).toEqual(["n3"]);
  });

  it("sends once although the server is slow and no member can write to its disk", async () => {
    for (const member of world.members) member.store.isFull = true;
    world.deliveryMs = 14_000;
    world.see(disk, incident("pool"));
    await world.pass(600);
    expect(world.events.toSorted()).toEqual(["opened osd:3", "opened pool"]);
  });
});

describe("without a quorum", () => {
  it("the last member reports that, with the URL that another member was given", async () => {
    world.n1.kill();
    world.n2.kill();
    world.see(noQuorum);
    await world.pass(30);
    expect(world.received).toMatchObject([{ by: "n3", url }]);
    world.start(world.n1);
    world.start(world.n2);
    await world.pass(60);
    world.see();
    await world.pass(120);
    expect(world.events).toEqual(["opened quorum", "resolved quorum"]);
  });

  it("each side of a partition sends one message, and the end is announced once", async () => {
    world.n1.side = 1;
    world.see(noQuorum);
    await world.pass(300);
    world.n1.side = 0;
    await world.pass(60);
    world.see();
    await world.pass(120);
    expect(world.events).toEqual(["opened quorum", "opened quorum", "resolved quorum"]);
  });

  it("an unplugged member adds nothing to what the others have reported", async () => {
    world.see(incident("host:n1", { nodes: ["n1"] }));
    Object.assign(world.n1, { side: 1, hasRoute: false, incidents: [noQuorum] });
    await world.pass(300);
    Object.assign(world.n1, { side: 0, hasRoute: true });
    world.see();
    await world.pass(600);
    expect(world.events).toEqual(["opened host:n1", "resolved host:n1"]);
  });

  it("an unplugged member reports its outage if the others have reported only its namesake", async () => {
    world.see(incident("host:former", { nodes: ["n1"], members: ["former"] }));
    Object.assign(world.n1, { side: 1, hasRoute: false, incidents: [noQuorum] });
    await world.pass(300);
    Object.assign(world.n1, { side: 0, hasRoute: true });
    world.see();
    await world.pass(600);
    expect(world.events).toContain("resolved quorum");
  });

  it("an outage of the whole network is reported once, afterwards", async () => {
    for (const [side, member] of world.members.entries()) Object.assign(member, { side, hasRoute: false });
    world.see(noQuorum);
    await world.pass(300);
    for (const member of world.members) Object.assign(member, { side: 0, hasRoute: true });
    world.see();
    await world.pass(600);
    expect(world.events).toEqual(["resolved quorum"]);
  });
});

describe("a server that fails", () => {
  it("gets the message later, also after restarts, and does not hold up other channels", async () => {
    await world.finish(world.n2.admin.add("other", { kind: "webhook", url: "https://other.example/" }));
    world.server = (target) => (target === url ? "failed" : "delivered");
    world.see(disk);
    await world.pass(900);
    expect(world.received.map((one) => one.url)).toEqual(["https://other.example/"]);
    expect(deriveIncidents(factsAfter(raised(...world.n3.admin.conditions())))).toMatchObject([
      {
        code: "ALERT_CHANNEL_FAILING",
        title: expect.not.stringContaining("microceph"),
        action: {
          text: "After fixing that, run:",
          command: expect.stringMatching(/^microceph alert test \w+$/),
        },
        plain: { advice: { buttons: [{ label: "Go to alerts", view: "alerts" }] } },
      },
    ]);
    for (const member of world.members) world.start(member);
    world.server = () => "delivered";
    await world.pass(600);
    expect(world.received.map((one) => one.url)).toEqual(["https://other.example/", url]);
    expect(world.n3.admin.conditions()).toEqual([]);
  });

  it("gets a message only twice, with one ID, if it receives it without answering", async () => {
    world.server = () => "unconfirmed";
    world.see(disk);
    await world.pass(3600);
    const [first, ...others] = world.received.map(({ message }) => message.id);
    expect(others).toEqual([first]);
  });
});

describe("a heartbeat", () => {
  it("is sent once a minute by one member, and stops with the quorum", async () => {
    await world.finish(world.n1.admin.add("alive", { kind: "heartbeat", url: "https://ping.example/id" }));
    world.n1.admin.silence(3600);
    await world.pass(300);
    world.n1.kill();
    await world.pass(295);
    expect(world.received).toHaveLength(10);
    world.n2.kill();
    await world.pass(600);
    expect(world.received).toHaveLength(10);
  });

  it("stops while Ceph answers no member", async () => {
    for (const member of world.members) member.reachesCeph = false;
    await world.finish(world.n1.admin.add("alive", { kind: "heartbeat", url: "https://ping.example/id" }));
    await world.pass(300);
    expect(world.received).toEqual([]);
  });
});

describe("a channel's URL", () => {
  const holders = (): string[] =>
    world.members.flatMap(({ name, store }) =>
      JSON.stringify([...store.values]).includes(url) ? [name] : [],
    );

  it("is in each member's store, and not in the document, the list, the conditions or the log", async () => {
    world.server = () => "failed";
    world.see(disk);
    await world.pass(900);
    const status = await world.finish(world.n2.admin.status());
    expect(status.channels).toMatchObject([{ target: "hooks.example", waiting: 1, missingOn: [] }]);
    expect(holders()).toEqual(["n1", "n2", "n3"]);
    const shown = JSON.stringify([world.settings, status, world.n2.admin.conditions(), world.logged]);
    expect(shown).not.toContain("secret-token");
  });

  it("reaches a member that has lost its store, and is deleted everywhere with its channel", async () => {
    world.n3.store.values.clear();
    world.start(world.n3);
    await world.pass(15);
    expect(holders()).toEqual(["n1", "n2", "n3"]);
    await world.pass(5);
    world.n2.admin.remove("hook");
    await world.pass(5);
    expect(holders()).toEqual([]);
  });

  it("does not come back with a member that was off while its channel was removed", async () => {
    await world.pass(10);
    world.n3.kill();
    world.n2.admin.remove("hook");
    await world.pass(5);
    world.start(world.n3);
    await world.finish(world.n3.admin.add("other", { kind: "webhook", url: "https://other.example/" }));
    await world.pass(30);
    expect(holders()).toEqual(["n3"]);
    await world.pass(610);
    expect(holders()).toEqual([]);
  });

  it("is reported as missing if no member has it", async () => {
    for (const member of world.members) member.store.values.clear();
    for (const member of world.members) world.start(member);
    expect(world.n1.admin.conditions()).toEqual([]);
    await world.pass(130);
    expect(world.n1.admin.conditions()).toMatchObject([{ code: "ALERT_URL_MISSING" }]);
  });

  it("is not replaced by adding the name again", async () => {
    expect(await world.finish(world.n2.admin.add("hook", { kind: "webhook", url }))).toMatchObject({
      unchanged: true,
    });
    await expect(world.n2.admin.add("hook", { kind: "webhook", url: `${url}2` })).rejects.toMatchObject({
      code: "NAME_TAKEN",
    });
  });
});
