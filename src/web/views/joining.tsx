import type { VNode } from "preact";
import type { PendingNode } from "#api/contract/mesh-status.ts";
import type { Remedy } from "#health/remedies.ts";
import { call, sendSetup } from "../api.ts";
import { change } from "../change.ts";
import { useStatus } from "../context.ts";
import { useAnswer } from "../hooks.ts";
import { DialogButton } from "../kit/button.tsx";
import { Form } from "../kit/form.tsx";
import { FormDialog } from "../kit/form-dialog.tsx";
import { Card, Notice } from "../kit/layout.tsx";
import { Table } from "../kit/table.tsx";
import { JoinCluster, PasteLine } from "./join-cluster.tsx";

/** What a node without a cluster shows. */
export function Fresh(): VNode {
  const { self } = useStatus();
  const clusters = useAnswer(() => call("fingerprint", {}), 3).value?.fingerprints ?? [];
  const job = useAnswer(() => sendSetup("/setup", {}), 3).value?.lineJob ?? null;
  const pasteLine = <PasteLine node={self.name} job={job} />;
  if (clusters.length > 0) {
    return (
      <Card title="Join a cluster">
        {clusters.map((offer) => (
          <JoinCluster key={offer.cluster.id} node={self.name} offer={offer} />
        ))}
        {pasteLine}
      </Card>
    );
  }
  return (
    <Card title="Start a cluster">
      <Form
        submit="Start a cluster on this node"
        onSubmit={(_, report) => change("bootstrap", {}, { report })}
      >
        <p class="quiet">
          Three nodes that discover each other form a cluster automatically. If you have only one or two
          nodes, start the cluster here. More nodes can join later.
        </p>
      </Form>
      {pasteLine}
    </Card>
  );
}

export function Pending(): VNode | null {
  const { pending } = useStatus();
  if (pending.length === 0) return null;
  return (
    <Card title="Waiting to join">
      <Table
        label="Nodes that are waiting to join"
        rows={pending}
        keyOf={({ id }) => id}
        columns={[
          {
            title: "Node",
            cell: ({ name }) => (
              <b>
                <bdi>{name}</bdi>
              </b>
            ),
          },
          { title: "Address", cell: ({ address }) => address },
          { title: "Four words", cell: ({ fingerprint }) => <code>{fingerprint}</code> },
        ]}
        actions={(node) => (
          <>
            <DialogButton label="Deny" name={`Deny ${node.name}`}>
              <Deny node={node} />
            </DialogButton>
            <DialogButton label="Approve" name={`Approve ${node.name}`} tone="primary">
              <Approve node={node} />
            </DialogButton>
          </>
        )}
      />
    </Card>
  );
}

/** The requests name the PeerId, because another node may take the same name meanwhile. */
export function Approve({
  node: { id, name, fingerprint, windowOpen },
}: {
  readonly node: Remedy<"admitDenied">["args"];
}): VNode {
  return (
    <FormDialog
      title={`Approve ${name}`}
      submit="Approve"
      onSubmit={() => change("approve", { nodes: [id] })}
    >
      <p>
        Every node has full control of the cluster and its data. Check that the new node shows these words, on
        its own page, on its screen, or for <code>microceph mesh fingerprint</code>:
      </p>
      <p class="figure">{fingerprint}</p>
      {!windowOpen && (
        <Notice tone="info">
          The new node joins only after you also choose Join on its own page, or run{" "}
          <code>microceph mesh join</code> on it.
        </Notice>
      )}
    </FormDialog>
  );
}

function Deny({ node: { id, name } }: { readonly node: PendingNode }): VNode {
  return (
    <FormDialog
      title={`Deny ${name}`}
      submit="Deny"
      tone="danger"
      onSubmit={() => change("deny", { node: id })}
    >
      <p>The node cannot join, and is no longer listed. You can admit it later under Checks.</p>
    </FormDialog>
  );
}
