import { join } from "node:path";
import { clientSettings } from "#features/access/s3/client-settings.ts";
import { shellWord } from "#ids/shell-word.ts";

export interface S3Target {
  readonly endpoint: string;
  readonly accessKey: string;
  readonly secretKey: string;
  /** The prefix of the buckets that the clients create. */
  readonly bucket: string;
  readonly caFile?: string;
}

/** Runs a script where the clients, Node and this repository are visible. */
export type Shell = (script: string) => Promise<{ readonly stdout: string; readonly stderr: string }>;

const preamble = `set -e; HOME=$(mktemp -d); export HOME AWS_EC2_METADATA_DISABLED=true; trap 'rm -rf "$HOME"' EXIT; cd
unset AWS_CA_BUNDLE`;

/** The script that runs a task of s3-libraries.ts. */
export function libraryScript(task: "sdk" | "uploads", target: S3Target): string {
  const command = [
    process.execPath,
    join(import.meta.dirname, "s3-libraries.ts"),
    task,
    JSON.stringify(target),
  ];
  return `${preamble}\nNODE_EXTRA_CA_CERTS=${target.caFile ?? ""} ${command.map(shellWord).join(" ")}`;
}

/**
 * Has the AWS SDK, the AWS CLI, rclone and restic each create a bucket, write to it, and compare what they read back.
 * rclone and restic use the settings that the product prints.
 * @returns the name and the output of each client that failed
 */
export async function failedS3Clients(shell: Shell, target: S3Target): Promise<string[]> {
  const { endpoint, accessKey, secretKey, bucket, caFile } = target;
  const key = { access_key: accessKey, secret_key: secretKey };
  const printed = clientSettings("remote", key, endpoint, { bucket: `${bucket}-restic` });
  const settings = (name: string): string => printed.find(({ client }) => client === name)?.text ?? "false";
  const trust = (option: string): string => (caFile === undefined ? "" : `${option}=${caFile}`);
  const aws = `aws --endpoint-url ${endpoint} --region eu-central-1 ${trust("--ca-bundle")} s3`;
  const rclone = `rclone --config rclone.conf --s3-region auto --retries 1 ${trust("--ca-cert")}`;
  // The AWS CLI uploads a file of more than 8 MiB in parts.
  const roundTrip = (script: string): string =>
    `${preamble}; head -c 9M /dev/urandom >sent\n${script}\ncmp sent read`;
  const scripts = {
    "AWS SDK": libraryScript("sdk", target),
    "AWS CLI":
      roundTrip(`export AWS_ACCESS_KEY_ID=${shellWord(accessKey)} AWS_SECRET_ACCESS_KEY=${shellWord(secretKey)}
      ${aws} mb s3://${bucket}-aws; ${aws} cp sent s3://${bucket}-aws/; ${aws} cp s3://${bucket}-aws/sent read`),
    rclone: roundTrip(`cat >rclone.conf <<'EOF'\n${settings("rclone")}EOF
      ${rclone} copy sent remote:${bucket}-rclone; ${rclone} cat remote:${bucket}-rclone/sent >read`),
    restic: roundTrip(`export RESTIC_PASSWORD=test AWS_DEFAULT_REGION=us-east-1 ${trust("RESTIC_CACERT")}
      ${settings("restic")}restic backup sent; restic --no-cache dump latest sent >read`),
  };
  const failures: string[] = [];
  for (const [client, script] of Object.entries(scripts)) {
    const { stdout, stderr } = await shell(`${script}\necho finished`);
    if (!stdout.trimEnd().endsWith("finished"))
      failures.push(`${client}: ${stdout.slice(-500)}${stderr.slice(-2000)}`);
  }
  return failures;
}
