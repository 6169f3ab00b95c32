import { describe, expect, it } from "vitest";
import { KindRegistry } from "#control/services/registry.ts";
import { type Host, type PlanInput, planName } from "#features/access/lan-name/plan.ts";
import { s3Kind } from "#features/access/s3/kind.ts";
import type { Handle } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { exportKey } from "#test/support/entry-keys.ts";
import { registeredKinds } from "../../../control/registered.ts";

const host = (number: number, facts: Host["facts"] = {}, inMaintenance = false): Host => ({
  handle: `n${number}`,
  address: `10.0.0.${number}`,
  inMaintenance,
  facts: facts,
});
function daemon(type: string, number: number, config: Record<string, Json>, open = false) {
  const handle = `n${number}` as Handle;
  return { type, handle, open, body: { type, handle, ...config } };
}
const s3 = (number: number, open = false) => daemon("rgw", number, { port: 8080 }, open);
const nfs = (number: number, bind: string | null = null) =>
  daemon("nfs", number, { cluster: "share", bind, port: 12049, minVersion: 1, rank: 0 });
const exportsOf = (...paths: string[]): Record<string, Json> =>
  Object.fromEntries(
    paths.map((pseudo, index) => [
      exportKey(pseudo),
      { id: index + 1, pseudo, fs: "files", path: "/", readOnly: false, squash: "root", clients: [] },
    ]),
  );

function plan(input: Partial<PlanInput<Host>>): string[] | null {
  const defaults = {
    hosts: [host(3), host(1), host(2)],
    services: exportsOf("/a"),
    daemons: [],
    pagePort: null,
  };
  const result = planName({ kinds: registeredKinds, ...defaults, ...input });
  return (
    result && [
      `${result.announcer.handle} announces ${result.address}`,
      ...result.services.map(({ type, address, port }) => `${type} ${address}:${port}`),
    ]
  );
}

describe("without a virtual IP", () => {
  it("points to the first member if nothing is served", () => {
    expect(plan({ pagePort: 7445 })).toEqual(["n1 announces 10.0.0.1", "_https._tcp 10.0.0.1:7445"]);
  });

  it("points to the member with the most services, and announces each service once", () => {
    expect(plan({ daemons: [s3(2), s3(3), nfs(3, "::")] })).toEqual([
      "n3 announces 10.0.0.3",
      "_s3._tcp 10.0.0.3:8080",
      "_nfs._tcp 10.0.0.3:12049",
    ]);
  });

  it("prefers the member that serves Windows", () => {
    const announce = () => [{ type: "_smb._tcp", port: 445, windows: true }];
    const kinds = new KindRegistry([...registeredKinds.services, { ...s3Kind, type: "files", announce }]);
    const daemons = [s3(1), nfs(1), daemon("files", 3, { port: 445 })];
    expect(plan({ kinds, daemons })?.[0]).toBe("n3 announces 10.0.0.3");
  });

  it.each<[string, Partial<PlanInput<Host>>]>([
    ["is offline", { hosts: [host(1)] }],
    ["is in maintenance", { hosts: [host(1), host(2, {}, true)] }],
    ["has a crashed daemon", { hosts: [host(1), host(2, { failing: ["rgw"] })] }],
    [
      "fails its probe",
      { hosts: [host(1), host(2, { notAnswering: [{ service: "rgw", problem: "", lastError: null }] })] },
    ],
    ["is still deploying it", { daemons: [s3(2, true)] }],
    ["cannot mount the export", { daemons: [nfs(2)], hosts: [host(1), host(2, { missingExports: ["/a"] })] }],
    ["listens only on loopback", { daemons: [nfs(2, "127.0.0.1")] }],
  ])("omits a service whose member %s", (_, input) => {
    expect(plan({ daemons: [s3(2)], ...input })).toEqual(["n1 announces 10.0.0.1"]);
  });

  it("reports the exports that it cannot announce", () => {
    const services = exportsOf(
      `/${"x".repeat(250)}`,
      ...Array.from({ length: 33 }, (_, index) => `/${index}`),
    );
    const result = planName({
      hosts: [host(1)],
      kinds: registeredKinds,
      services,
      daemons: [nfs(1)],
      pagePort: null,
    });
    expect(result?.services).toHaveLength(32);
    expect(result?.warnings).toEqual([expect.stringContaining("2 of the _nfs._tcp services")]);
  });
});

describe("with a virtual IP", () => {
  const config = { vip: "10.0.0.100", prefix: 24, port: 80 };
  const servicesWith = (more: Record<string, Json>) => ({
    ...exportsOf("/a"),
    ingress: { ...config, targets: [], count: 1, ...more },
  });

  it("announces the ports of the ingress for the services behind it", () => {
    const tls = daemon("rgw", 2, { port: null, tls: { port: 9443, certificate: "0".repeat(64) } });
    const daemons = [daemon("ingress", 1, { ...config, nfsPort: 2049 }), tls, nfs(3)];
    expect(plan({ services: servicesWith({ nfsPort: 2049 }), daemons })).toEqual([
      "n2 announces 10.0.0.100",
      "_s3._tcp 10.0.0.100:443",
      "_nfs._tcp 10.0.0.100:2049",
    ]);
  });

  it("keeps the address, but announces nothing there, while no ingress is known to serve", () => {
    const daemons = [daemon("ingress", 1, config), s3(2), nfs(3)];
    expect(plan({ hosts: [host(2), host(3)], services: servicesWith({}), daemons })).toEqual([
      "n3 announces 10.0.0.100",
      "_nfs._tcp 10.0.0.3:12049",
    ]);
  });

  it("ignores the address until an ingress is deployed", () => {
    expect(plan({ services: servicesWith({}) })).toEqual(["n1 announces 10.0.0.1"]);
    expect(
      plan({ services: servicesWith({}), daemons: [daemon("ingress", 1, config, true), s3(2)] }),
    ).toEqual(["n2 announces 10.0.0.2", "_s3._tcp 10.0.0.2:8080"]);
  });
});
