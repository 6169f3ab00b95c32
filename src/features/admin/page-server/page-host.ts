import { randomUUID, X509Certificate } from "node:crypto";
import { join } from "node:path";
import { ApiClient } from "../../../api/client.ts";
import { Exclusive } from "../../../ceph/disks/exclusive.ts";
import type { CertificatePair } from "../../../control/services/given-certificate.ts";
import { messageOf } from "../../../errors/microceph-error.ts";
import { isPeerId, type PeerId } from "../../../ids/ids.ts";
import { interfaceFacts, reachableAddresses } from "../../../node/interface-facts.ts";
import { namedMembers } from "../../../node/member/cluster-report.ts";
import { expelledBy } from "../../../node/member/expulsions.ts";
import type { NodeContext, Resident } from "../../../node/node-context.ts";
import { nodeSigner, nodeVerifier } from "../../../node/node-signature.ts";
import { Replica } from "../../../state/secret-store/replica.ts";
import {
  expiryWarning,
  type HostNames,
  keepCertificate,
} from "../../cluster/certificates/own-certificate.ts";
import { ServedCertificates } from "../../cluster/certificates/served-certificates.ts";
import { defaultLabel, lanNameOf } from "../../cluster/host-names/spec.ts";
import type { SessionDeps } from "../accounts/account-sessions.ts";
import { Activity, actors } from "../accounts/activity.ts";
import { peersOf } from "../accounts/collection.ts";
import { SignIn } from "../accounts/sign-in.ts";
import type { CheckedCall } from "./call-check.ts";
import { endSession, hasEnded, lastRevocation } from "./ended-sessions.ts";
import { Logins, linkRefused } from "./logins.ts";
import { memberPages, sharedHostsOf } from "./page-addresses.ts";
import { pageCalls } from "./page-calls.ts";
import { type PageServer, type PageServerDeps, servePage } from "./page-server.ts";
import { hasClusterSpec, pageSpecOf, publishLocalSpec, putPageSpec } from "./page-spec.ts";
import { routes } from "./routes.ts";

const defaultPort = 7445;
const jobWaitMs = 600_000;

/** Serves the page on this node while it is enabled, and holds this node's copy of the accounts. */
export class PageHost implements Resident {
  readonly logins: Logins;
  readonly replica: Replica;
  readonly activity: Activity;
  readonly certificates: ServedCertificates;
  /** The page reaches the daemon as the CLI does. */
  readonly api: ApiClient;
  readonly #node: NodeContext;
  readonly #signIn: SignIn;
  readonly #turns = new Exclusive();
  #server: PageServer | null = null;
  /** Cached, because it is needed for every connection. */
  #sharedHosts: readonly string[] = [];
  #trouble: string | null = null;
  #certificateWarning: string | null = null;
  #stopped = false;

  constructor(node: NodeContext) {
    const { store, identity, settings, log } = node;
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
    const replica = new Replica({
      store,
      membership: () => {
        const { cluster } = node;
        if (cluster === null || this.#stopped || !cluster.journal.members().has(cluster.self)) return null;
        return { cluster: cluster.options.cluster.id, peers: peersOf(cluster) };
      },
      onChange: () => void this.#apply(),
      steadyNow,
      log,
    });
    this.#node = node;
    this.replica = replica;
    this.api = new ApiClient({ socketPath: join(settings.stateDir, "control.socket") });
    this.logins = new Logins({
      ...sessions,
      hasEnded: (id) => hasEnded(node, id),
      end: (id, until) => endSession(node, id, until),
    });
    this.activity = new Activity({
      replica,
      nodeName: (target) => this.#nameOf(target),
      waitForOwnJob: (id) => node.jobs.wait(id, jobWaitMs),
      now,
    });
    this.#signIn = new SignIn({ replica, activity: this.activity, sessions, steadyNow });
    this.certificates = new ServedCertificates({
      store,
      replica,
      addresses: () => this.addresses(),
      sharedHosts: () => this.#sharedHosts,
      hostNames: () => this.#hostNames(),
      steadyNow,
      now,
    });
  }

  /** Why this node does not serve the page although it should. */
  get trouble(): string | null {
    return this.#trouble;
  }

  get certificateWarning(): string | null {
    return this.#server === null ? null : this.#certificateWarning;
  }

  /** The port on which this node serves the page; null if it does not. */
  get port(): number | null {
    return this.#server?.port ?? null;
  }

  /** Listens first, and only then enables the page on the other members. Throws PORT_IN_USE. @returns the port */
  open(requested: number | undefined, pair: CertificatePair | null): Promise<number> {
    return this.#inTurn(async () => {
      const before = pageSpecOf(this.#node);
      const port = requested ?? before?.port ?? defaultPort;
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
    // The exchange may wait for a member that hangs, which must not delay the other residents.
    this.replica.reconcile().catch((error: unknown) => {
      this.#node.log.warn({ error: messageOf(error) }, "could not synchronise the web page's accounts");
    });
    return this.#apply();
  }

  stop(): Promise<void> {
    this.#stopped = true;
    return this.#apply();
  }

  /** The fingerprint of the certificate that this node presents at `host`, by default at its own address. */
  fingerprint(host = this.ownAddress()): Promise<string> {
    return this.#inTurn(async () => {
      this.#reconcileCertificates();
      return new X509Certificate(this.certificates.for(host).certificate).fingerprint256;
    });
  }

  addresses(): string[] {
    return reachableAddresses(interfaceFacts(this.#node.settings.interfaces));
  }

  ownAddress(): string {
    const { cluster } = this.#node;
    return cluster?.publicAddress(cluster.self) ?? this.addresses()[0] ?? "localhost";
  }

  #apply(): Promise<void> {
    if (!this.#stopped) {
      this.activity.recordEnds().catch((error: unknown) => {
        this.#node.log.warn({ error: messageOf(error) }, "could not record the end of a job in the history");
      });
    }
    return this.#inTurn(async () => {
      try {
        const spec = this.#stopped ? null : pageSpecOf(this.#node);
        await (spec === null ? this.#stopListening() : this.#listen(spec.port));
        const hasAccounts = this.replica.state.accounts.length > 0;
        if (spec !== null && hasAccounts && this.replica.isCurrent) publishLocalSpec(this.#node);
        this.#trouble = null;
      } catch (error) {
        this.#trouble = messageOf(error);
      }
    });
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    return this.#turns.run(["page"], work);
  }

  #reconcileCertificates(): void {
    const { cluster } = this.#node;
    this.#sharedHosts = cluster === null ? [] : sharedHostsOf(cluster);
    this.certificates.reconcile();
    this.#certificateWarning = expiryWarning(this.#node.store, this.#node.now());
  }

  /** A new certificate makes browsers warn again, so only a name that the operator has set is a reason for one. */
  #hostNames(): HostNames {
    const { cluster, settings } = this.#node;
    if (cluster === null)
      return { all: [`${defaultLabel(settings.clusterName, [settings.name])}.local`], required: [] };
    const { enabled, isConfigured, requested, label, domain } = lanNameOf(cluster);
    const required = [enabled && isConfigured ? `${requested}.local` : [], domain ?? []].flat();
    // A member that has just joined may not have the journal yet, from which the default name is read.
    const labels = [requested, label, defaultLabel(cluster.options.cluster.name, [])];
    return { all: labels.map((one) => `${one}.local`), required };
  }

  async #listen(port: number): Promise<void> {
    this.#reconcileCertificates();
    if (this.#server?.port === port) return;
    const server = await servePage({ port, folder: import.meta.dirname }, this.#serverDeps(port));
    await this.#stopListening();
    this.#server = server;
  }

  async #stopListening(): Promise<void> {
    await this.#server?.close();
    this.#server = null;
  }

  #serverDeps(port: number): PageServerDeps {
    return {
      links: this.logins,
      accounts: this.#signIn,
      redeem: async (code, address) => {
        const [issuer] = code.split(".");
        if (!isPeerId(issuer) || !this.#trusts(issuer)) throw linkRefused();
        const reply = await this.api.withTarget(issuer).redeemPageLink({ code });
        this.activity.recordSignIn(actors.link, address, "done");
        return reply;
      },
      hasAccounts: async () => (await this.replica.current()).accounts.length > 0,
      memberPages: (needsAccounts) => {
        const { cluster } = this.#node;
        return cluster !== null && hasClusterSpec(cluster)
          ? memberPages(cluster, port, (peer) => !needsAccounts || !this.replica.lacksAccounts(peer))
          : [];
      },
      certificateFor: (host) => this.certificates.for(host),
      authority: () => this.replica.state.authority?.certificate ?? null,
      call: (call, account) => this.#call(call, account),
    };
  }

  #call(call: CheckedCall, account: string): Promise<unknown> {
    const { name, input, target } = call;
    // The API validates the input against its contract.
    const send = (fields: object): Promise<unknown> => this.api.withTarget(target)[name](fields as never);
    if (!pageCalls[name].changes) return send(input);
    return this.activity.run(account, call, () =>
      send(name in routes ? { ...input, recorded: true } : input),
    );
  }

  #nameOf(target: string | undefined): string {
    const { cluster, settings, identity } = this.#node;
    const members = cluster === null ? [] : namedMembers(cluster);
    return members.find(({ id }) => id === (target ?? identity.peerId))?.name ?? target ?? settings.name;
  }

  #trusts(peer: PeerId): boolean {
    const { cluster, identity } = this.#node;
    if (peer === identity.peerId) return true;
    return cluster?.isMember(peer) === true && !expelledBy(cluster.journal.entries()).has(peer);
  }
}
