import type { Shape } from "#api/contract/shape.ts";
import { givenPair, parseCertificate } from "#control/services/given-certificate.ts";
import { Announcer } from "#features/access/lan-name/announcer.ts";
import { Certificates } from "#features/cluster/certificates/certificates.ts";
import { sharedHostsOf } from "#features/cluster/host-names/hosts.ts";
import { lanHostName } from "#features/cluster/host-names/spec.ts";
import { defineCondition } from "#health/condition.ts";
import { run, say, thisNode } from "#health/text.ts";
import { hostPort } from "#ids/host-port.ts";
import { isHostLocal } from "#mesh/membership/cidr.ts";
import type { Feature } from "#node/feature.ts";
import type { NodeContext } from "#node/node-context.ts";
import { activeVirtualIp } from "#node/services/active-virtual-ip.ts";
import { virtualIpOf } from "#node/services/placed-report.ts";
import { setupLink } from "#state/setup-link.ts";
import { type openPageRequest, type PageLinks, uiEndpoints } from "./contract.ts";
import { logoutPrefix } from "./ended-sessions.ts";
import { PageHost } from "./page-host.ts";
import { pageEntry, pageSpecOf } from "./page-spec.ts";

const notServed = defineCondition<string>({
  code: "PAGE_NOT_SERVED",
  severity: "warning",
  isLocal: true,
  problem: (reason) => say`${thisNode} does not serve the web page: ${reason}`,
  advice: say`correct the cause, and then on ${thisNode} ${run("servePage")}`,
});

/** The time that another member gets to report its certificate. */
const requestTimeoutMs = 5_000;

/** The web page of the mesh. */
export const feature: Feature<typeof uiEndpoints> = {
  endpoints: uiEndpoints,
  operationSettings: [logoutPrefix],
  entries: [pageEntry],
  resident: PageHost,
  conditions: (node) => {
    const { trouble, certificateWarning } = node.resident(PageHost);
    if (trouble !== null) return [notServed.raise(trouble)];
    return certificateWarning === null ? [] : [certificateWarning];
  },
  dependents: (cluster, { name }, node) =>
    pageSpecOf(node) === null || virtualIpOf(cluster) !== null
      ? []
      : [`If you open the web page at the address of ${name}, use another member's address afterwards.`],
  handlers: {
    openPage: (request, { daemon }) => openPage(daemon, request),
    closePage: async (_, { daemon }) => {
      await daemon.settled();
      await daemon.resident(PageHost).close();
      return { enabled: false as const };
    },
    pageCertificate: async (_, { daemon }) => ({
      node: daemon.settings.name,
      sha256: await daemon.resident(PageHost).fingerprint(),
    }),
    pageAccess: async (_, { daemon }) => {
      const host = daemon.resident(PageHost);
      const address = host.ownAddress();
      const spec = pageSpecOf(daemon);
      const secret = await host.setupSecrets.forConsole();
      const { isClusterChosen } = daemon.membership;
      if (spec === null) return { address, isClusterChosen, page: null, link: null };
      const authority = hostPort(address, spec.port);
      const link = secret && setupLink(authority, secret);
      return { address, isClusterChosen, page: `https://${authority}`, link };
    },
    redeemPageLink: ({ code }, { daemon }) => ({ session: daemon.resident(PageHost).logins.redeem(code) }),
  },
};

async function openPage(daemon: NodeContext, request: Shape<typeof openPageRequest>): Promise<PageLinks> {
  await daemon.settled();
  const { cluster } = daemon;
  const host = daemon.resident(PageHost);
  const given = givenPair(request);
  const port = await host.open(request.port, given && parseCertificate(given, daemon.now()));

  const virtualIp = cluster && activeVirtualIp(cluster);
  const holders = virtualIp?.nodes.map(({ node }) => node) ?? [];
  const name = cluster === null || isHostLocal(cluster.publicNetwork()) ? null : lanHostName(cluster);
  // The name may lead to yet another member, whose fingerprint the user needs as well.
  const plan = cluster && name ? daemon.resident(Announcer).plan(cluster) : null;
  if (plan?.isVirtualIp === false) holders.push(plan.announcer.name);
  const own = host.ownAddress();
  const answers = await Promise.allSettled(
    [undefined, ...holders].map((node) =>
      host.api.withTarget(node).within(requestTimeoutMs).pageCertificate(),
    ),
  );
  const certificates = answers.flatMap((answer) => (answer.status === "fulfilled" ? [answer.value] : []));
  const shared = daemon.resident(Certificates).replica.state.certificates.map((one) => one.host);
  for (const one of cluster === null ? [] : sharedHostsOf(cluster)) {
    if (shared.includes(one)) certificates.push({ node: one, sha256: await host.fingerprint(one) });
  }

  const { code, until } = host.logins.issue();
  return {
    // Browsers keep the fragment out of requests, and so out of logs and link previews.
    links: [virtualIp?.address ?? [], own, name ?? []]
      .flat()
      .map((address) => `https://${hostPort(address, port)}/#login=${code}`),
    until: new Date(until).toISOString(),
    certificates: [...new Map(certificates.map((one) => [one.node, one])).values()],
  };
}
