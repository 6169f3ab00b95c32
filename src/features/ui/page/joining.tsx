import type { VNode } from "preact";
import type { PendingNode } from "../../../api/contract/mesh-status.ts";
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
            Open the web page of the cluster {cluster.name}. Approve {status.self.name} there if that page
            shows these words: <code>{words}</code>
          </p>
        ))}
      </Section>
    );
  }
  return (
    <Section title="Start a cluster">
      <p>
        Three nodes that discover each other form a cluster automatically. If you have only one or two nodes,
        start the cluster here. More nodes can join later.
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
        Every member has full control of the cluster. Before you approve a node, run{" "}
        <code>microceph mesh fingerprint</code> on it or open its web page, and check that it shows the same
        four words.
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
              confirm(`Deny ${name}? You can undo this only on the command line.`) &&
              action.run(() => call("deny", { node: id }))
            }
          >
            Deny
          </button>
        </span>
      </div>
      {!windowOpen && (
        <p class="quiet">
          This node joins only after you also run <code>microceph mesh join</code> on it.
        </p>
      )}
      <Progress action={action} />
    </li>
  );
}
