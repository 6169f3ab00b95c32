import { Download, Plus, ShieldCheck } from "lucide";
import type { VNode } from "preact";
import { clientSettings } from "#features/access/s3/client-settings.ts";
import type { S3User } from "#features/access/s3/contract.ts";
import { confirmationOf } from "#features/admin/page-server/page-calls.ts";
import { listed } from "#features/storage/capacity/words.ts";
import { call } from "../../api.ts";
import { change } from "../../change.ts";
import { useStatus } from "../../context.ts";
import { useAnswer } from "../../hooks.ts";
import { ActionButton, Button, DialogButton } from "../../kit/button.tsx";
import { Copy } from "../../kit/copy.tsx";
import { Dialog } from "../../kit/dialog.tsx";
import { download } from "../../kit/download.ts";
import { Shown } from "../../kit/feedback.tsx";
import { ConfirmDialog, FormDialog } from "../../kit/form-dialog.tsx";
import { Badge, Details, Facts, Notice } from "../../kit/layout.tsx";
import { type S3Endpoint, s3Endpoints } from "../../model/s3-endpoints.ts";

interface Owned {
  readonly owner: string;
}

interface KeysProps extends Owned {
  /** The bucket that the settings for restic name. */
  readonly bucket?: string | undefined;
}

export function Keys({ owner, bucket }: KeysProps): VNode {
  const status = useStatus();
  const answer = useAnswer(() => Promise.all([call("s3User", { user: owner }), call("gateways", {})]), 60);
  return (
    <Dialog title={`S3 settings for ${owner}`} wide>
      <Shown answer={answer}>
        {([user, gateways]) => (
          <>
            <p class="quiet">
              Enter one endpoint and one pair of keys in your program, and choose path-style addressing. For
              restic, copy the settings below instead.
            </p>
            <Facts
              rows={s3Endpoints(user.endpoints, gateways, status).map(({ url, node, isUp }) => [
                node === null ? "Endpoint" : `Endpoint on ${node}`,
                <span key={url} class="row">
                  <Copy label={`the endpoint ${url}`} text={url} />
                  {!isUp && <Badge tone="error">Not answering</Badge>}
                  {isUp && node === null && <Badge tone="ok">Survives a node failure</Badge>}
                </span>,
              ])}
            />
            <Encryption user={user} />
            <ul class="lines">
              {user.keys.map(({ access_key, secret_key }) => (
                <li key={access_key} class="key-pair">
                  <Facts
                    rows={[
                      ["Access key", <Copy key="access" label="the access key" text={access_key} />],
                      ["Secret key", <Copy key="secret" label="the secret key" text={secret_key} secret />],
                    ]}
                  />
                  {/* The daemon needs one of the owner's keys to create and configure buckets. */}
                  {user.keys.length > 1 && (
                    <DialogButton label="Remove" name={`Remove the key ${access_key}`} tone="danger">
                      <RemoveKey owner={owner} accessKey={access_key} />
                    </DialogButton>
                  )}
                </li>
              ))}
            </ul>
            <div class="row">
              <ActionButton label="New key" icon={Plus} run={() => change("createS3Key", { user: owner })} />
              <small>To replace a key, create a new one, and then remove the old one.</small>
            </div>
            {gateways.wanted?.tls_port === null && (
              <div class="row">
                <DialogButton label="Turn on HTTPS" icon={ShieldCheck}>
                  <EnableHttps />
                </DialogButton>
                <small>Without HTTPS, others on your network can read the data that programs send.</small>
              </div>
            )}
            <ProgramSettings
              user={user}
              bucket={bucket}
              endpoint={s3Endpoints(user.endpoints, gateways, status)[0]}
            />
          </>
        )}
      </Shown>
    </Dialog>
  );
}

/** What a program needs for HTTPS, and the alternative for a device that cannot import a certificate. */
function Encryption({ user: { authority, http_endpoints } }: { readonly user: S3User }): VNode | null {
  if (authority === undefined) return null;
  const save = (): void =>
    download("microceph-ca.crt", "application/x-x509-ca-cert", `${authority.join("\n")}\n`);
  return (
    <div class="row">
      <Button label="Download certificate" icon={Download} onClick={save} />
      <small>
        Your program must trust this certificate.
        {http_endpoints && ` If it cannot, use an unencrypted endpoint: ${http_endpoints.join(", ")}`}
      </small>
    </div>
  );
}

interface SettingsProps extends Pick<KeysProps, "bucket"> {
  readonly user: S3User;
  readonly endpoint: S3Endpoint | undefined;
}

function ProgramSettings({ user: { name, keys, authority }, bucket, endpoint }: SettingsProps): VNode | null {
  const key = keys.at(-1);
  if (key === undefined || endpoint === undefined) return null;
  return (
    <Details summary="Settings for restic, rclone, s3cmd and the AWS CLI">
      {clientSettings(name, key, endpoint.url, { authority, bucket }).map(({ client, title, text }) => (
        <div key={title} class="stack">
          <b>{title}</b>
          <Copy label={`the lines for ${client}`} text={text} block secret />
        </div>
      ))}
    </Details>
  );
}

function EnableHttps(): VNode {
  return (
    <FormDialog
      title="Turn on HTTPS for S3"
      submit="Turn on HTTPS"
      onSubmit={(_, report) => change("enableGateway", { https: true }, { report })}
    >
      <p>
        The S3 service restarts, and then also answers on port 443, with the cluster's own certificate. That
        certificate renews itself. Programs that use HTTP keep working.
      </p>
    </FormDialog>
  );
}

function RemoveKey({ owner, accessKey }: Owned & { readonly accessKey: string }): VNode {
  const request = { user: owner, access_key: accessKey };
  return (
    <ConfirmDialog
      title={`Remove a key of ${owner}`}
      submit="Remove key"
      phrase={confirmationOf("removeS3Key", request)}
      onConfirm={(typed) => change("removeS3Key", request, { typed })}
    >
      <p>
        Programs that use the key <code>{accessKey}</code> lose access. No data is deleted.
      </p>
    </ConfirmDialog>
  );
}

export function RemoveOwner({ owner, buckets }: Owned & { readonly buckets: readonly string[] }): VNode {
  const request = { user: owner };
  return (
    <ConfirmDialog
      title={`Remove the owner ${owner}`}
      submit="Remove owner"
      phrase={confirmationOf("removeS3User", request)}
      ready={buckets.length === 0}
      onConfirm={(typed, report) => change("removeS3User", request, { typed, report })}
    >
      {buckets.length === 0 ? (
        <p>The owner has no buckets. Their keys stop working.</p>
      ) : (
        <Notice tone="error">Delete this owner's buckets first: {listed(buckets)}.</Notice>
      )}
    </ConfirmDialog>
  );
}
