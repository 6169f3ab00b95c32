import { beforeEach, describe, expect, it } from "vitest";
import { type Message, maxPacketBytes } from "#discovery/core/message.ts";
import { byteLength } from "#discovery/core/names.ts";
import { probeMessages } from "#discovery/core/prober.ts";
import { dataBytes, type RecordType, recordBytes } from "#discovery/core/records.ts";
import { type SharedName, type SharedService, sharedRecords } from "#discovery/core/shared-name.ts";
import { SharedNameCore } from "#discovery/core/shared-name-core.ts";
import { message, records, seeded } from "./simulated-lan.ts";

const smb = (address: string): SharedService => ({ type: "_smb._tcp", address, port: 445 });
const web = (address: string): SharedService => ({ type: "_https._tcp", address, port: 7445 });
const nameAt = (address: string, part: Partial<SharedName> = {}): SharedName => ({
  owner: "ours",
  label: "nas",
  address,
  services: [smb(address)],
  ...part,
});
const from = { address: "10.0.0.99", port: 5353 };

/** Responders on one link, with a clock that jumps from event to event. */
class Link {
  now = 0;
  cores: SharedNameCore[] = [];
  sent: { readonly at: number; readonly message: Message }[] = [];
  isSplit = false;

  add(
    name: SharedName,
    options: Partial<ConstructorParameters<typeof SharedNameCore>[1]> = {},
  ): SharedNameCore {
    const core = new SharedNameCore(name, { random: () => 0.5, ...options });
    core.addLink("eth0", this.now);
    this.cores.push(core);
    return core;
  }

  run(ms: number): void {
    const end = this.now + ms;
    for (let due = this.#due(); due <= end; due = this.#due()) {
      this.now = Math.max(this.now, due);
      const packets = this.cores.flatMap((core) =>
        core.advance(this.now).map((packet) => ({ ...packet, core })),
      );
      for (const { core, message: sent } of packets) {
        this.sent.push({ at: this.now, message: sent });
        for (const other of this.cores)
          if (other !== core && !this.isSplit) other.receive("eth0", sent, from, this.now);
      }
    }
    this.now = end;
  }

  #due(): number {
    return Math.min(...this.cores.map((core) => core.due()));
  }

  inject(part: Partial<Message>): void {
    for (const core of this.cores) core.receive("eth0", message(part), from, this.now);
  }

  ask(name: string, type: RecordType): Message[] {
    this.sent = [];
    this.inject({ kind: "query", questions: [{ name, type }] });
    this.run(130);
    return this.sent.flatMap((one) => (one.message.kind === "response" ? one.message : []));
  }

  withdrawn(): string[] {
    return this.sent.flatMap((one) =>
      one.message.answers.flatMap(({ ttl, type, name }) => (ttl === 0 ? `${type} ${name}` : [])),
    );
  }
}

let link: Link;
beforeEach(() => {
  link = new Link();
});

describe("a shared name", () => {
  it("is probed three times and announced twice, and then causes no traffic", () => {
    const core = link.add(nameAt("10.0.0.1"));
    link.run(86_400_000);
    expect(link.sent.map(({ at, message: { kind } }) => `${at} ${kind}`)).toEqual([
      "125 query",
      "375 query",
      "625 query",
      "875 response",
      "1875 response",
    ]);
    expect(core.due()).toBe(Number.POSITIVE_INFINITY);
  });

  it("denies the address family that it lacks", () => {
    link.add(nameAt("10.0.0.1"));
    link.run(5_000);
    const [denial] = link.ask("nas.local", "AAAA").flatMap(({ answers }) => answers);
    // The name, window 0, and three bytes in which the bits 1 (A) and 16 (TXT) are set.
    expect(denial && Buffer.from(dataBytes(denial)).toString("hex")).toBe("036e6173056c6f63616c000003400080");
    link.run(5_000);
    expect(link.ask("nas.local", "A")).toMatchObject([{ additionals: [{ type: "NSEC" }] }]);
  });

  it("stays in service while a new instance is probed, and withdraws only a removed instance", () => {
    const core = link.add(nameAt("10.0.0.1"));
    link.run(5_000);
    core.update({ address: "10.0.0.1", services: [smb("10.0.0.1"), web("10.0.0.1")] }, link.now);
    expect(link.ask("nas.local", "A")).toHaveLength(1);
    expect(link.ask("_https._tcp.local", "PTR")).toEqual([]);
    link.run(5_000);
    expect(link.ask("_https._tcp.local", "PTR")).toHaveLength(1);
    core.update({ address: "10.0.0.1", services: [web("10.0.0.1")] }, link.now);
    link.run(5_000);
    expect(link.withdrawn()).toEqual([
      "PTR _smb._tcp.local",
      "SRV nas._smb._tcp.local",
      "TXT nas._smb._tcp.local",
    ]);
  });

  it("withdraws the services of a failed predecessor that it does not offer itself", () => {
    const predecessor = nameAt("10.0.0.1", { services: [smb("10.0.0.1"), web("10.0.0.1")] });
    link.add(nameAt("10.0.0.2", { services: [web("10.0.0.2")] }), { predecessor });
    link.run(5_000);
    expect(link.withdrawn()).toEqual(["PTR _smb._tcp.local"]);
  });

  it("truncates a reply to a simple resolver that would not fit into a packet", () => {
    const services = Array.from({ length: 32 }, (_, index) => ({
      ...smb("10.0.0.1"),
      suffix: `/export/${index}`,
    }));
    const core = link.add(nameAt("10.0.0.1", { services }));
    link.run(5_000);
    const query = message({ kind: "query", questions: [{ name: "_smb._tcp.local", type: "PTR" }] });
    core.receive("eth0", query, { ...from, port: 40_000 }, link.now);
    expect(core.advance(link.now)).toMatchObject([{ to: { port: 40_000 }, message: { truncated: true } }]);
  });

  it("withdraws its address when it stops", () => {
    const core = link.add(nameAt("10.0.0.1", { services: [] }));
    link.run(5_000);
    expect(core.goodbye(link.now)).toMatchObject([
      {
        message: {
          answers: [
            { type: "TXT", ttl: 0 },
            { type: "A", ttl: 0 },
          ],
        },
      },
    ]);
  });
});

describe("a conflict", () => {
  it("of simultaneous probes is won by the later address", () => {
    const cores = ["10.0.0.1", "10.0.0.2"].map((address) => link.add(nameAt(address, { owner: address })));
    link.run(30_000);
    expect(cores.map(({ label, established }) => [label, established])).toEqual([
      ["nas-2", true],
      ["nas", true],
    ]);
  });

  it("continues the numbering of an earlier conflict", () => {
    link.add(nameAt("10.0.0.1", { owner: "theirs", label: "nas-2" }));
    link.run(5_000);
    const core = link.add(nameAt("10.0.0.2", { label: "nas-2" }), { requested: "nas" });
    link.run(30_000);
    expect(core.label).toBe("nas-3");
  });

  it("with one stray packet renames nothing", () => {
    const core = link.add(nameAt("10.0.0.1"));
    link.run(200);
    link.inject({ answers: [records.address("nas", "10.0.0.7")] });
    link.run(30_000);
    expect([core.label, core.established]).toEqual(["nas", true]);
  });

  it.each([1, 2, 3, 4, 5, 6, 7, 8])(
    "between members after a partition leaves one of them with the name (seed %i)",
    (seed) => {
      const random = seeded(seed);
      const cores = ["10.0.0.1", "10.0.0.2", "10.0.0.3"].map((address) =>
        link.add(nameAt(address), { random }),
      );
      link.isSplit = true;
      link.run(5_000);
      link.isSplit = false;
      for (let round = 0; round < 100; round++) {
        link.ask("nas.local", "A");
        link.run(random() * 1_000);
      }
      expect(cores.map(({ label }) => label)).toEqual(["nas", "nas", "nas"]);
      expect(cores.filter(({ established }) => established)).toHaveLength(1);
    },
  );

  it("with a device that claims every name slows the probes to one in five seconds", () => {
    const core = link.add(nameAt("10.0.0.1"));
    for (let step = 0; step < 600; step++) {
      link.run(100);
      link.inject({ answers: [records.address(core.label, "10.0.0.7")] });
    }
    expect(link.sent.filter(({ at }) => at > 10_000).length).toBeLessThanOrEqual(10);
    expect(core.established).toBe(false);
  });
});

describe("the records of a shared name", () => {
  const withSuffixes = (suffixes: readonly string[]) =>
    sharedRecords(
      nameAt("10.0.0.1", { services: suffixes.map((suffix) => ({ ...smb("10.0.0.1"), suffix })) }),
    );

  it("keep instances distinct that DNS cannot carry as they are", () => {
    const { instanceNames } = withSuffixes(["/a.b", "/a-b", `/${"ü".repeat(40)}1`, `/${"ü".repeat(40)}2`]);
    const labels = instanceNames.map((name) => name.replace("._smb._tcp.local", ""));
    expect(new Set(labels).size).toBe(4);
    expect(labels.filter((label) => label.includes(".") || byteLength(label) > 63)).toEqual([]);
  });

  it("are probed in packets of limited size", () => {
    const probes = probeMessages(withSuffixes(Array.from({ length: 32 }, (_, index) => `/export/${index}`)));
    expect(probes.flatMap(({ questions }) => questions)).toHaveLength(33);
    for (const { authorities } of probes) {
      expect(authorities.reduce((sum, record) => sum + recordBytes(record), 0)).toBeLessThan(maxPacketBytes);
    }
  });
});
