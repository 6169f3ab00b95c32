import type { FastifyInstance, FastifyRequest } from "fastify";
import type { z } from "zod";
import { syncReply } from "#api/envelopes.ts";
import { validated } from "#api/validated.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { type AccountSession, isAccountSession } from "#features/admin/accounts/account-sessions.ts";
import {
  passwordRequest,
  type SignIn,
  signInRequest,
  twoStepRequest,
} from "#features/admin/accounts/sign-in.ts";
import type { Role } from "#features/admin/accounts/state.ts";
import { loginCode } from "./contract.ts";
import { type Logins, linkRefused } from "./logins.ts";
import type { PageAddress } from "./page-addresses.ts";

/** A link may cost a request to another member, and strangers may send one. */
const linksAtOnce = 4;

export interface SessionRouteDeps {
  readonly links: Pick<Logins, "accepts" | "logOut">;
  readonly redeem: (code: string, address: string) => Promise<{ readonly session: string }>;
  readonly accounts: Pick<SignIn, "signIn" | "verify" | "signOut" | "changePassword" | "setTwoStep">;
  readonly hasAccounts: () => Promise<boolean>;
  readonly memberPages: () => readonly PageAddress[];
}

/** What the browser learns about its own session. */
export interface SessionReport {
  /** Null if the session comes from a one-time link. */
  readonly name: string | null;
  readonly role: Role;
  readonly two_step: boolean;
  readonly has_accounts: boolean;
  /** Where the page is available if this host fails. */
  readonly hosts: readonly PageAddress[];
}

export interface Caller {
  readonly role: Role;
  /** Null if the session comes from a one-time link. */
  readonly session: AccountSession | null;
}

/** Throws LOGIN_NEEDED. */
export async function callerOf(request: FastifyRequest, deps: SessionRouteDeps): Promise<Caller> {
  const token = tokenOf(request);
  const session = isAccountSession(token) ? await deps.accounts.verify(token) : null;
  if (session !== null) return { role: session.account.role.value, session };
  if (deps.links.accepts(token)) return { role: "administrator", session: null };
  throw new MicrocephError("LOGIN_NEEDED", "you are not signed in");
}

/** The routes that begin, describe and end a session, and those with which people manage their own account. */
export function addSessionRoutes(app: FastifyInstance, deps: SessionRouteDeps): void {
  const { accounts, links } = deps;
  const ownerOf = async (request: FastifyRequest): Promise<AccountSession> => {
    const { session } = await callerOf(request, deps);
    if (session !== null) return session;
    throw new MicrocephError("USAGE", "you signed in with a link, so this session has no account");
  };
  app.post("/login", linkHandler(deps));
  app.post("/sign-in", async (request) =>
    syncReply({ session: await accounts.signIn(bodyOf(request, signInRequest), addressOf(request)) }),
  );
  app.post("/logout", async (request) => {
    const token = tokenOf(request);
    const session = isAccountSession(token) ? await accounts.verify(token) : null;
    if (session === null) links.logOut(token);
    else await accounts.signOut(session);
    return syncReply({});
  });
  app.post("/session", async (request) => {
    const { role, session } = await callerOf(request, deps);
    return syncReply({
      name: session?.account.name ?? null,
      role,
      two_step: typeof session?.account.totpSecret.value === "string",
      has_accounts: await deps.hasAccounts(),
      hosts: deps.memberPages(),
    } satisfies SessionReport);
  });
  app.post("/own/password", async (request) => {
    const [owner, body] = [await ownerOf(request), bodyOf(request, passwordRequest)];
    return syncReply({ session: await accounts.changePassword(owner, body, addressOf(request)) });
  });
  app.post("/own/two-step", async (request) => {
    const [owner, body] = [await ownerOf(request), bodyOf(request, twoStepRequest)];
    return syncReply({ session: await accounts.setTwoStep(owner, body, addressOf(request)) });
  });
}

/** A server that listens on both IP versions sees IPv4 addresses in their IPv6 form. */
export function plainAddress(address: string | undefined): string {
  return address?.replace(/^::ffff:(?=\d+\.)/, "") ?? "";
}

export function addressOf({ socket }: FastifyRequest): string {
  return plainAddress(socket.remoteAddress);
}

function tokenOf(request: FastifyRequest): string {
  return request.headers.authorization?.replace(/^Bearer /, "") ?? "";
}

export function bodyOf<Body>(request: FastifyRequest, schema: z.ZodType<Body>): Body {
  return validated(schema, request.body, "body");
}

function linkHandler({ redeem }: SessionRouteDeps): (request: FastifyRequest) => Promise<unknown> {
  let running = 0;
  return async (request) => {
    const code = loginCode.safeParse(
      (request.body as { readonly code?: unknown } | null | undefined)?.code,
    ).data;
    if (code === undefined) throw linkRefused();
    if (running >= linksAtOnce) {
      throw new MicrocephError("LOGIN_NEEDED", "too many sign-ins are in progress; open the link again");
    }
    running += 1;
    try {
      return syncReply(await redeem(code, addressOf(request)));
    } finally {
      running -= 1;
    }
  };
}
