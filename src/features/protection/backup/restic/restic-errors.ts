import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";

/** restic's exit codes (https://restic.readthedocs.io/en/stable/075_scripting.html#exit-codes). */
export const exitCodes = { incomplete: 3, noRepository: 10, locked: 11, wrongPassword: 12 } as const;

/** The exit code with which a shell reports that its program was killed by SIGKILL. */
const killedInShell = 137;

const full =
  /no space left on device|quota ?exceeded|StorageFull|Insufficient ?Storage|storage cap exceeded|minimum free (?:drive|disk) threshold/i;
/** Some providers call a limit on the rate of requests a quota. restic's retries outlast such a limit. */
const rateLimit =
  /per[ _-]?(?:\d+[ _-]?)?(?:minute|second)|rate[ _-]?limit|request rate|too ?many ?requests|slow ?down/i;
const readOnly = /read-only file system/i;
const unreachable =
  /unable to open (?:config file|repository)|create repository at|unable to start the sftp session|connection (?:lost|refused|reset)|no such host|no route to host|i\/o timeout/i;

interface Refusal {
  readonly url: RegExp;
  readonly text: RegExp;
  readonly remedy: string;
  readonly hint?: string;
  /** True if restic would retry for minutes, although no retry can succeed. */
  readonly isRetried?: true;
  /** For a refusal that might be temporary: restic is stopped once its pause between two attempts has grown to this. */
  readonly longestPauseSeconds?: number;
}

const uploadDenied = /PutObject: Access ?Denied/;

/** Whether the server may have denied an upload only because of its signature (see `signatureV2Credentials`). */
export function isDeniedOverHttp(url: string, error: unknown): boolean {
  return url.startsWith("s3:http:") && isMicrocephError(error) && uploadDenied.test(error.message);
}

/** Refusals of a disk or server, each with its remedy. The first rule that matches applies. */
const refusals: readonly Refusal[] = [
  {
    url: /^\//,
    text: /(?:^Save\(|^List\(key|^(?:Load|Stat)\(<config|unable to open config).*input\/output error/,
    isRetried: true,
    longestPauseSeconds: 5,
    remedy: "The backup disk is failing",
    hint: "Check the disk's cable, reconnect the disk, and run the command again. If the errors continue, replace the disk.",
  },
  {
    url: /^s3:/,
    text: /^(?:Load|List|Stat)\(.*(?:cap|quota|(?:bandwidth|download|egress|traffic|usage) limit) ?exceeded/i,
    isRetried: true,
    remedy:
      "The provider's download limit is reached. Raise that limit, or wait until the provider resets it",
  },
  {
    url: /^/,
    text: /^(?:Save|Remove)\(.*read-only file system/i,
    isRetried: true,
    remedy:
      "The backup disk is read-only. Linux makes a disk read-only after errors, so check `dmesg`, repair the file system, and mount it again",
  },
  {
    url: /^sftp:/,
    text: /^Save\(.*SSH_FX_FAILURE/,
    isRetried: true,
    longestPauseSeconds: 30,
    remedy:
      "The server refuses to store a file, and SFTP does not say why. Check whether the user's quota is exceeded, or the server's disk is read-only",
  },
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

/** Only S3 has such limits. The errors of other targets contain paths, which can contain any words. */
function isRateLimit(url: string, complaint: string): boolean {
  return url.startsWith("s3:") && rateLimit.test(complaint);
}

/** Whether restic announces another attempt of a request, although none of its attempts will succeed. */
export function isFinalRefusal(url: string, complaint: string): boolean {
  const pause = /returned error, retrying after (?:(\d+)m(?=\d))?(?:([\d.]+)s)?/.exec(complaint);
  if (pause === null || isAboutSource(complaint) || isRateLimit(url, complaint)) return false;
  const seconds = 60 * Number(pause[1] ?? 0) + Number(pause[2] ?? 0);
  return (
    full.test(complaint) ||
    readOnly.test(complaint) ||
    refusals.some(
      (rule) =>
        rule.isRetried &&
        rule.url.test(url) &&
        rule.text.test(complaint) &&
        seconds >= (rule.longestPauseSeconds ?? 0),
    )
  );
}

/** A complaint without restic's announcement of another attempt. */
export function withoutRetry(complaint: string): string {
  return complaint.replace(/ returned error, retrying after \S+/, ":");
}

/**
 * What a complaint says about the stored data:
 * - `corrupt`: restic has read data, and the data is wrong.
 * - `missing`: a file is absent or unreadable. That is damage, unless the whole disk has gone.
 * - `interrupted`: restic could not get at the data.
 * - `unexplained`: restic reports a failure of the data, which may be the consequence of an interruption.
 */
export type Finding = "corrupt" | "missing" | "interrupted" | "unexplained";

const findings: readonly (readonly [Finding, RegExp])[] = [
  ["interrupted", /check successful on second attempt/],
  [
    "corrupt",
    /ciphertext verification failed|unexpected pack id|(?:invalid|wrong) data returned|unexpected file size|not contained in index/,
  ],
  [
    "missing",
    /(?:file|key|\w{8}:) does not exist|no such file or directory|input\/output error|file is too short|not found in (?:index|repository)/i,
  ],
  // ext4 and XFS report their own corruption with the first two texts. SFTP has only "Failure" for a bad sector.
  ["missing", /structure needs cleaning|: bad message|SSH_FX_FAILURE/],
  ["interrupted", /^(?:Load|List|Stat)\(|download error|circuit breaker open/],
  ["unexplained", /repository contains errors|cannot dump file|loading (?:tree|snapshot)/],
];

/** @param localDirectory the directory of restic's cache, whose faults say nothing about the repository */
export function findingOf(complaint: string, localDirectory: string): Finding | null {
  if (isAboutSource(complaint) || /returned error, retrying after|operation successful after/.test(complaint))
    return null;
  const finding = findings.find(([, text]) => text.test(complaint))?.[0] ?? null;
  return finding === "missing" && complaint.includes(localDirectory) ? "interrupted" : finding;
}

/** Whether a complaint is the first line that the Go runtime prints when restic crashes. */
export function isPanic(complaint: string): boolean {
  return complaint.startsWith("panic: ");
}

export function hasCrashed(error: unknown): boolean {
  return isMicrocephError(error) && error.data.hasCrashed === true;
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
  const own = complaints.filter((text) => !isAboutSource(text) && !isRateLimit(url, text));
  const local = own.find((text) => text.includes(localDirectory) && (full.test(text) || readOnly.test(text)));
  if (local !== undefined) {
    const state = full.test(local) ? "full" : "read-only";
    return new MicrocephError("PROGRAM_FAILED", `this member's system disk is ${state}: ${local}`, {
      hint: "Free some space in the file system of the state directory, or repair it, and run the command again.",
    });
  }
  for (const rule of refusals.filter((one) => one.url.test(url))) {
    const refusal = own.find((text) => rule.text.test(text))?.replace(/\.$/, "");
    const text = `cannot use ${url}: ${refusal}. ${rule.remedy}`;
    if (refusal !== undefined) return new MicrocephError("BACKUP_TARGET_UNREACHABLE", text, rule);
  }
  if (isMicrocephError(error, "DEADLINE_EXCEEDED")) {
    const text = `${url} did not answer in time${details === "" ? "" : `: ${details}`}`;
    return new MicrocephError("BACKUP_TARGET_UNREACHABLE", text);
  }
  // The repository cancels restic after a final refusal.
  if (!isMicrocephError(error, "PROGRAM_FAILED") && !isMicrocephError(error, "CANCELLED")) return error;
  const exitCode = exitCodeOf(error);
  const options = { data: { exitCode } };
  if (error.data.signal === "SIGKILL" || exitCode === killedInShell) {
    return new MicrocephError(
      "PROGRAM_FAILED",
      "restic was killed, probably because this member ran out of memory",
      {
        ...options,
        hint: "Run `microceph memory` to see how this member's memory is divided.",
      },
    );
  }
  const reason = details === "" ? error.message.replace(/^nice /, "restic ") : details;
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
      return new MicrocephError("BACKUP_INCOMPLETE", `some files could not be read: ${reason}`, {
        data: { exitCode, namesFiles: true },
      });
  }
  const isFull = own.some((text) => full.test(text));
  const panic = own.find(isPanic);
  if (!isFull && panic !== undefined)
    return new MicrocephError("PROGRAM_FAILED", `restic has crashed: ${panic}`, {
      data: { exitCode, hasCrashed: true },
    });
  if (!isFull && own.some((text) => unreachable.test(text)))
    return new MicrocephError("BACKUP_TARGET_UNREACHABLE", `cannot use ${url}: ${reason}`, options);
  return new MicrocephError("PROGRAM_FAILED", reason, { data: { exitCode, isFull } });
}

/** For operations that write to the repository. During a restore, the same messages mean that the cluster is full. */
export function asFullTarget(error: unknown, url: string): unknown {
  if (!isMicrocephError(error, "PROGRAM_FAILED") || error.data.isFull !== true) return error;
  return new MicrocephError("BACKUP_TARGET_FULL", `${url} is full: ${error.message}`, { cause: error });
}

/** Whether an error concerns the whole target, so that no other source can succeed either. */
export function concernsTarget(error: unknown): boolean {
  return isMicrocephError(error) && /^BACKUP_(?:TARGET|PASSPHRASE)_/.test(error.code);
}
