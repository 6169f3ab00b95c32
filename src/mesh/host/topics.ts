import type { ClusterId } from "#ids/ids.ts";

/**
 * The gossip topics. A message may be lost, so members also poll for the data that each topic announces. The names are
 * part of the wire format and cannot change. The topic `seats` concerns the voter and monitor roles, and the topic
 * `sightings` carries reports of discovered nodes.
 */
export const topics = ["heads", "journal", "events", "seats", "sightings", "presence"] as const;
export type Topic = (typeof topics)[number];

export function topicName(cluster: ClusterId, topic: Topic): string {
  return `microceph/${cluster}/${topic}`;
}
