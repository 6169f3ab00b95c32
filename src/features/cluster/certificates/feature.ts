import { X509Certificate } from "node:crypto";
import { z } from "zod";
import { allHostsOf } from "#features/cluster/host-names/hosts.ts";
import type { Call } from "#node/call.ts";
import { defineJob } from "#node/define-job.ts";
import type { Feature } from "#node/feature.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { covers } from "./authority.ts";
import { Certificates } from "./certificates.ts";
import { type AuthorityReport, certificateEndpoints } from "./contract.ts";
import { type Authority, pageAuthorityOf } from "./state.ts";

/** Only waits, so that a crash cannot replace the authority twice. */
const renewalJob = defineJob({
  kind: "certificate.renew",
  request: z.object({ after: z.number() }),
  result: z.object({}),
  needs: "member",
  run: async ({ after }, work) => {
    await work.daemon.awaitRestarts({ service: null, after }, work);
    return {};
  },
});

/** The TLS certificates of the web page and the S3 gateways. */
export const feature: Feature<typeof certificateEndpoints> = {
  endpoints: certificateEndpoints,
  jobs: [renewalJob],
  resident: Certificates,
  handlers: {
    pageAuthority: async (_, { daemon }) => {
      const authority = pageAuthorityOf(await daemon.resident(Certificates).replica.current());
      return { authority: authority && daemon.cluster && authorityReport(authority, daemon.cluster) };
    },
    createPageAuthority: async ({ recorded }, call) => {
      const authority = pageAuthorityOf(await call.daemon.resident(Certificates).replica.current());
      if (authority !== null) return authorityReport(authority, call.cluster);
      return changeAuthority("createPageAuthority", recorded, call);
    },
    replacePageAuthority: async ({ recorded }, call) => {
      const after = call.daemon.cluster?.journal.head()?.revision ?? 0;
      const report = await changeAuthority("replacePageAuthority", recorded, call);
      return { ...report, job: call.start(renewalJob, { after }) };
    },
  },
};

async function changeAuthority(
  route: "createPageAuthority" | "replacePageAuthority",
  isRecorded: boolean,
  call: Call,
): Promise<AuthorityReport> {
  await call.daemon.settled();
  const certificates = call.daemon.resident(Certificates);
  const authority = await certificates.ensureAuthority(call.cluster, {
    replace: route === "replacePageAuthority",
  });
  if (!isRecorded) certificates.recordChange(route);
  return authorityReport(authority, call.cluster);
}

function authorityReport(authority: Authority, member: MemberContext): AuthorityReport {
  const { certificate, names, networks } = authority;
  const { fingerprint256, validTo } = new X509Certificate(certificate);
  return {
    certificate,
    sha256: fingerprint256,
    expires_at: new Date(validTo).toISOString(),
    names,
    networks,
    uncovered: allHostsOf(member).filter((host) => !covers(authority, host)),
  };
}
