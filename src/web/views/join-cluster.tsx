import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { FingerprintReport } from "#features/cluster/mesh/contract.ts";
import { sendSetup } from "../api.ts";
import { Form } from "../kit/form.tsx";
import { Notice } from "../kit/layout.tsx";

interface JoinProps {
  /** The name of this node. */
  readonly node: string;
  readonly offer: FingerprintReport["fingerprints"][number];
  /** The secret of a setup link. Without it, the session authorises the request. */
  readonly secret?: string;
}

export function JoinCluster({ node, offer: { cluster, words }, secret }: JoinProps): VNode {
  const [isChosen, setChosen] = useState(false);
  if (isChosen) {
    return (
      <Notice tone="info">
        Now open the web page of the cluster {cluster.name}. Approve {node} there if that page shows these
        words: <code>{words}</code>
      </Notice>
    );
  }
  const join = async (): Promise<void> => {
    await sendSetup("/setup/join", { secret, cluster: cluster.id });
    setChosen(true);
  };
  return (
    <Form submit={`Join ${cluster.name}`} onSubmit={join}>
      <p>
        Join {cluster.name} only if it is your cluster, because its administrators can then read and erase the
        disks of {node}.
      </p>
    </Form>
  );
}
