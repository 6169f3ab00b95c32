import { shellWord } from "#ids/shell-word.ts";
import type { S3User } from "./contract.ts";

// The CLI and the web page both show these settings.

export interface Snippet {
  readonly client: string;
  /** The client's name, a colon, and where the text belongs. */
  readonly title: string;
  readonly text: string;
}

export interface SettingsOptions {
  /** The lines of the certificate with which clients verify an HTTPS endpoint, if the system does not trust it. */
  readonly authority?: readonly string[] | undefined;
  /** The bucket for restic's repository. By default, restic creates one that is named after the user. */
  readonly bucket?: string | undefined;
}

type S3Key = S3User["keys"][number];

const directory = "$HOME/.config/microceph";

function snippet(client: string, place: string, lines: readonly string[]): Snippet {
  return { client, title: `${client}: ${place}`, text: `${lines.join("\n")}\n` };
}

/** Each file is named after its endpoint, so that the settings for two clusters do not collide. */
function fileFor(endpoint: string, suffix: string): string {
  return `"${directory}/${new URL(endpoint).host.replace(/[^\w.-]/g, "_")}${suffix}"`;
}

function authorityFile(endpoint: string, { authority }: SettingsOptions): string | null {
  return authority !== undefined && endpoint.startsWith("https:") ? fileFor(endpoint, ".crt") : null;
}

/** What each client needs, for its shell or its configuration file. */
export function clientSettings(
  user: string,
  key: S3Key,
  endpoint: string,
  options: SettingsOptions = {},
): Snippet[] {
  const { host, protocol } = new URL(endpoint);
  const trusted = authorityFile(endpoint, options);
  // rclone permits only these characters in the name of a remote.
  const remote = user.replace(/[^\p{L}\p{N}_.+@ -]/gu, "_");
  const certificate = snippet("certificate", "paste these lines into a shell first", [
    `mkdir -p "${directory}"`,
    `cat >${trusted} <<'EOF'`,
    ...(options.authority ?? []),
    "EOF",
  ]);
  return [
    ...(trusted === null ? [] : [certificate]),
    snippet("awscli", "paste these lines into a shell", [
      `export AWS_ACCESS_KEY_ID=${key.access_key}`,
      `export AWS_SECRET_ACCESS_KEY=${key.secret_key}`,
      "export AWS_DEFAULT_REGION=default",
      // The variable AWS_CA_BUNDLE would also affect rclone, and older versions of rclone fail with it.
      `aws --endpoint-url ${endpoint}${trusted === null ? "" : ` --ca-bundle ${trusted}`} s3 ls`,
    ]),
    snippet("s3cmd", "~/.s3cfg", [
      ...(trusted === null ? [] : [`# Run: s3cmd --ca-certs ${trusted} ls`]),
      "[default]",
      `access_key = ${key.access_key}`,
      `secret_key = ${key.secret_key}`,
      `host_base = ${host}`,
      `host_bucket = ${host}`,
      `use_https = ${protocol === "https:" ? "True" : "False"}`,
    ]),
    snippet("rclone", "~/.config/rclone/rclone.conf", [
      ...(trusted === null ? [] : [`# Run: rclone --ca-cert ${trusted} lsd '${remote}:'`]),
      `[${remote}]`,
      "type = s3",
      "provider = Ceph",
      `access_key_id = ${key.access_key}`,
      `secret_access_key = ${key.secret_key}`,
      `endpoint = ${endpoint}`,
    ]),
    snippet("restic", "paste these lines into a shell", [
      ...(protocol === "https:"
        ? [`export AWS_ACCESS_KEY_ID=${key.access_key}`, `export AWS_SECRET_ACCESS_KEY=${key.secret_key}`]
        : resticOverHttp(key, endpoint)),
      ...(trusted === null ? [] : [`export RESTIC_CACERT=${trusted}`]),
      `export RESTIC_REPOSITORY=${shellWord(`s3:${endpoint}/${options.bucket ?? resticBucket(user)}`)}`,
      "restic init",
    ]),
  ];
}

function resticBucket(user: string): string {
  return `restic-${user.toLowerCase().replace(/[^a-z0-9]+/g, "-")}`.slice(0, 63).replace(/-+$/, "");
}

function resticOverHttp(key: S3Key, endpoint: string): string[] {
  const file = fileFor(endpoint, `-${key.access_key.replace(/\W/g, "_")}.json`);
  return [
    `mkdir -p "${directory}"`,
    `(umask 077; cat >${file}) <<'EOF'`,
    signatureV2Credentials(key),
    "EOF",
    // restic would prefer these sources of keys.
    "unset AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY",
    "export AWS_SHARED_CREDENTIALS_FILE=/dev/null",
    `export MINIO_SHARED_CREDENTIALS_FILE=${file}`,
  ];
}

/**
 * The contents of a file for MINIO_SHARED_CREDENTIALS_FILE, with which restic signs its requests with version 2 of S3's
 * signatures. With version 4 over plain HTTP, restic's library does not sign the header Content-Type (minio-go issue
 * 2300), and Ceph 19.2.6 and 20.2.4 then deny every upload (Ceph issue 79674). Ceph's option `rgw_sigv4_insecure` is no
 * alternative, because it lets the holder of a presigned URL read other objects (CVE-2026-54330).
 */
export function signatureV2Credentials({ access_key: accessKey, secret_key: secretKey }: S3Key): string {
  return JSON.stringify({ version: "10", aliases: { s3: { accessKey, secretKey, api: "S3v2" } } });
}

/** What the client `swift` needs (swift(1)). */
export function swiftSettings(
  { user, secret_key }: S3User["swift_keys"][number],
  endpoint: string,
  options: SettingsOptions,
): Snippet {
  const trusted = authorityFile(endpoint, options);
  return snippet("swift", "paste these lines into a shell", [
    `export ST_AUTH=${endpoint}/auth/v1.0`,
    `export ST_USER=${shellWord(user)}`,
    `export ST_KEY=${secret_key}`,
    // A gateway answers with its own port, which differs from the port at the virtual IP.
    `export OS_STORAGE_URL=${endpoint}/swift/v1`,
    ...(trusted === null ? [] : [`export OS_CACERT=${trusted}`]),
    "swift list",
  ]);
}
