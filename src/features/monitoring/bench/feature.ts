import { z } from "zod";
import { askAdminSocket } from "#ceph/command/admin-socket.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import type { Feature } from "#node/feature.ts";
import { networksOf } from "#node/member/cluster-facts.ts";
import { askMember, requestFor } from "#node/member-job.ts";
import { addressIn } from "#node/network/interface-facts.ts";
import { pathsOf } from "#node/runtime-of.ts";
import { benchJob } from "./bench-job.ts";
import { performanceConditions } from "./conditions.ts";
import { benchEndpoints, type DiskFigures, linkListener } from "./contract.ts";
import { median } from "./figures.ts";
import { listenForMeasurement, measureLink } from "./measure-link.ts";
import { Performance } from "./performance.ts";

const smallBytes = 4096;
const largeBytes = 4 * 1024 * 1024;
const slowLatencyMs = 40;
const phaseMs = 1_500;
const callMs = 12_000;

const reply = z.object({ elapsed_sec: z.number() });

/**
 * Uses the OSD's own `bench` command, which writes scratch objects outside of every pool and deletes them before it
 * answers. A call with a single write waits for that write's commit, and so measures the synchronous latency.
 */
async function measureDisk(adminSocket: string, signal: AbortSignal): Promise<DiskFigures> {
  const repeat = async (size: number, writes: number, maxCalls: number): Promise<number> => {
    const end = performance.now() + phaseMs;
    const seconds: number[] = [];
    do {
      const request = { prefix: "bench", count: size * writes, size };
      seconds.push(
        reply.parse(await askAdminSocket(adminSocket, request, { deadlineMs: callMs, signal })).elapsed_sec,
      );
    } while (seconds.length < maxCalls && performance.now() < end);
    return Math.max(median(seconds), 1e-6);
  };
  const latencyMs = 1000 * (await repeat(smallBytes, 1, 200));
  // On a very slow disk, a larger batch would hold up the OSD's clients for many seconds.
  const writes = latencyMs > slowLatencyMs ? 1 : 4;
  return {
    latencyMs,
    bytesPerSecond: Math.round((writes * largeBytes) / (await repeat(largeBytes, writes, 8))),
  };
}

/** Answers "why is it slow?", on request with a benchmark and all the time with conditions. */
export const feature: Feature<typeof benchEndpoints> = {
  endpoints: benchEndpoints,
  jobs: [benchJob],
  resident: Performance,
  conditions: (node, { members }) => {
    const nodes = node.cluster?.document.view().nodes ?? {};
    const online = members.flatMap(({ id, name, presence }) => {
      const facts = nodes[id as PeerId];
      return facts === undefined || presence === "failed"
        ? []
        : [{ id, name, osds: facts.osds, slowLinks: facts.slowLinks }];
    });
    return performanceConditions(online, node.resident(Performance).latencies.outliers);
  },
  handlers: {
    bench: (request, { join }) => join(benchJob, request),
    benchDisk: ({ osd }, { cluster, signal }) =>
      measureDisk(pathsOf(cluster).adminSocket("osd", osd), signal),
    benchLink: async ({ to, network }, { cluster, signal }) => {
      const request = requestFor("benchListen", { network });
      const listener = linkListener.parse(
        await askMember(cluster, to, request, { deadlineMs: 5_000, signal }),
      );
      return measureLink(listener, signal);
    },
    benchListen: ({ network }, { cluster }) => {
      const subnets = networksOf(cluster.journal.entries())?.clusterNetwork ?? "";
      const address =
        network === "public"
          ? cluster.publicAddress(cluster.self)
          : addressIn(cluster.addressesOf(cluster.self), subnets);
      if (address === null) {
        throw new MicrocephError(
          "ADDRESS_UNAVAILABLE",
          `${cluster.handle} has no address in Ceph's ${network} network`,
        );
      }
      return listenForMeasurement(address);
    },
  },
};
