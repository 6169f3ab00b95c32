import type { FaultKind } from "../targets/fault-advice.ts";

/** One way in which a backup disk or a server fails, as restic and ssh word it. The first rule that matches applies. */
export type Refusal = {
  readonly url: RegExp;
  /** Its first group, if it has one, is the fault's `key`. */
  readonly text: RegExp;
  /** True if restic would retry for minutes, although no retry can succeed. */
  readonly isRetried?: true;
  /** For a refusal that might be temporary: restic is stopped once its pause between two attempts has grown to this. */
  readonly longestPauseSeconds?: number;
} & (
  | {
      readonly fault: FaultKind;
      readonly cause: string;
      /** True if the server's own words may add something to the cause. */
      readonly quotes?: true;
    }
  // The error of a disk quotes restic, because `isBackupDiskFault` matches that text.
  | { readonly remedy: string; readonly hint: string }
);

const [disk, sftp, s3, server] = [/^\//, /^sftp:/, /^s3:/, /^s(?:ftp|3):/];
const denied = "Access ?Denied|403 Forbidden|not authorized|not entitled|AllAccessDisabled";

export const deletionDenied = new RegExp(
  String.raw`\bRemove(?:Object)?\b.*(?:${denied}|permission denied)`,
  "i",
);
export const undeletableCause = "the server does not allow the cluster to delete files";

/** These explain a failure whatever restic's exit code is. */
export const refusals: readonly Refusal[] = [
  {
    url: disk,
    text: /(?:^Save\(|^List\(key|^(?:Load|Stat)\(<config|unable to open config).*input\/output error/,
    isRetried: true,
    longestPauseSeconds: 5,
    remedy: "The backup disk is failing",
    hint: "Check the disk's cable, reconnect the disk, and run the command again. If the errors continue, replace the disk.",
  },
  {
    url: disk,
    text: /^(?:Save|Remove)\(.*read-only file system/i,
    isRetried: true,
    remedy:
      "The backup disk is read-only. Linux makes a disk read-only after errors, so check `dmesg`, repair the file system, and mount it again",
    hint: "When the disk is writable, run the command again.",
  },
  {
    url: sftp,
    text: /^ssh: .*sent by the remote host is (SHA256:[\w+/]{43})/,
    fault: "host-key",
    cause: "the server identifies itself with a new SSH host key",
  },
  {
    url: sftp,
    text: /^ssh: .*(?:Permission denied \(|Too many authentication failures)/,
    fault: "key-refused",
    cause: "the server does not accept the cluster's SSH key",
  },
  {
    url: sftp,
    text: /^ssh: .*has not answered any request/,
    fault: "hung",
    cause: "the server hangs",
    quotes: true,
  },
  { url: server, text: deletionDenied, fault: "undeletable", cause: undeletableCause },
  {
    url: sftp,
    text: /^Save\(.*SSH_FX_FAILURE/,
    isRetried: true,
    longestPauseSeconds: 30,
    fault: "forbidden",
    cause: "the server refuses to store a file, and does not say why",
  },
  {
    url: sftp,
    text: /(?:^Save\(|^List\(|unable to open|create repository at).*(?:permission denied|read-only file system)/i,
    isRetried: true,
    fault: "forbidden",
    cause: "the server denies access to the folder",
  },
  {
    url: s3,
    text: /^(?:Load|List|Stat)\(.*(?:cap|quota|(?:bandwidth|download|egress|traffic|usage) limit) ?exceeded/i,
    isRetried: true,
    fault: "download-limit",
    cause: "the provider's download limit is reached",
    quotes: true,
  },
  {
    url: s3,
    text: /failed to verify certificate: x509: /,
    isRetried: true,
    fault: "certificate",
    cause: "the server's TLS certificate is not trusted",
    quotes: true,
  },
  {
    url: s3,
    text: /RequestTimeTooSkewed|difference between the request time and/i,
    isRetried: true,
    fault: "clock",
    cause: "the server's clock differs too much from the cluster's",
  },
  {
    url: s3,
    text: /Expired(?:Token|AccessKey)|\b(?:token|key|credentials?)\b[\w ]{0,40} expired/i,
    isRetried: true,
    fault: "credentials",
    cause: "the access key has expired",
  },
  {
    url: s3,
    text: /signature we calculated does not match|SignatureDoesNotMatch|access key id .* does not exist|InvalidAccessKeyId/i,
    isRetried: true,
    fault: "credentials",
    cause: "the server does not accept the access key or the secret key",
  },
  {
    url: s3,
    // The answer to a HEAD request has no text.
    text: /^Stat\(<config.*400 Bad Request/,
    isRetried: true,
    longestPauseSeconds: 2,
    fault: "credentials",
    cause: "the server rejects the request, as it does for an expired key or a wrong region",
  },
  {
    url: s3,
    text: /InvalidObjectState|not valid for the (?:object's (?:storage class|access tier)|current state of the object)/i,
    isRetried: true,
    fault: "archived",
    cause: "the provider has moved backups to an archive, from which they cannot be read",
  },
  {
    url: s3,
    text: new RegExp(`${denied}|UserSuspended`, "i"),
    isRetried: true,
    fault: "denied",
    cause: "the server denies access to the bucket",
    quotes: true,
  },
];

const offline = (text: RegExp, cause: string): Refusal => ({ url: server, text, fault: "offline", cause });

/** These explain a failure only if nothing else does, because restic may have got past them by trying again. */
export const outages: readonly Refusal[] = [
  offline(/Could not resolve hostname|no such host|dial tcp: lookup /, "the server's name was not found"),
  offline(/connection refused/i, "the server refuses connections"),
  offline(/no route to host|network is unreachable/i, "the server cannot be reached"),
  offline(/timed out|i\/o timeout|not responding|handshake timeout/i, "the server does not answer"),
  offline(
    /connection (?:lost|reset|closed)|broken pipe|ssh command exited/i,
    "the server has closed the connection",
  ),
  {
    url: sftp,
    text: /^ssh: (?!subsystem)/,
    fault: "offline",
    cause: "the SSH connection failed",
    quotes: true,
  },
  {
    url: sftp,
    text: /unable to start the sftp session/,
    fault: "no-sftp",
    cause: "the server does not offer SFTP",
  },
  {
    url: s3,
    text: /^Save\(\S+\) failed: /,
    fault: "denied",
    cause: "the server refuses to store a file",
    quotes: true,
  },
];
