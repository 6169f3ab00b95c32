import { Exclusive } from "#ceph/disks/exclusive.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { allHostsOf, memberHostNames, sharedHostsOf } from "#features/cluster/host-names/hosts.ts";
import { defaultLabel, lanNameOf } from "#features/cluster/host-names/spec.ts";
import { isHostLocal } from "#mesh/membership/cidr.ts";
import { formatOf } from "#node/member/formats/member-format.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { majorityTime } from "#node/member/voting/voter-clocks.ts";
import { interfaceFacts, reachableAddresses } from "#node/network/interface-facts.ts";
import type { NodeContext, Resident } from "#node/node-context.ts";
import type { Replica } from "#state/secret-store/replica.ts";
import { formatFor } from "#version/formats.ts";
import { backdateAuthority, createAuthority, isSafeConstraint } from "./authority.ts";
import type { HostNames } from "./own-certificate.ts";
import { ServedCertificates } from "./served-certificates.ts";
import { type Authority, type CertificateState, certificateSecrets } from "./state.ts";

/** The cluster's certificate authority, and the certificates that this node presents. */
export class Certificates implements Resident {
  readonly replica: Replica<CertificateState>;
  readonly served: ServedCertificates;
  /** Records a request that has changed the authority, by the name of its route. The owner of the history sets it. */
  recordChange: (route: string) => void = () => undefined;
  readonly #node: NodeContext;
  /** Two concurrent requests must not each create an authority. */
  readonly #turns = new Exclusive();
  readonly #stopped = new AbortController();
  /** Cached, because it is needed for every connection. */
  #sharedHosts: readonly string[] = [];

  constructor(node: NodeContext) {
    this.#node = node;
    this.replica = node.secrets.replicaOf(certificateSecrets);
    this.served = new ServedCertificates({
      store: node.store,
      replica: this.replica,
      addresses: () => this.addresses(),
      sharedHosts: () => this.#sharedHosts,
      hostNames: () => this.#hostNames(),
      majorityTime: async () =>
        node.cluster === null ? node.now() : majorityTime(node.cluster, this.#stopped.signal),
      steadyNow: () => node.steadyNow(),
      now: () => node.now(),
    });
  }

  /** Maintains only the authority. A certificate is issued only while something serves it, so servers call `reconcile`. */
  async follow(): Promise<void> {
    if (!this.replica.isCurrent) return;
    await backdateAuthority(this.replica, this.#node.now()).catch((error: unknown) =>
      this.#node.log.warn(
        { error: messageOf(error) },
        "could not backdate the cluster's certificate authority",
      ),
    );
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
  }

  /** Issues and renews the certificates that this node presents. Throws DISK_FULL if the node has none at all. */
  reconcile(options: { readonly hasAccounts: boolean }): Promise<void> {
    const { cluster } = this.#node;
    this.#sharedHosts = cluster === null ? [] : sharedHostsOf(cluster);
    return this.served.reconcile(options);
  }

  /** The addresses of this node that a certificate lists. */
  addresses(): string[] {
    return reachableAddresses(interfaceFacts(this.#node.settings.interfaces));
  }

  /** Returns the existing authority unless `replace` is set. With `forGateways`, the page keeps its certificates. */
  ensureAuthority(member: MemberContext, { replace = false, forGateways = false } = {}): Promise<Authority> {
    return this.#turns.run(["authority"], async () => {
      const previous = (await this.replica.current()).authority;
      if (previous !== null && !replace) {
        const { isForGateways, ...shared } = previous;
        if (!isForGateways || forGateways) return previous;
        // One version is left out, as in `createAuthority`.
        const authority = { ...shared, version: previous.version + 2 };
        await this.replica.change({ authority });
        return authority;
      }
      // Ceph's public network may not be the one that people browse from, so the default route's is covered too.
      const interfaces = interfaceFacts(this.#node.settings.interfaces).filter(
        ({ defaultRoute }) => defaultRoute,
      );
      const scope = {
        hosts: [
          ...allHostsOf(member),
          ...reachableAddresses(interfaces),
          ...memberHostNames(member).filter(isSafeConstraint),
          // On any other device that trusts the authority, `localhost` is that device.
          ...(isHostLocal(member.publicNetwork()) ? ["localhost"] : []),
        ],
        networks: [...interfaces.map(({ cidr }) => cidr), ...(member.publicNetwork()?.split(",") ?? [])],
      };
      const created = await createAuthority(scope, previous, this.#node.now());
      const sparesPage = forGateways && formatOf(member) >= formatFor.gatewayAuthority;
      const authority: Authority = { ...created, ...(sparesPage && { isForGateways: true }) };
      await this.replica.change({ authority });
      return authority;
    });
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
}
