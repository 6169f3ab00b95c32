import { randomUUID, X509Certificate } from "node:crypto";
import { join } from "node:path";
import { ApiClient } from "#api/client.ts";
import { changed, type Outcome, outcomeOfRequestError, partial } from "#api/contract/outcome.ts";
import { codedError } from "#api/envelopes.ts";
import { Exclusive } from "#ceph/disks/exclusive.ts";
import type { CertificatePair } from "#control/services/given-certificate.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { Announcer } from "#features/access/lan-name/announcer.ts";
import { accountsOf } from "#features/access/users/accounts.ts";
import type { SessionDeps } from "#features/admin/accounts/account-sessions.ts";
import { Accounts } from "#features/admin/accounts/accounts.ts";
import { actors } from "#features/admin/accounts/activity.ts";
import { routes as accountRoutes } from "#features/admin/accounts/routes.ts";
import { SignIn } from "#features/admin/accounts/sign-in.ts";
import { Certificates } from "#features/cluster/certificates/certificates.ts";
import { expiryWarning, keepCertificate } from "#features/cluster/certificates/own-certificate.ts";
import { routes as certificateRoutes } from "#features/cluster/certificates/routes.ts";
import type { Condition } from "#health/condition.ts";
import { isPeerId, type PeerId } from "#ids/ids.ts";
import { expelledBy } from "#node/member/admission/expulsions.ts";
import type { NodeContext, Resident } from "#node/node-context.ts";
import { nodeSigner, nodeVerifier } from "#node/node-signature.ts";
import { defaultPagePort, setupLinkFile } from "#state/setup-link.ts";
import type { CheckedCall } from "./call-check.ts";
import { endSession, hasEnded, lastRevocation } from "./ended-sessions.ts";
import { Logins, linkRefused } from "./logins.ts";
import { memberPages } from "./page-addresses.ts";
import { isPageChange } from "./page-calls.ts";
import { type PageServer, type PageServerDeps, servePage } from "./page-server.ts";
import { enableForSetup, hasClusterSpec, pageSpecOf, publishLocalSpec, putPageSpec } from "./page-spec.ts";
import { SetupSecrets } from "./setup-secrets.ts";
import type { PasswordChange } from "./share-password.ts";

/** Serves the page on this node while it is enabled. */
export class PageHost implements Resident {
  readonly logins: Logins;
  readonly setupSecrets: SetupSecrets;
  /** The page reaches the daemon as the CLI does. */
  readonly api: ApiClient;
  readonly #node: NodeContext;
  readonly #accounts: Accounts;
  readonly #certificates: Certificates;
  readonly #signIn: SignIn;
  readonly #turns = new Exclusive();
  #server: PageServer | null = null;
  #trouble: string | null = null;
  #certificateWarning: Condition | null = null;
  #stopped = false;

  constructor(node: NodeContext) {
    const { identity, settings } = node;
    const now = (): number => node.now();
    const steadyNow = (): number => node.steadyNow();
    const sessions: SessionDeps = {
      self: identity.peerId,
      sign: nodeSigner(identity),
      verify: nodeVerifier(),
      trusts: (peer) => this.#trusts(peer),
      generation: () => pageSpecOf(node)?.generation ?? null,
      lastRevocation: () => lastRevocation(node),
      now,
    };
    this.#node = node;
    this.#accounts = node.resident(Accounts);
    this.#certificates = node.resident(Certificates);
    this.api = new ApiClient({ socketPath: join(settings.stateDir, "control.socket"), isRemote: true });
    this.logins = new Logins({
      ...sessions,
      hasEnded: (id) => hasEnded(node, id),
      end: (id, until) => endSession(node, id, until),
    });
    const { replica, activity } = this.#accounts;
    this.#signIn = new SignIn({ replica, activity, sessions, steadyNow });
    this.setupSecrets = new SetupSecrets(join(settings.stateDir, setupLinkFile), replica, sessions.sign);
    replica.onChange(() => void this.#apply());
  }

  /** Why this node does not serve the page although it should. */
  get trouble(): string | null {
    return this.#trouble;
  }

  get certificateWarning(): Condition | null {
    return this.#server === null ? null : this.#certificateWarning;
  }

  /** Listens first, and only then enables the page on the other members. Throws PORT_IN_USE. @returns the port */
  open(requested: number | undefined, pair: CertificatePair | null): Promise<number> {
    return this.#inTurn(async () => {
      const before = pageSpecOf(this.#node);
      const port = requested ?? before?.port ?? defaultPagePort;
      if (pair !== null) keepCertificate(this.#node.store, pair);
      await this.#listen(port);
      putPageSpec(this.#node, { port, generation: before?.generation ?? randomUUID() });
      this.#trouble = null;
      return port;
    });
  }

  close(): Promise<void> {
    putPageSpec(this.#node, null);
    return this.#apply();
  }

  follow(): Promise<void> {
    return this.#apply();
  }

  stop(): Promise<void> {
    this.#stopped = true;
    return this.#apply();
  }

  /** The fingerprint of the certificate that this node presents at `host`, by default at its own address. */
  fingerprint(host = this.ownAddress()): Promise<string> {
    return this.#inTurn(async () => {
      await this.#reconcileCertificates();
      return new X509Certificate(this.#certificates.served.for(host).certificate).fingerprint256;
    });
  }

  ownAddress(): string {
    const { cluster } = this.#node;
    return cluster?.publicAddress(cluster.self) ?? this.#certificates.addresses()[0] ?? "localhost";
  }

  #apply(): Promise<void> {
    return this.#inTurn(async () => {
      try {
        if (!this.#stopped && (await this.setupSecrets.reconcile()) !== undefined) enableForSetup(this.#node);
        const spec = this.#stopped ? null : pageSpecOf(this.#node);
        await (spec === null ? this.#stopListening() : this.#listen(spec.port));
        if (spec !== null && this.#hasAccounts() && this.#accounts.replica.isCurrent)
          publishLocalSpec(this.#node);
        this.#trouble = null;
      } catch (error) {
        this.#trouble = messageOf(error);
      }
    });
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    return this.#turns.run(["page"], work);
  }

  #hasAccounts(): boolean {
    return this.#accounts.replica.state.accounts.length > 0;
  }

  async #reconcileCertificates(): Promise<void> {
    await this.#certificates.reconcile({ hasAccounts: this.#hasAccounts() });
    this.#certificateWarning = expiryWarning(this.#node.store, this.#node.now());
  }

  async #listen(port: number): Promise<void> {
    await this.#reconcileCertificates();
    if (this.#server?.port === port) return;
    const server = await servePage({ port, folder: import.meta.dirname }, this.#serverDeps(port));
    await this.#stopListening();
    this.#server = server;
    this.#node.resident(Announcer).pagePort = server.port;
  }

  async #stopListening(): Promise<void> {
    if (this.#server === null) return;
    await this.#server.close();
    this.#server = null;
    this.#node.resident(Announcer).pagePort = null;
  }

  #serverDeps(port: number): PageServerDeps {
    return {
      // A setup link proves that the machine is its holder's, as its terminal does, so `join` counts as a choice.
      api: new ApiClient({ socketPath: join(this.#node.settings.stateDir, "control.socket") }),
      checkSetupSecret: (secret) => this.setupSecrets.check(secret),
      exchangeAccounts: async () => {
        // Until a member has opened its cluster, it knows no other member.
        await this.#node.settled();
        return this.#accounts.replica.spread({});
      },
      addAdministrator: (name, password) => {
        const input = { name, password, role: "administrator" };
        return this.#call({ name: "addAccount", input, target: undefined, id: undefined }, actors.link);
      },
      links: this.logins,
      accounts: this.#signIn,
      redeem: async (code, address) => {
        const [issuer] = code.split(".");
        if (!isPeerId(issuer) || !this.#trusts(issuer)) throw linkRefused();
        const reply = await this.api.withTarget(issuer).redeemPageLink({ code });
        this.#accounts.activity.recordSignIn(actors.link, address, "done");
        return reply;
      },
      hasAccounts: async () => (await this.#accounts.replica.current()).accounts.length > 0,
      memberPages: () => {
        const { cluster } = this.#node;
        return cluster !== null && hasClusterSpec(cluster) ? memberPages(cluster, port) : [];
      },
      certificateFor: (host) => this.#certificates.served.for(host),
      authority: () => this.#accounts.replica.state.authority?.certificate ?? null,
      nodeName: (id) => this.#accounts.nodeName(id),
      call: (call, account) => this.#call(call, account),
      changeSharePassword: (request, address) => this.#changeSharePassword(request, address),
    };
  }

  async #changeSharePassword(
    request: PasswordChange,
    address: string,
  ): Promise<{ readonly applied: boolean }> {
    const record = (outcome: Outcome): void =>
      this.#accounts.activity.recordSharePassword(request.name, address, outcome);
    try {
      const reply = await this.api.changeUserPassword(request);
      record(reply.applied ? changed("") : partial("The change is not in effect yet."));
      return reply;
    } catch (error) {
      const { cluster } = this.#node;
      const users = cluster === null ? [] : accountsOf(cluster.document.view().services);
      // A name without a user is not recorded, because people type their password into the wrong field.
      if (users.some(({ name }) => name === request.name)) record(outcomeOfRequestError(codedError(error)));
      throw error;
    }
  }

  #call(call: CheckedCall, account: string): Promise<unknown> {
    const { name, input, target } = call;
    // The API validates the input against its contract.
    const send = (fields: object): Promise<unknown> => this.api.withTarget(target)[name](fields as never);
    if (!isPageChange(name)) return send(input);
    return this.#accounts.activity.run(account, { ...call, name }, () =>
      send(name in accountRoutes || name in certificateRoutes ? { ...input, recorded: true } : input),
    );
  }

  #trusts(peer: PeerId): boolean {
    const { cluster, identity } = this.#node;
    if (peer === identity.peerId) return true;
    return cluster?.isMember(peer) === true && !expelledBy(cluster.journal.entries()).has(peer);
  }
}
