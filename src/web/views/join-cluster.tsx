import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { SetupReport } from "#features/admin/page-server/setup-routes.ts";
import type { FingerprintReport } from "#features/cluster/mesh/contract.ts";
import { sendSetup } from "../api.ts";
import { Field, Form } from "../kit/form.tsx";
import { Details, Notice } from "../kit/layout.tsx";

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

interface PasteProps extends Omit<JoinProps, "offer"> {
  readonly job: SetupReport["lineJob"];
}

/** Takes the line from “Add a machine”, with which this node also gets the cluster's version. */
export function PasteLine({ node, secret, job }: PasteProps): VNode {
  if (job !== null && job.error === null) {
    return (
      <Notice tone="info">
        {node} is joining the cluster: {job.step}. This page can be unavailable for a few minutes.
      </Notice>
    );
  }
  return (
    <>
      {job?.error && (
        <Notice tone="warning">
          {node} could not join: {job.error.message}. Ask the cluster for a new line, and try again.
        </Notice>
      )}
      <Details summary="Join with a line">
        <Form
          submit="Use this line"
          onSubmit={(fields) => sendSetup("/setup/line", { secret, line: fields.text("line") })}
        >
          <Field
            label="Line"
            name="line"
            hint={`On your cluster's page, choose “Add a machine”. Use only a line from your own cluster, because it gives the cluster full control of ${node}. The line also installs the cluster's version.`}
          />
        </Form>
      </Details>
    </>
  );
}
