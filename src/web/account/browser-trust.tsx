import { Download, RefreshCw, ShieldCheck } from "lucide";
import type { VNode } from "preact";
import { confirmationOf } from "#features/admin/page-server/page-calls.ts";
import type { AuthorityReport } from "#features/cluster/certificates/contract.ts";
import { call } from "../api.ts";
import { change } from "../change.ts";
import { useAnswer } from "../hooks.ts";
import { Button, DialogButton } from "../kit/button.tsx";
import { Dialog } from "../kit/dialog.tsx";
import { download } from "../kit/download.ts";
import { Shown } from "../kit/feedback.tsx";
import { ConfirmDialog, FormDialog } from "../kit/form-dialog.tsx";
import { Card, Details, Empty, Facts, Notice } from "../kit/layout.tsx";
import { localTime } from "../model/words.ts";

interface AuthorityProps {
  readonly authority: AuthorityReport;
}

export function BrowserTrust(): VNode {
  const answer = useAnswer(() => call("pageAuthority", {}), 30);
  return (
    <Card title="Browser warnings">
      <Shown answer={answer}>
        {({ authority }) => (authority === null ? <NoAuthority /> : <Authority authority={authority} />)}
      </Shown>
    </Card>
  );
}

function NoAuthority(): VNode {
  const create = async (): Promise<VNode> => (
    <Install authority={(await change("createPageAuthority", {})).result} />
  );
  const action = (
    <DialogButton label="Create certificate" icon={ShieldCheck}>
      <FormDialog title="Create the cluster's certificate" submit="Create certificate" onSubmit={create}>
        <p>
          The nodes will use the new certificate at once. Each browser warns once more, unless you install the
          certificate first.
        </p>
      </FormDialog>
    </DialogButton>
  );
  return (
    <Empty icon={ShieldCheck} title="Stop the certificate warning" action={action}>
      A browser stops warning about this page when you install the cluster's certificate on its device. An
      administrator creates that certificate once.
    </Empty>
  );
}

function Authority({ authority }: AuthorityProps): VNode {
  const { names, networks, uncovered, sha256, expires_at } = authority;
  const replace = async (typed: string): Promise<VNode> => (
    <Install authority={(await change("replacePageAuthority", {}, { typed })).result} />
  );
  return (
    <>
      <p>
        Install the cluster's certificate on each of your devices to stop the browser's warning. The
        certificate is valid only for {[...names, ...networks].join(", ")}.
      </p>
      {uncovered.length > 0 && (
        <Notice tone="warning">
          The certificate does not cover {uncovered.join(", ")}, so browsers still warn there. Replace the
          certificate to fix that.
        </Notice>
      )}
      <div class="row">
        <DialogButton label="Install certificate" icon={Download} forViewers>
          <Install authority={authority} />
        </DialogButton>
        <DialogButton label="Replace certificate" icon={RefreshCw}>
          <ConfirmDialog
            title="Replace the cluster's certificate"
            submit="Replace certificate"
            phrase={confirmationOf("replacePageAuthority", {})}
            onConfirm={replace}
          >
            <p>
              Every device will warn again until you install the new certificate. Also delete the old
              certificate from each device. S3 programs that use this certificate stop working until they have
              the new one.
            </p>
          </ConfirmDialog>
        </DialogButton>
      </div>
      <Details>
        <Facts
          rows={[
            ["SHA-256 fingerprint", <code key="sha256">{sha256}</code>],
            ["Expires", localTime(expires_at)],
          ]}
        />
      </Details>
    </>
  );
}

function Install({ authority }: AuthorityProps): VNode {
  return (
    <Dialog title="Install the cluster's certificate" wide>
      <div class="row">
        <Button
          label="Download certificate"
          icon={Download}
          tone="primary"
          onClick={() => downloadAuthority(authority)}
        />
      </div>
      <Facts
        rows={[
          ["Windows", "Open the file, and install it into Trusted Root Certification Authorities."],
          ["macOS", "Open the file in Keychain Access, and set it to Always Trust."],
          [
            "iPhone, iPad",
            "Open the file, install the profile, and turn it on under Certificate Trust Settings.",
          ],
          ["Android", "In Settings, search for CA certificate, and choose the file."],
          ["Linux, Firefox", "In the browser's settings, import the file as a certificate authority."],
        ]}
      />
      <p>Reload this page afterwards. Until then, the page might report that the node does not answer.</p>
    </Dialog>
  );
}

/** The file comes from memory, because the browser may already distrust new connections to this page. */
function downloadAuthority({ certificate }: AuthorityReport): void {
  download("microceph-ca.crt", "application/x-x509-ca-cert", certificate);
}
