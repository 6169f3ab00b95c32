import type { ClusterId } from "../../ids/ids.ts";

/**
 * The gossip topics. Messages are only hints and may be lost, so the data behind each topic is also pulled. The names
 * are part of the wire format: `seats` concerns the voter and monitor roles, and `sightings` carries discovered nodes.
 */
export const topics = ["heads", "journal", "events", "seats", "sightings", "presence"] as const;
export type Topic = (typeof topics)[number];

export function topicName(cluster: ClusterId, topic: Topic): string {
  return `microceph/${cluster}/${topic}`;
}
