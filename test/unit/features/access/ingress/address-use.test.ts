import { createSocket, Socket } from "node:dgram";
import { once } from "node:events";
import { afterEach, describe, expect, it, vi } from "vitest";
import { MicrocephError } from "#errors/microceph-error.ts";
import { isAddressInUse, refusesDatagram } from "#features/access/ingress/address-use.ts";

const { signal } = new AbortController();
const vip = "192.0.2.10";
afterEach(() => vi.restoreAllMocks());

describe("an address that somebody may have", () => {
  const unreachable = `${vip} dev eth0 INCOMPLETE\n`;
  const neighbour = `${vip} dev eth0 lladdr 02:00:00:00:00:01 REACHABLE\n`;

  it.each<[string, number | null, boolean, string, boolean]>([
    ["answers a ping", 0, false, "", true],
    ["tells its hardware address only", 1, false, neighbour, true],
    ["is silent", 1, false, unreachable, false],
    ["refuses a datagram, where there is no program for pings", null, true, "", true],
    ["tells its hardware address, where there is none", null, false, neighbour, true],
    ["is silent, where there is none", null, false, unreachable, false],
  ])("%s", async (_what, ping, refuses, neighbours, used) => {
    const means = {
      run: async (program: string, args: readonly string[]) => {
        if (program === "ping" && ping === null) throw new MicrocephError("MISSING_PROGRAM", "no ping");
        const stdout = args.includes("show") ? neighbours : "";
        return { exitCode: program === "ping" ? (ping ?? 0) : 0, stdout, stderr: "" };
      },
      refuses: async () => refuses,
    };
    expect(await isAddressInUse(vip, signal, means)).toBe(used);
  });
});

describe("a datagram", () => {
  /** A port of this host's loopback that is the test's. */
  async function bound(): Promise<Socket> {
    const socket = createSocket("udp4").bind(0, "127.0.0.1");
    await once(socket, "listening");
    return socket;
  }

  it("is refused by a host where nothing listens", async () => {
    const socket = await bound();
    const { port } = socket.address();
    socket.close();
    await once(socket, "close");
    expect(await refusesDatagram("127.0.0.1", port, 5_000)).toBe(true);
  });

  it("is not refused by silence", async () => {
    const socket = await bound();
    expect(await refusesDatagram("127.0.0.1", socket.address().port, 50)).toBe(false);
    socket.close();
  });

  it("is not refused by anybody where no route leads", async () => {
    const error = Object.assign(new Error("connect ENETUNREACH"), { code: "ENETUNREACH" });
    // As Node does it: to the callback, if there is one.
    vi.spyOn(Socket.prototype, "connect").mockImplementation(function (this: Socket, ...args: unknown[]) {
      const callback = args.find((one) => typeof one === "function");
      process.nextTick(() => (callback ? callback(error) : this.emit("error", error)));
    });
    expect(await refusesDatagram(vip, 9, 5_000)).toBe(false);
  });
});
