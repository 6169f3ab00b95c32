import { readdirSync } from "node:fs";
import type { LobbyHost } from "#mesh/lobby/lobby-host.ts";
import type { EventLog } from "../events/event-log.ts";
import type { LoopWatch } from "./loop-watch.ts";
import { labelled, type Metric, type Sample } from "./registry.ts";

export interface ProcessSources {
  readonly loop: LoopWatch;
  readonly events: EventLog;
  readonly lobby: LobbyHost;
  readonly version: string;
  /** Milliseconds since the epoch. */
  readonly startedAt: number;
}

/** The metrics of the daemon itself: its process, event loop, event stream and lobby. */
export function processMetrics({ loop, events, lobby, version, startedAt }: ProcessSources): Metric[] {
  return [
    {
      name: "microceph_build_info",
      help: "Always 1; the version is in the label.",
      read: () => [{ labels: { version }, value: 1 }],
    },
    {
      name: "microceph_start_time_seconds",
      help: "When the daemon started, seconds since the epoch.",
      read: () => startedAt / 1000,
    },
    {
      name: "microceph_event_loop_delay_seconds",
      kind: "summary",
      help: "Event loop delay in the last ten seconds; quantile 1 is the maximum.",
      read: (): Sample[] | null => {
        const { delay } = loop;
        if (delay === null) return null;
        return [
          { labels: { quantile: "0.5" }, value: delay.p50 },
          { labels: { quantile: "0.99" }, value: delay.p99 },
          { labels: { quantile: "1" }, value: delay.max },
        ];
      },
    },
    {
      name: "microceph_cpu_seconds_total",
      help: "CPU time of the daemon's process.",
      read: () => {
        const { user, system } = process.cpuUsage();
        return (user + system) / 1e6;
      },
    },
    {
      name: "microceph_resident_memory_bytes",
      help: "Resident memory of the daemon's process.",
      read: () => process.memoryUsage.rss(),
    },
    {
      name: "microceph_open_fds",
      help: "Open file descriptors of the daemon's process.",
      read: () => readdirSync("/proc/self/fd").length,
    },
    {
      name: "microceph_events_emitted_total",
      help: "Events that this node has emitted since the daemon started.",
      read: () => events.counters().emitted,
    },
    {
      name: "microceph_events_dropped_total",
      help: "Events that could not be stored on disk.",
      read: () => events.counters().lost,
    },
    {
      name: "microceph_lobby_requests_total",
      help: "Requests on the port for joining nodes (the lobby), by outcome; dropped requests are labelled with the reason.",
      read: () => labelled("outcome", lobby.counters()),
    },
  ];
}
