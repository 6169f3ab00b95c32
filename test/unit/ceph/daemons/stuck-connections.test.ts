import { describe, expect, it } from "vitest";
import { resetStuckConnections } from "#ceph/daemons/stuck-connections.ts";

const back = ["192.0.2.3", "fd00::3"];

/** What is reset where `ss` lists this. */
async function reset(line: string): Promise<string[]> {
  const killed: string[] = [];
  const run = async (_program: string, args: readonly string[]) => {
    const at = args.indexOf("--kill");
    if (at >= 0) killed.push(args.slice(at + 1).join(" "));
    return { exitCode: 0, stdout: `${line}\n`, stderr: "" };
  };
  expect(await resetStuckConnections({ run }, back, new AbortController().signal)).toBe(killed.length);
  return killed;
}

describe("a connection with a host that is back", () => {
  it.each([
    ["192.0.2.1:49258", "192.0.2.3:3300", "timer:(on,1min14sec,9)"],
    ["192.0.2.1:6789", "192.0.2.3:54522", "timer:(on,,4)   "],
    ["192.0.2.1:49258", "192.0.2.3:6802", "timer:(on,25sec,7)"],
    ["[fd00::1]:3300", "[fd00::3]:54522", "timer:(on,1.916sec,22)"],
  ])("is reset from %s to %s with %s", async (own, other, timer) => {
    expect(await reset(`0      111360    ${own}   ${other} ${timer}`)).toEqual([`src ${own} dst ${other}`]);
  });

  it.each([
    ["that is idle", "192.0.2.3:3300"],
    ["that has lost a packet", "192.0.2.3:3300 timer:(on,1.2sec,3)"],
    ["to a monitor that reads nothing", "192.0.2.3:3300 timer:(persist,12sec,9)"],
    ["of another program", "192.0.2.3:33000 timer:(on,53sec,9)"],
    ["that goes to another host after all", "192.0.2.33:3300 timer:(on,53sec,9)"],
  ])("is left: one %s", async (_, rest) => {
    expect(await reset(`0 96 192.0.2.1:49258 ${rest}`)).toEqual([]);
  });
});
