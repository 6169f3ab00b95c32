import { isMicrocephError, MicrocephError } from "../../../errors/microceph-error.ts";

/** restic's exit codes (https://restic.readthedocs.io/en/stable/075_scripting.html#exit-codes). */
export const exitCodes = { incomplete: 3, noRepository: 10, locked: 11, wrongPassword: 12 } as const;

const full = /no space left on device|QuotaExceeded|StorageFull|InsufficientStorage|storage cap exceeded/i;
const unreachable =
  /unable to open (?:config file|repository)|create repository at|unable to start the sftp session|connection (?:lost|refused|reset)|no such host|no route to host|i\/o timeout/i;

interface Refusal {
  readonly url: RegExp;
  readonly text: RegExp;
  readonly remedy: string;
  /** True if restic would retry for minutes, although no retry can succeed. */
  readonly isRetried?: true;
}

const uploadDenied = /PutObject: Access ?Denied/;

/** Whether the server may have denied an upload only because of its signature (see `signatureV2Credentials`). */
export function isDeniedOverHttp(url: string, error: unknown): boolean {
  return url.startsWith("s3:http:") && isMicrocephError(error) && uploadDenied.test(error.message);
}

/** Refusals of an S3 service, each with its remedy. The first rule that matches applies. */
const s3Refusals: readonly Refusal[] = [
  {
    url: /^s3:/,
    text: /failed to verify certificate: x509: /,
    isRetried: true,
    remedy:
      "The server's TLS certificate is not trusted. Use the host name that the certificate lists. If the certificate is self-signed or from a private CA, copy it to /usr/local/share/ca-certificates/NAME.crt on every member, and run `update-ca-certificates`",
  },
  {
    url: /^s3:/,
    text: /signature we calculated does not match|SignatureDoesNotMatch|access key id .* does not exist|InvalidAccessKeyId/i,
    isRetried: true,
    remedy: "The server does not accept the access key or the secret key",
  },
  { url: /^s3:/, text: /Access ?Denied/, remedy: "Check the key, and its permissions for the bucket" },
];

/** The programs that read a source print the same messages about the cluster as restic does about the target. */
function isAboutSource(complaint: string): boolean {
  return /^(?:subprocess \S+|helper|rbd): /.test(complaint);
}

/** Whether restic's message is a refusal that none of its retries will overcome. */
export function isFinalRefusal(url: string, complaint: string): boolean {
  return (
    !isAboutSource(complaint) &&
    s3Refusals.some((rule) => rule.isRetried && rule.url.test(url) && rule.text.test(complaint))
  );
}

export function exitCodeOf(error: unknown): unknown {
  return isMicrocephError(error) ? error.data.exitCode : undefined;
}

/** Gives a failure of restic its code. `complaints` are the messages that restic and its subprocesses printed. */
export function resticFailure(
  error: unknown,
  { url, localDirectory }: { readonly url: string; readonly localDirectory: string },
  complaints: readonly string[],
): unknown {
  const details = complaints.join(" | ");
  const own = complaints.filter((text) => !isAboutSource(text));
  for (const rule of s3Refusals.filter((one) => one.url.test(url))) {
    const refusal = own.find((text) => rule.text.test(text))?.replace(/\.$/, "");
    if (refusal !== undefined)
      return new MicrocephError("BACKUP_TARGET_UNREACHABLE", `cannot use ${url}: ${refusal}. ${rule.remedy}`);
  }
  if (isMicrocephError(error, "DEADLINE_EXCEEDED")) {
    const text = `${url} did not answer in time${details === "" ? "" : `: ${details}`}`;
    return new MicrocephError("BACKUP_TARGET_UNREACHABLE", text);
  }
  if (!isMicrocephError(error, "PROGRAM_FAILED")) return error;
  const exitCode = exitCodeOf(error);
  const options = { data: { exitCode } };
  const reason = details === "" ? error.message : details;
  switch (exitCode) {
    case exitCodes.wrongPassword:
      return new MicrocephError("BACKUP_PASSPHRASE_WRONG", `the passphrase does not open ${url}`, options);
    case exitCodes.noRepository:
      return new MicrocephError("BACKUP_TARGET_UNREACHABLE", `there is no repository at ${url}`, options);
    case exitCodes.locked:
      return new MicrocephError(
        "BACKUP_TARGET_LOCKED",
        `another program is using ${url}: ${reason}`,
        options,
      );
    case exitCodes.incomplete:
      return new MicrocephError("BACKUP_INCOMPLETE", `some files could not be read: ${reason}`, options);
  }
  const isFull = own.some((text) => full.test(text) && !text.includes(localDirectory));
  if (!isFull && own.some((text) => unreachable.test(text)))
    return new MicrocephError("BACKUP_TARGET_UNREACHABLE", `cannot use ${url}: ${reason}`, options);
  return new MicrocephError("PROGRAM_FAILED", reason, { data: { exitCode, isFull } });
}

/** For operations that write to the repository. During a restore, the same messages mean that the cluster is full. */
export function asFullTarget(error: unknown, url: string): unknown {
  if (!isMicrocephError(error, "PROGRAM_FAILED") || error.data.isFull !== true) return error;
  return new MicrocephError("BACKUP_TARGET_FULL", `${url} is full`, { cause: error });
}

/** Whether an error concerns the whole target, so that no other source can succeed either. */
export function concernsTarget(error: unknown): boolean {
  return isMicrocephError(error) && /^BACKUP_(?:TARGET|PASSPHRASE)_/.test(error.code);
}
