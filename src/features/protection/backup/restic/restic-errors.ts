import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { toSee } from "#health/text.ts";
import { type Fault, fault as faultSchema } from "../contract.ts";
import type { FaultKind } from "../targets/fault-advice.ts";
import { deletionDenied, outages, type Refusal, refusals } from "./refusals.ts";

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

const uploadDenied = /PutObject: Access ?Denied/;

/** Whether the server may have denied an upload only because of its signature (see `signatureV2Credentials`). */
export function isDeniedOverHttp(url: string, error: unknown): boolean {
  return (
    url.startsWith("s3:http:") && isMicrocephError(error) && uploadDenied.test(String(error.data.output))
  );
}

/** Whether restic could not remove its own lock. It then still succeeds. */
export function isLockLeftBehind(complaint: string): boolean {
  return /^(?:Remove\(<lock|error while unlocking)/.test(complaint) && deletionDenied.test(complaint);
}

/** The error of a server whose fault is known. `useRepository` adds the advice. */
export function serverFault(
  url: string,
  cause: string,
  fault: Fault & { readonly kind: FaultKind },
  output?: string,
): MicrocephError {
  return new MicrocephError("BACKUP_TARGET_UNREACHABLE", `cannot use ${url}: ${cause}`, {
    data: { fault, ...(output && { output }) },
  });
}

export function faultIn(error: unknown): Fault | undefined {
  return isMicrocephError(error) ? faultSchema.safeParse(error.data.fault).data : undefined;
}

/** A complaint without the request that restic or ssh has made. */
function serverWords(complaint: string): string {
  return complaint
    .replace(/^ssh: |^\w+\([^)]*\)(?: failed)?: /, "")
    .replace(/^.*(?:client\.\w+|Stat|x509): /, "")
    .replace(/\.$/, "");
}

/** The error of the first rule that matches one of the complaints. */
function explained(
  rules: readonly Refusal[],
  url: string,
  own: readonly string[],
): MicrocephError | undefined {
  for (const rule of rules.filter((one) => one.url.test(url))) {
    const complaint = own.find((text) => rule.text.test(text));
    if (complaint === undefined) continue;
    if ("remedy" in rule) {
      const text = `cannot use ${url}: ${complaint.replace(/\.$/, "")}. ${rule.remedy}`;
      return new MicrocephError("BACKUP_TARGET_UNREACHABLE", text, { hint: rule.hint });
    }
    const key = rule.text.exec(complaint)?.[1];
    const cause = rule.quotes ? `${rule.cause} (${serverWords(complaint)})` : rule.cause;
    return serverFault(url, cause, { kind: rule.fault, ...(key && { key }) }, own.join(" | "));
  }
  return undefined;
}

/** A server has failed, and no refusal explains why. */
function outage(url: string, own: readonly string[]): MicrocephError {
  // restic reports its own end like this when it is stopped while it waits for the server.
  const last = own.findLast((one) => !/context canceled|^signal \w+ received/.test(one));
  const cause = last ? `the server reports an error (${serverWords(last)})` : "the server does not answer";
  return explained(outages, url, own) ?? serverFault(url, cause, { kind: "offline" }, own.join(" | "));
}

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
  // restic's complaints then concern the mount, but can read like a refusal by the target.
  if (isMicrocephError(error, "CEPHFS_SESSION_LOST")) return error;
  const details = complaints.join(" | ");
  const own = complaints.filter((text) => !isAboutSource(text) && !isRateLimit(url, text));
  const local = own.find((text) => text.includes(localDirectory) && (full.test(text) || readOnly.test(text)));
  if (local !== undefined) {
    const state = full.test(local) ? "full" : "read-only";
    return new MicrocephError("PROGRAM_FAILED", `this member's system disk is ${state}: ${local}`, {
      hint: "Free some space in the file system of the state directory, or repair it, and run the command again.",
    });
  }
  const isServer = !url.startsWith("/");
  const exitCode = exitCodeOf(error);
  // A backup that lacks files has been stored, and its complaints quote names, which can contain any words.
  const isStored = isServer && exitCode === exitCodes.incomplete;
  const refusal = explained(refusals, url, isStored ? own.filter((text) => text.startsWith("Remove(")) : own);
  if (refusal !== undefined) return refusal;
  if (isMicrocephError(error, "DEADLINE_EXCEEDED")) {
    if (isServer) return outage(url, own);
    const text = `${url} did not answer in time${details === "" ? "" : `: ${details}`}`;
    return new MicrocephError("BACKUP_TARGET_UNREACHABLE", text);
  }
  // The repository cancels restic after a final refusal.
  if (!isMicrocephError(error, "PROGRAM_FAILED") && !isMicrocephError(error, "CANCELLED")) return error;
  const options = { data: { exitCode } };
  if (error.data.signal === "SIGKILL" || exitCode === killedInShell) {
    return new MicrocephError(
      "PROGRAM_FAILED",
      "restic was killed, probably because this member ran out of memory",
      {
        ...options,
        hint: toSee("how this member's memory is divided", "showMemory"),
      },
    );
  }
  const reason = details === "" ? error.message.replace(/^nice /, "restic ") : details;
  switch (exitCode) {
    case exitCodes.wrongPassword:
      return new MicrocephError("BACKUP_PASSPHRASE_WRONG", `the passphrase does not open ${url}`, options);
    case exitCodes.noRepository:
      return new MicrocephError("BACKUP_TARGET_UNREACHABLE", `there is no repository at ${url}`, {
        data: { exitCode, ...(isServer && { fault: { kind: "missing" } }) },
      });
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
  if (isFull) {
    const lacksLock = own.some((text) => /^Save\(<lock/.test(text) && full.test(text));
    return new MicrocephError("PROGRAM_FAILED", reason, { data: { exitCode, isFull, lacksLock } });
  }
  if (own.some((text) => unreachable.test(text))) {
    if (isServer) return outage(url, own);
    return new MicrocephError("BACKUP_TARGET_UNREACHABLE", `cannot use ${url}: ${reason}`, options);
  }
  const requests = own.filter((text) => /^(?:ssh[: ]|(?:Load|Save|List|Stat|Remove)\()/.test(text));
  return explained(outages, url, requests) ?? new MicrocephError("PROGRAM_FAILED", reason, options);
}

/** For operations that write to the repository. During a restore, the same messages mean that the cluster is full. */
export function asFullTarget(error: unknown, url: string): unknown {
  if (!isMicrocephError(error, "PROGRAM_FAILED") || error.data.isFull !== true) return error;
  const kind: FaultKind = error.data.lacksLock === true ? "no-space-for-lock" : "full";
  const cause = /quota|cap exceeded/i.test(error.message) ? "its quota is exceeded" : "no space is left";
  return new MicrocephError("BACKUP_TARGET_FULL", `${url} is full: ${cause}`, {
    cause: error,
    data: { fault: { kind }, output: error.message },
  });
}

/** Whether an error concerns the whole target, so that no other source can succeed either. */
export function concernsTarget(error: unknown): boolean {
  return isMicrocephError(error) && /^BACKUP_(?:TARGET|PASSPHRASE)_/.test(error.code);
}
