import type { VNode } from "preact";
import type { PlacedReport } from "../../../api/contract/services.ts";
import { folderName } from "../../file-systems/folder-name.ts";
import { mountCommand } from "../../nfs/mount-command.ts";
import { call, finish, Refusal } from "./api.ts";
import { type Tell, useAnswer } from "./hooks.ts";
import { Field, Form, Section, Shown, Why } from "./parts.tsx";
import { assertStorage, servingUrls } from "./serving.ts";

/** The file system of which each share made here is a folder, and the NFS service if there is none. */
const home = "shares";

export function Shares(): VNode {
  const shares = useAnswer(() => Promise.all([call("exports", {}), call("nfs", {}), call("ingress", {})]), 5);
  return (
    <>
      <Section title="New NFS share">
        <p class="quiet">
          NFS does not ask for a password: every allowed client can read and write all files in the share.
          Enter * to allow all clients.
        </p>
        <Form button="Create share" act={(field, tell) => createShare(field("name"), field("clients"), tell)}>
          <Field label="Share name" name="name" placeholder="documents" />
          <Field label="Allowed clients" name="clients" placeholder="192.0.2.0/24" />
        </Form>
      </Section>
      <Section title="Shares">
        <Shown answer={shares}>
          {([exports, gateways, ingress]) => {
            const [direct] = servingUrls(gateways);
            const url = direct === undefined ? undefined : (commonUrl(ingress) ?? direct);
            return (
              <ul class="lines">
                {exports.length === 0 && <li class="quiet">There are no shares yet.</li>}
                {exports.map(({ pseudo_path, clients, read_only }) => (
                  <li key={pseudo_path} class="row apart">
                    <span>
                      <b>{pseudo_path}</b>{" "}
                      <small>{`${read_only ? "read-only, " : ""}for ${clients.join(", ") || "all clients"}`}</small>
                    </span>
                    {url === undefined ? (
                      <Why
                        subject="nfs"
                        label="Why is this share offline?"
                        title="Where are the NFS gateways?"
                      />
                    ) : (
                      <code>{mountCommand(url, pseudo_path)}</code>
                    )}
                  </li>
                ))}
              </ul>
            );
          }}
        </Shown>
      </Section>
    </>
  );
}

function commonUrl(ingress: PlacedReport): string | undefined {
  const [url] = servingUrls(ingress);
  const port = ingress.wanted?.nfs_port ?? null;
  return url === undefined || port === null ? undefined : `nfs://${new URL(url).hostname}:${port}`;
}

/** Each step looks first, so a second try completes what a closed tab left. */
async function createShare(typed: string, allowed: string, tell: Tell): Promise<void> {
  const folder = typed.replace(/^\/|\/$/g, "");
  const clients = allowed.split(/[\s,;]+/).filter(Boolean);
  if (!folderName.pattern.test(folder)) throw new Refusal("USAGE", folderName.rule);
  // To the API no client means all of them.
  if (clients.length === 0)
    throw new Refusal("USAGE", "enter the allowed clients, or * to allow all clients");
  await assertStorage();
  if ((await call("nfs", {})).wanted === null) {
    const kept = (await call("exports", {})).map(({ pseudo_path }) => pseudo_path).join(", ");
    if (
      kept !== "" &&
      !confirm(`NFS is disabled. Enabling it also makes these existing shares available: ${kept}. Continue?`)
    )
      return;
    // Older macOS and libnfs speak no later version than 4.0.
    const service = { cluster_id: home, count: 1, v4_min_version: 0 };
    await finish(await call("enableNfs", service), (step) => tell(`NFS gateway: ${step}`));
  }
  tell(`creating ${folder} in the file system ${home}`);
  if (!(await call("fileSystems", {})).some(({ name }) => name === home))
    await call("createFileSystem", { name: home });
  const { path } = await call("createFolder", { name: home, folder });
  await call("createExport", { pseudo_path: `/${folder}`, fs: home, path, clients });
}
