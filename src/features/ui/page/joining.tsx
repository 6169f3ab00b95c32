import type { VNode } from "preact";
import type { PendingNode } from "../../mesh/contract.ts";
import type { StatusReport } from "../../status/contract.ts";
import { call, finish } from "./api.ts";
import { useAction, useAnswer } from "./hooks.ts";
import { Form, Progress, Section } from "./parts.tsx";

/** What a node without a cluster shows. */
export function Fresh({ status }: { readonly status: StatusReport }): VNode {
  const clusters = useAnswer(() => call("fingerprint", {}), 3).value?.fingerprints ?? [];
  if (clusters.length > 0) {
    return (
      <Section title="Join a cluster">
        {clusters.map(({ cluster, words }) => (
          <p key={cluster.id}>
            Approve {status.self.name} on the page of {cluster.name}, if that shows the same words:{" "}
            <code>{words}</code>
          </p>
        ))}
      </Section>
    );
  }
  return (
    <Section title="Start a cluster">
      <p>
        Three nodes that see each other form a cluster by themselves. With one or two, start it here; others
        join later.
      </p>
      <Form
        button="Start a cluster on this node"
        act={async (_, tell) => finish(await call("bootstrap", {}), tell)}
      />
    </Section>
  );
}

export function Pending({ nodes }: { readonly nodes: readonly PendingNode[] }): VNode | null {
  if (nodes.length === 0) return null;
  return (
    <Section title="Waiting to join">
      <p class="quiet">
        A member controls the whole cluster. Approve a node only if <code>microceph mesh fingerprint</code>,
        or its own page, shows the same four words there.
      </p>
      <ul class="lines">
        {nodes.map((node) => (
          <Candidate key={node.id} node={node} />
        ))}
      </ul>
    </Section>
  );
}

/** The buttons name the PeerId: another node may take the same name meanwhile. */
function Candidate({
  node: { id, name, address, fingerprint, windowOpen },
}: {
  readonly node: PendingNode;
}): VNode {
  const action = useAction();
  // Rows come and go: the one under the pointer need not be the one that was read.
  const approve = (): void => {
    if (confirm(`Approve ${name} (${fingerprint})?`)) action.run(() => call("approve", { nodes: [id] }));
  };
  return (
    <li>
      <div class="row apart">
        <span>
          <b>
            <bdi>{name}</bdi>
          </b>{" "}
          <small>{address}</small>
        </span>
        <code>{fingerprint}</code>
        <span class="row">
          <button type="button" class="main" aria-label={`Approve ${name}`} onClick={approve}>
            Approve
          </button>
          <button
            type="button"
            aria-label={`Deny ${name}`}
            onClick={() =>
              confirm(`Deny ${name}? Only the command line takes that back.`) &&
              action.run(() => call("deny", { node: id }))
            }
          >
            Deny
          </button>
        </span>
      </div>
      {!windowOpen && (
        <p class="quiet">
          It joins only after somebody runs <code>microceph mesh join</code> on it.
        </p>
      )}
      <Progress action={action} />
    </li>
  );
}
