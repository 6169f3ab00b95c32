import { Trash2 } from "lucide";
import type { VNode } from "preact";
import type { PlacedReport } from "#api/contract/services.ts";
import { mountCommand } from "#features/access/nfs/mount-command.ts";
import type { ShareRow } from "#features/access/shares/contract.ts";
import { offers } from "#features/access/shares/share-text.ts";
import { confirmationOf } from "#features/admin/page-server/page-calls.ts";
import { call } from "../api.ts";
import { change } from "../change.ts";
import { useAnswer } from "../hooks.ts";
import { DialogButton, Menu } from "../kit/button.tsx";
import { Copy } from "../kit/copy.tsx";
import { ConfirmDialog } from "../kit/form-dialog.tsx";
import { Badge, Card } from "../kit/layout.tsx";
import { Table } from "../kit/table.tsx";

/** The NFS exports that belong to no share, such as those that an earlier version of this page created. */
export function Exports({ shares }: { readonly shares: readonly ShareRow[] }): VNode | null {
  const { value } = useAnswer(
    () => Promise.all([call("exports", {}), call("nfs", {}), call("ingress", {})]),
    5,
  );
  if (value === undefined) return null;
  const [all, gateways, ingress] = value;
  const exports = all.filter(
    ({ pseudo_path }) => !shares.some((share) => offers(share, "nfs") && pseudo_path === `/${share.name}`),
  );
  if (exports.length === 0) return null;
  const url = nfsUrl(gateways, ingress);
  return (
    <Card title="Other NFS exports">
      <Table
        label="Other NFS exports"
        rows={exports}
        keyOf={({ pseudo_path }) => pseudo_path}
        columns={[
          {
            title: "Export",
            cell: ({ pseudo_path, read_only }) => (
              <>
                <b>{pseudo_path}</b> {read_only && <small>Read only</small>}
              </>
            ),
          },
          { title: "Computers", cell: ({ clients }) => clients.join(", ") || "All" },
          {
            title: "Connect",
            cell: ({ pseudo_path, suspended }) =>
              url === undefined || suspended ? (
                <Badge tone="error">{suspended ? "Suspended" : "Unavailable"}</Badge>
              ) : (
                <Copy label={`the command for ${pseudo_path}`} text={mountCommand(url, pseudo_path)} />
              ),
          },
        ]}
        actions={({ pseudo_path }) => (
          <Menu label={`Actions for ${pseudo_path}`}>
            <DialogButton label="Remove" icon={Trash2} tone="danger">
              <ConfirmDialog
                title={`Remove the export ${pseudo_path}`}
                submit="Remove export"
                phrase={confirmationOf("removeExport", { pseudo_path })}
                onConfirm={(typed) => change("removeExport", { pseudo_path }, { typed })}
              >
                <p>Connected computers lose access. The files are kept.</p>
              </ConfirmDialog>
            </DialogButton>
          </Menu>
        )}
      />
    </Card>
  );
}

/** Prefers the virtual IP, if it serves NFS. */
function nfsUrl(gateways: PlacedReport, ingress: PlacedReport): string | undefined {
  const [direct, virtual] = [gateways, ingress].map(
    ({ nodes }) => nodes.find(({ state, url }) => state === "placed" && url !== null)?.url,
  );
  const port = ingress.wanted?.nfs_port;
  if (!direct) return undefined;
  return virtual && port ? `nfs://${new URL(virtual).hostname}:${port}` : direct;
}
