import type { VNode } from "preact";
import type { ShareSession } from "#features/access/shares/contract.ts";
import { counted } from "#ids/counted.ts";
import { call } from "../api.ts";
import { useCanChange, useStatus } from "../context.ts";
import { type Answer, useAnswer } from "../hooks.ts";
import { Shown } from "../kit/feedback.tsx";
import { Badge, Card, Details, Notice } from "../kit/layout.tsx";
import { Table } from "../kit/table.tsx";
import { type NodeRows, rowsOfMembers } from "../members.ts";
import { linkTo } from "../router.ts";

const filesInSight = 3;

export function useSessions(seconds: number): Answer<NodeRows<ShareSession>> {
  const gateways = useStatus().members.filter(({ services }) =>
    services.some((service) => /^(?:smb|nfs|ingress)/.test(service)),
  );
  return useAnswer(() => rowsOfMembers(gateways, (id) => call("shareSessions", {}, id)), seconds);
}

export function ShareSessions(): VNode {
  return (
    <Card title="Connected to shares">
      {useCanChange() ? (
        <SessionTable />
      ) : (
        <Notice tone="info">Only an administrator can see who is connected, and which files are open.</Notice>
      )}
    </Card>
  );
}

/** One line for the overview. Only an administrator may see it. */
export function SessionCount(): VNode | null {
  const { value } = useSessions(20);
  if (value === undefined) return null;
  const count = new Set(value.rows.map(({ address }) => address)).size;
  const known = count === 0 ? "Nobody is" : counted(count, "computer is", "computers are");
  return (
    <p>
      <a href={linkTo("clients")}>
        {value.silent.length > 0 ? "It is unknown who is connected" : `${known} connected`}
      </a>
    </p>
  );
}

function SessionTable(): VNode {
  return (
    <Shown answer={useSessions(5)}>
      {({ rows, silent }) => (
        <>
          {silent.length > 0 && (
            <Notice tone="warning">
              It is unknown who is connected to {silent.join(", ")}. A node gives no answer if it is offline.
            </Notice>
          )}
          <Table
            label="Connected to shares"
            textOf={({ address, users }) => [address, ...users].join(" ")}
            rows={rows
              .toSorted((a, b) => a.address.localeCompare(b.address, "en", { numeric: true }))
              .map((row, index) => ({ ...row, index }))}
            keyOf={({ index }) => index}
            empty={
              <p class="quiet">{silent.length === 0 && "Nobody is connected by SMB or NFS right now."}</p>
            }
            columns={[
              {
                title: "Computer",
                cell: ({ address, protocol, node }) => (
                  <>
                    <b>{address}</b>{" "}
                    <small>
                      {protocol.toUpperCase()} on {node}
                    </small>
                  </>
                ),
              },
              { title: "User", cell: ({ users }) => users.join(", ") || "No sign-in" },
              {
                title: "Shares",
                cell: ({ protocol, shares }) =>
                  protocol === "nfs" ? "Unknown" : shares.join(", ") || "None",
              },
              { title: "Open files", cell: (session) => <OpenFiles files={session.open_files} /> },
            ]}
          />
        </>
      )}
    </Shown>
  );
}

function OpenFiles({ files }: { readonly files: ShareSession["open_files"] }): VNode {
  if (files === null) return <span class="quiet">The NFS gateway does not report them.</span>;
  const { count, listed } = files;
  if (count === 0) return <>None</>;
  const lines = listed.map(({ share, path, writing }) => (
    <p key={`${share}/${path}`}>
      {share}/{path} {writing && <Badge tone="info">Open for writing</Badge>}
    </p>
  ));
  return (
    <>
      {lines.slice(0, filesInSight)}
      {count > filesInSight && (
        <Details summary={`${count - filesInSight} more`}>
          {lines.slice(filesInSight)}
          {count > listed.length && <small>{count - listed.length} of them are not listed.</small>}
        </Details>
      )}
    </>
  );
}
