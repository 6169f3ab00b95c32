import type { VNode } from "preact";
import type { MemberStatus } from "../../../api/contract/mesh-status.ts";
import { bytes, naturally, presenceText, serviceOrder } from "../../../cli/render/words.ts";
import type { Capacity } from "../../capacity/contract.ts";
import type { StatusReport } from "../../status/contract.ts";
import { Fill, Section, Why } from "./parts.tsx";

/** What each daemon is called, and what it is for. */
const roles: Readonly<Record<string, readonly [string, string]>> = {
  mon: [
    "monitor",
    "Monitors track the state of the cluster. Ceph works as long as more than half of them are running.",
  ],
  mgr: ["manager", "The active manager collects Ceph's statistics. The other managers are on standby."],
  mds: [
    "metadata server",
    "A metadata server manages the directories of a file system. Spare servers are on standby.",
  ],
  rgw: ["S3 gateway", "S3 clients reach their buckets through a gateway."],
  nfs: ["NFS gateway", "NFS clients reach their shares through a gateway."],
  ingress: [
    "ingress",
    "An ingress serves the virtual IP. If its node fails, another ingress takes the address over.",
  ],
};

interface NodesProps {
  readonly status: StatusReport;
  readonly usage: Capacity["osds"];
}

export function Nodes(props: NodesProps): VNode {
  return (
    <Section title="Nodes">
      <p class="quiet">Select a node, a service or a disk to see the cluster's decisions about it.</p>
      <div class="cards">
        {[...props.status.members]
          .sort((a, b) => naturally(a.name, b.name))
          .map((member) => (
            <Member key={member.id} member={member} {...props} />
          ))}
      </div>
    </Section>
  );
}

function Member({ member, status, usage }: NodesProps & { readonly member: MemberStatus }): VNode {
  const { id, name, presence, addresses, zone } = member;
  const types = serviceOrder(member.services.map((service) => service.split(".")[0] ?? service));
  return (
    <article aria-label={name}>
      <div class="row apart">
        <Why class="name" subject={id} label={name} title={`What was decided about ${name}?`} />
        <span class={presence === "alive" ? "ok" : "error"}>{presenceText(member)}</span>
      </div>
      <p class="quiet">
        {[addresses[0], zone && `zone ${zone}`, status.lease.holder === id && "leader"]
          .filter(Boolean)
          .join(" · ")}
      </p>
      <div class="row">
        {types
          .filter((type) => type !== "osd")
          .map((type) => {
            const [role = type, purpose] = roles[type] ?? [];
            return (
              <Why
                key={type}
                subject={`${type}.${id}`}
                label={role}
                title={`Why is this ${role} on ${name}?`}
              >
                <p class="quiet">{purpose}</p>
              </Why>
            );
          })}
      </div>
      {status.disks
        .filter(({ location }) => location === name)
        .map(({ osd, state = "running" }) => {
          const own = usage.find((one) => one.osd === osd);
          return (
            <div key={osd} class="disk">
              <Why subject={`osd.${osd}`} label={`osd.${osd}`} title={`What is osd.${osd}?`}>
                <p class="quiet">An OSD is the daemon that stores data on one disk.</p>
              </Why>
              {state !== "running" ? (
                <span class="warning">{state}</span>
              ) : (
                own && (
                  <>
                    <Fill label={`Used space of osd.${osd}`} used={own.used_bytes} size={own.size_bytes} />
                    <small>{bytes(own.size_bytes, " ")}</small>
                  </>
                )
              )}
            </div>
          );
        })}
    </article>
  );
}
