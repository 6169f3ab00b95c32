// The order of the requests. test/package/release-transfer.test.ts runs them on real daemons of one architecture.

import { expect, it } from "vitest";
import type { ForwardRequest } from "#api/handlers.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { FetchRequest } from "#features/lifecycle/releases/contract.ts";
import { distribute } from "#features/lifecycle/releases/distribution.ts";
import type { Json } from "#ids/json.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import { partialMember } from "#test/support/partial-member.ts";

/** The first request whose path contains `path` fails with `code`. */
interface Loss {
  readonly path: string;
  readonly code: "PEER_UNREACHABLE" | "DEADLINE_EXCEEDED";
}

/** Distributes build 2 to members with these architectures. Only n1 reaches the repository. Null is an older member. */
async function fetches(
  architectures: Record<string, string>,
  build = "1",
  losses: Loss[] = [],
): Promise<string[]> {
  const packages = ["amd64", "arm64"].map((architecture, at) => ({
    architecture,
    size: 1,
    sha256: `${at}`.repeat(64),
  }));
  const services = { "update.packages": [{ build: "2", ceph: "", etcd: "", packages, index: null }] };
  const log: string[] = [];
  const stored = new Set<string>();
  const sync = (metadata: Json) => ({ status: 200, body: { type: "sync", metadata } });
  const answer = async (peer: string, { method, path, body }: ForwardRequest) => {
    const [loss] = losses;
    if (loss !== undefined && path.includes(loss.path)) {
      losses.shift();
      throw new MicrocephError(loss.code, "lost");
    }
    const architecture = architectures[peer] ?? "";
    if (path.endsWith("/files")) return sync({ architecture, files: [] });
    if (method === "GET") return sync({ state: path.split("/")[3] ?? "" });
    const request = body as FetchRequest;
    if (peer !== "n1" && !stored.has(request.architecture)) return sync({ id: "failure" });
    stored.add(request.architecture);
    log.push(`${peer} ${request.install ? "checks" : "downloads"} ${request.architecture}`);
    return sync({ id: "success" });
  };
  const cluster = partialMember({
    self: "n1",
    forward: answer,
    deps: { inject: (request) => answer("n1", request) },
    presence: { stateOf: () => "alive" },
    journal: {
      members: () => new Map(Object.keys(architectures).map((name) => [name, { name, handle: name }])),
    },
    document: { view: () => ({ services, nodes: { n2: { build } }, labels: {} }) },
  });
  const work = { cluster, signal: new AbortController().signal, report: () => undefined };
  await distribute(work, "2", namedMembers(cluster));
  return log;
}

it("lets a member download the package of another architecture for the others", async () => {
  expect(await fetches({ n1: "amd64", n2: "arm64", n3: "arm64" })).toEqual([
    ...["n1 downloads amd64", "n1 checks amd64"],
    ...["n1 downloads arm64", "n2 checks arm64", "n3 checks arm64"],
  ]);
});

it("refuses a missing architecture and a downgrade", async () => {
  await expect(fetches({ n1: "amd64", n2: "riscv64" })).rejects.toThrow("2 has no package for riscv64");
  await expect(fetches({ n1: "amd64", n2: "amd64" }, "3")).rejects.toThrow("n2 cannot install 2");
});

it.each<Loss>([
  { path: "/wait", code: "PEER_UNREACHABLE" },
  { path: "/wait", code: "DEADLINE_EXCEEDED" },
  { path: "/files", code: "DEADLINE_EXCEEDED" },
])("downloads once although a request for $path fails with $code", async (loss) => {
  const losses = [loss];
  expect(await fetches({ n1: "amd64", n2: "amd64" }, "1", losses)).toEqual([
    "n1 downloads amd64",
    "n1 checks amd64",
    "n2 checks amd64",
  ]);
  expect(losses).toEqual([]);
});
