import type { MemberContext } from "../member/member-context.ts";
import { countBy, labelled, type Metric } from "./registry.ts";

/** The metrics of the mesh, presence and the event relay. */
export function meshMetrics({
  mesh,
  presence,
  relay,
}: Pick<MemberContext, "mesh" | "presence" | "relay">): Metric[] {
  return [
    {
      name: "microceph_members",
      help: "Number of other members in each state (such as alive or failed), as seen by this node.",
      read: () => countBy(presence.view().values(), ({ state }) => ({ state })),
    },
    {
      name: "microceph_presence_doubt_ratio",
      help: "Multiplier for the timeouts after which this node considers another member failed. It is normally 1, and rises while this node is overloaded or poorly connected.",
      read: () => presence.timeoutFactor,
    },
    {
      name: "microceph_connected_members",
      help: "Members with a connection to this node.",
      read: () => mesh.connected().length,
    },
    {
      name: "microceph_rpc_requests_total",
      help: "Requests between members that this node sent or served.",
      read: () => {
        const { asked, served } = mesh.counters().rpc;
        return labelled("direction", { asked, served });
      },
    },
    {
      name: "microceph_rpc_errors_total",
      help: "Requests between members that ended in an error.",
      read: () => {
        const { askedFailed, servedFailed } = mesh.counters().rpc;
        return labelled("direction", { asked: askedFailed, served: servedFailed });
      },
    },
    {
      name: "microceph_relayed_requests_total",
      help: "Number of requests between two other members that this node relayed or refused to relay.",
      read: () => labelled("outcome", mesh.counters().relay),
    },
    {
      name: "microceph_gossip_messages_total",
      help: "Gossip messages that this node sent (sent), received (heard) or discarded (dropped).",
      read: () => labelled("direction", mesh.counters().gossip),
    },
    {
      name: "microceph_told_events_total",
      help: "Events exchanged with other members, by outcome: told (sent), heard (received), duplicates, gaps (times that missed events were detected), pulls (requests for missed events), malformed.",
      read: () => labelled("outcome", relay.counters()),
    },
  ];
}
