import type { VNode } from "preact";
import { bytes, naturally, presenceText, serviceOrder } from "../../../cli/render/words.ts";
import type { Capacity } from "../../capacity/contract.ts";
import type { MemberStatus } from "../../mesh/contract.ts";
import type { StatusReport } from "../../status/contract.ts";
import { Fill, Section, Why } from "./parts.tsx";

/** What each daemon is called, and what it is for. */
const roles: Readonly<Record<string, readonly [string, string]>> = {
  mon: ["monitor", "Monitors keep the map of the cluster. Ceph works while most of them run."],
  mgr: ["manager", "One manager gathers Ceph's figures; the others stand by."],
  mds: ["metadata server", "A metadata server keeps the folders of a file system; spare ones stand by."],
  rgw: ["S3 gateway", "S3 clients reach their buckets through a gateway."],
  nfs: ["NFS gateway", "NFS clients reach their shares through a gateway."],
  ingress: ["ingress", "An ingress serves the common address, or takes it over when another fails."],
};

interface NodesProps {
  readonly status: StatusReport;
  readonly usage: Capacity["osds"];
}

export function Nodes(props: NodesProps): VNode {
  return (
    <Section title="Nodes">
      <p class="quiet">Choose a node, a service or a disk to see why it is there.</p>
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
                <p class="quiet">An OSD is the daemon that keeps data on one disk.</p>
              </Why>
              {state !== "running" ? (
                <span class="warning">{state}</span>
              ) : (
                own && (
                  <>
                    <Fill label={`Used of osd.${osd}`} used={own.used_bytes} size={own.size_bytes} />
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
