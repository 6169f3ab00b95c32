import type { MemberContext } from "../member/member-context.ts";
import { countBy, labelled, type Metric } from "./registry.ts";

/** The members' mesh, presence, and what is told of events. */
export function meshMetrics({ mesh, presence, relay }: MemberContext): Metric[] {
  return [
    {
      name: "microceph_members",
      help: "Other members by presence, as this node finds them.",
      read: () => countBy(presence.view().values(), ({ state }) => ({ state })),
    },
    {
      name: "microceph_presence_doubt_ratio",
      help: "By how much this node doubts itself, and so waits longer before it takes others for gone; 1: not at all.",
      read: () => presence.stretch,
    },
    {
      name: "microceph_connected_members",
      help: "Members with a connection to this node.",
      read: () => mesh.connected().length,
    },
    {
      name: "microceph_rpc_requests_total",
      help: "Requests between members, asked by and served on this node.",
      read: () => {
        const { asked, served } = mesh.counters().rpc;
        return labelled("direction", { asked, served });
      },
    },
    {
      name: "microceph_rpc_errors_total",
      help: "Those of them that ended in an error.",
      read: () => {
        const { askedFailed, servedFailed } = mesh.counters().rpc;
        return labelled("direction", { asked: askedFailed, served: servedFailed });
      },
    },
    {
      name: "microceph_relayed_requests_total",
      help: "Requests between two others that this node carried, and relayed ones that it refused.",
      read: () => labelled("outcome", mesh.counters().relay),
    },
    {
      name: "microceph_gossip_messages_total",
      help: "Gossip of this node (sent), of others (heard), and what was not let through (dropped).",
      read: () => labelled("direction", mesh.counters().gossip),
    },
    {
      name: "microceph_told_events_total",
      help: "Events told to and heard from other members: told, heard, duplicates, gaps, pulls, malformed.",
      read: () => labelled("outcome", relay.counters()),
    },
  ];
}
