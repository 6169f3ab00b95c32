import type { PlacedReport } from "#api/contract/services.ts";
import type { StatusReport } from "#features/monitoring/status/contract.ts";

export interface S3Endpoint {
  readonly url: string;
  /** Null for the virtual IP. */
  readonly node: string | null;
  /** False if the gateway or its node is known to be down. */
  readonly isUp: boolean;
}

/** The endpoints that work come first, and among those the virtual IP. */
export function s3Endpoints(
  urls: readonly string[],
  gateways: Pick<PlacedReport, "nodes">,
  { members, incidents }: Pick<StatusReport, "members" | "incidents">,
): S3Endpoint[] {
  const troubled = incidents.flatMap(({ id, absorbs }) => [id, ...absorbs]);
  const works = (node: string): boolean =>
    !troubled.includes("service:rgw") &&
    members.some(
      ({ name, handle, presence }) =>
        name === node && presence === "alive" && !troubled.includes(`service:rgw:${handle}`),
    );
  const hasGateway = gateways.nodes.some(({ node }) => works(node));
  return urls
    .map((url) => {
      const node = gateways.nodes.find((one) => one.url === url)?.node ?? null;
      return { url, node, isUp: node === null ? hasGateway : works(node) };
    })
    .toSorted((a, b) => Number(b.isUp) - Number(a.isUp));
}
