import { execFileSync } from "node:child_process";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { createServer } from "node:tls";
import { expect, it, onTestFinished } from "vitest";
import type { CephCommands } from "#ceph/command/commands.ts";
import { earliestRealTime } from "#features/cluster/certificates/expiry.ts";
import { DashboardCertificate } from "#features/cluster/mgr-modules/dashboard-certificate.ts";

/** A key and a self-signed certificate that is valid from now on, in one PEM text. */
function selfSigned(subject: string): string {
  const key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", "-"];
  return execFileSync("openssl", ["req", "-x509", ...key, "-subj", subject], { stdio: "pipe" }).toString();
}

const generated = selfSigned("/O=IT/CN=ceph-dashboard");
const installed = selfSigned("/CN=ceph.example");
const replacement = ["dashboard create-self-signed-cert", "mgr fail 4711"];
/** At `earliestRealTime`, both certificates are not yet valid. */
const correctedClocks = {
  served: generated,
  stored: generated,
  now: earliestRealTime,
  majorityTime: earliestRealTime as number | null,
  active: "n1",
  failingCommand: "",
};

async function dashboard(change: Partial<typeof correctedClocks> = {}) {
  const world = { ...correctedClocks, ...change };
  const server = createServer({ cert: world.served, key: world.served }, (socket) =>
    socket.on("error", () => undefined).resume(),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const commands: string[] = [];
  const ceph = {
    secret: async () => world.stored,
    run: async (args: readonly string[]) => {
      const command = args.join(" ");
      if (command === "mgr dump") return { active_name: world.active, active_gid: 4711 };
      if (command === world.failingCommand) throw new Error("interrupted");
      commands.push(command);
      return null;
    },
  } as unknown as CephCommands;
  let uptime = 0;
  const certificate = new DashboardCertificate({
    handle: "n1",
    endpoint: async () => ({ host: "127.0.0.1", port: (server.address() as AddressInfo).port }),
    ceph: () => ceph,
    majorityTime: async () => world.majorityTime,
    now: () => world.now,
    steadyNow: () => uptime,
  });
  /** Returns the commands with which this run has changed Ceph. */
  const reconcile = async (afterMs = 3_600_000): Promise<string[]> => {
    uptime += afterMs;
    await certificate.reconcile(new AbortController().signal);
    return commands.splice(0);
  };
  return { world, reconcile };
}

it("replaces a generated certificate that is not yet valid, and does not repeat that if it stays in use", async () => {
  const { reconcile } = await dashboard();
  expect(await reconcile()).toEqual(replacement);
  expect(await reconcile()).toEqual([]);
});

it("gives a host that has just started time to set its clock", async () => {
  expect(await (await dashboard()).reconcile(60_000)).toEqual([]);
});

it("completes a replacement that was interrupted before the dashboard loaded the certificate", async () => {
  const { world, reconcile } = await dashboard({ failingCommand: "mgr fail 4711" });
  await expect(reconcile()).rejects.toThrow("interrupted");
  world.failingCommand = "";
  expect((await reconcile()).slice(-2)).toEqual(replacement);
});

it.each<[string, Partial<typeof correctedClocks>]>([
  ["only this host's clock is behind", { majorityTime: Date.now() }],
  ["this host's clock is still ahead", { now: Date.now() }],
  ["the clocks are behind by a minute", { now: Date.now() - 60_000, majorityTime: Date.now() - 60_000 }],
  ["the clocks were reset", { now: 0, majorityTime: 0 }],
  ["too few voters answer", { majorityTime: null }],
  ["it is the operator's", { served: installed, stored: installed }],
  ["the operator has just installed another", { stored: installed }],
  ["another manager has become active", { active: "n2" }],
])("keeps the certificate if %s", async (_, change) => {
  expect(await (await dashboard(change)).reconcile()).toEqual([]);
});
