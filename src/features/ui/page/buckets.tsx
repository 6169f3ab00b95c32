import type { VNode } from "preact";
import { bytes, counted } from "../../../cli/render/words.ts";
import { bucketName } from "../../s3/bucket-name.ts";
import type { S3Bucket } from "../../s3/contract.ts";
import type { StatusReport } from "../../status/contract.ts";
import { call, finish, Refusal } from "./api.ts";
import { type Tell, useAnswer } from "./hooks.ts";
import { Field, Form, Opener, Section, Shown } from "./parts.tsx";
import { assertStorage, servingUrls } from "./serving.ts";

export function Buckets({ status }: { readonly status: StatusReport }): VNode {
  const buckets = useAnswer(listBuckets, 30);
  return (
    <>
      <Section title="New S3 bucket">
        <p class="quiet">
          Creating the first bucket also starts the S3 gateways, on port 80. Each new owner gets their own
          access keys.
        </p>
        <Form
          button="Create bucket"
          act={(field, tell) => createBucket(field("name"), field("owner"), status, tell)}
        >
          <Field label="Bucket name" name="name" placeholder="photos" />
          <Field label="Owner" name="owner" placeholder="alice" />
        </Form>
      </Section>
      <Section title="Buckets">
        <Shown answer={buckets}>
          {(all) => (
            <ul class="lines">
              {all.length === 0 && <li class="quiet">There are no buckets yet.</li>}
              {all.map(({ name, owner, objects, bytes: size }) => (
                <li key={`${owner}/${name}`} class="row apart">
                  <span>
                    <b>{name}</b>{" "}
                    <small>{`${owner} · ${counted(objects, "object")} · ${bytes(size, " ")}`}</small>
                  </span>
                  <Opener label="Show keys" title={`S3 client settings for ${name}`}>
                    <Keys owner={owner} />
                  </Opener>
                </li>
              ))}
            </ul>
          )}
        </Shown>
      </Section>
    </>
  );
}

function Keys({ owner }: { readonly owner: string }): VNode {
  const user = useAnswer(() => call("s3User", { user: owner }), 60);
  return (
    <Shown answer={user}>
      {({ endpoints, keys: [key] }) => (
        <dl>
          {Object.entries({
            Endpoint: endpoints[0],
            "Access key": key?.access_key,
            "Secret key": key?.secret_key,
            Addressing: "path style",
          }).map(([term, value]) => (
            <div key={term}>
              <dt>{term}</dt>
              <dd>
                <code>{value ?? "none"}</code>
              </dd>
            </div>
          ))}
        </dl>
      )}
    </Shown>
  );
}

async function listBuckets(): Promise<readonly S3Bucket[]> {
  const [gateways, { pools }] = await Promise.all([call("gateways", {}), call("capacity", {})]);
  // With the gateways' pools but no gateway there may be buckets: then the daemon says why it lists none.
  const never = servingUrls(gateways).length === 0 && !pools.some(({ pool }) => pool === ".rgw.root");
  return never ? [] : call("s3Buckets", {});
}

/** Each step looks first, so a second try completes what a closed tab left. */
async function createBucket(name: string, owner: string, status: StatusReport, tell: Tell): Promise<void> {
  if (!bucketName.pattern.test(name)) throw new Refusal("USAGE", bucketName.rule);
  await assertStorage();
  const gateways = await call("gateways", {});
  if (gateways.nodes.length === 0) {
    const count = gateways.wanted?.count || Math.min(2, status.members.length);
    await finish(await call("enableGateway", { count }), (step) => tell(`S3 gateway: ${step}`));
  }
  tell(`creating ${name} for ${owner}`);
  if (!(await call("s3Users", {})).some((user) => user.name === owner))
    await call("createS3User", { name: owner });
  await call("createS3Bucket", { name, owner });
}
