import type { FastifyInstance, FastifyRequest } from "fastify";
import { z } from "zod";
import type { ApiClient } from "#api/client.ts";
import type { Job } from "#api/contract/jobs.ts";
import { syncReply } from "#api/envelopes.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { FingerprintReport } from "#features/cluster/mesh/contract.ts";
import { lastTokenJoin, requestOfLine } from "#features/lifecycle/members/pasted-line.ts";
import { oneAtATime } from "#process/one-at-a-time.ts";
import { ownArchitecture } from "#version/architecture.ts";
import { bodyOf, callerOf, type SessionRouteDeps } from "./session-routes.ts";

export interface SetupRouteDeps extends SessionRouteDeps {
  /** Throws LOGIN_NEEDED. */
  readonly checkSetupSecret: (secret: string) => Promise<void>;
  /** Exchanges the accounts with every member, and returns the names of those that did not answer. */
  readonly exchangeAccounts: () => Promise<readonly string[]>;
  readonly addAdministrator: (name: string, password: string) => Promise<unknown>;
  readonly api: Pick<ApiClient, "mesh" | "fingerprint" | "join" | "joinByToken" | "jobs">;
}

/** All that the holder of a setup link learns. */
export interface SetupReport {
  readonly name: string;
  /** The names of the members; empty if this node has no cluster. */
  readonly members: readonly string[];
  /** The clusters that this node can join. */
  readonly clusters: FingerprintReport["fingerprints"];
  /** The job of the last pasted line, while this node has no cluster. */
  readonly lineJob: Pick<Job, "step" | "error"> | null;
}

const secret = z.string().max(64);
const text = z.string().max(1024);

/** The routes for a setup link, which can only join a cluster and create the first account. */
export function addSetupRoutes(app: FastifyInstance, deps: SetupRouteDeps): void {
  const { api, checkSetupSecret } = deps;
  const checkOwner = (request: FastifyRequest): Promise<void> => {
    const body = bodyOf(request, z.object({ secret: secret.optional() }));
    return body.secret === undefined
      ? checkAdministratorOfFreshNode(request, deps)
      : checkSetupSecret(body.secret);
  };

  app.post("/setup", async (request) => {
    await checkOwner(request);
    const [{ self, members }, { fingerprints }] = await Promise.all([api.mesh(), api.fingerprint()]);
    const job = self.state === "member" ? undefined : await lastTokenJoin(api);
    return syncReply({
      name: self.name,
      members: members.map(({ name }) => name),
      clusters: self.state === "member" ? [] : fingerprints,
      lineJob: job === undefined ? null : { step: job.step, error: job.error },
    } satisfies SetupReport);
  });

  app.post("/setup/join", async (request) => {
    await checkOwner(request);
    await api.join(bodyOf(request, z.object({ cluster: text })));
    return syncReply({});
  });

  app.post("/setup/line", async (request) => {
    await checkOwner(request);
    await api.joinByToken(
      requestOfLine(bodyOf(request, z.object({ line: z.string().max(8192) })).line, ownArchitecture),
    );
    return syncReply({});
  });

  const inTurn = oneAtATime();
  app.post("/setup/account", async (request) => {
    const body = bodyOf(request, z.object({ secret, name: text, password: text }));
    await checkSetupSecret(body.secret);
    await inTurn(async () => {
      const silent = await deps.exchangeAccounts();
      await checkSetupSecret(body.secret);
      if (silent.length > 0) {
        const reason = `${silent.join(", ")} did not answer, and may already have an account`;
        throw new MicrocephError("PEER_UNREACHABLE", `no account was created, because ${reason}`, {
          hint: "Switch all machines of the cluster on, and try again.",
        });
      }
      await deps.addAdministrator(body.name, body.password);
    });
    return syncReply({});
  });
}

/** On a member, `join` lets the cluster erase the node's disks, which the cluster's accounts must not grant themselves. */
async function checkAdministratorOfFreshNode(request: FastifyRequest, deps: SetupRouteDeps): Promise<void> {
  const { role } = await callerOf(request, deps);
  if (role === "administrator" && (await deps.api.mesh()).self.state === "fresh") return;
  throw new MicrocephError(
    "PERMISSION_DENIED",
    "only an administrator of a node without a cluster can choose its cluster",
  );
}
