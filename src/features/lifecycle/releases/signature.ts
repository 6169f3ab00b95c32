import { readFile, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { MicrocephError } from "#errors/microceph-error.ts";
import { withTemporaryFile } from "#files/temporary-file.ts";
import { isInstalled } from "#process/is-installed.ts";
import { runProgram } from "#process/run-program.ts";
import { listEntryOf } from "./channels.ts";
import type { SignedIndex } from "./contract.ts";

/** sqv's tolerance for the signer's clock. */
const clockToleranceMs = 30 * 60_000;

const faults = {
  invalid: "was changed, or was not signed with the trusted key",
  revoked: "was signed with a key that has been revoked",
  expired: "was signed with a key that has expired",
  future:
    "has a signature that is dated in the future. Correct this member's clock, or correct the publisher's clock and publish again",
} as const;
type Fault = keyof typeof faults;

export interface VerifiedIndex {
  readonly signedAt: string;
  readonly list: { readonly sha256: string; readonly size: number };
}

/**
 * Verifies a channel's `InRelease` with a keyring in base64. Only the text that the verifier prints is read, because the
 * file may have unsigned text around it. Throws UPDATE_UNVERIFIED.
 */
export async function verifyIndex(
  { channel, inRelease }: Omit<SignedIndex, "list">,
  key: string,
  stateDir: string,
  signal: AbortSignal,
): Promise<VerifiedIndex> {
  const refuse = (reason: string): MicrocephError =>
    new MicrocephError("UPDATE_UNVERIFIED", `the index of the channel ${channel} ${reason}`);
  // An index is plain ASCII, and verifiers have mishandled control characters.
  if (!/^[\n -~]+$/.test(inRelease)) throw refuse(faults.invalid);
  const text = await withTemporaryFile(stateDir, inRelease, async (file) => {
    const [keyring, output] = [`${file}.gpg`, `${file}.text`];
    await writeFile(keyring, key, "base64");
    // apt depends on gpgv in Debian 12 and Ubuntu, and on sqv in Debian 13.
    const verify = isInstalled("gpgv") || !isInstalled("sqv") ? verifyWithGpgv : verifyWithSqv;
    const fault = await verify(file, ["--keyring", keyring, "--output", output], signal);
    if (fault !== null) throw refuse(faults[fault]);
    return readFile(output, "utf8");
  });
  const field = (name: string): string => new RegExp(`^${name}: (.+)$`, "m").exec(text)?.[1] ?? "";
  const [list, date] = [listEntryOf(text), Date.parse(field("Date"))];
  if (field("Origin") !== "MicroCeph Mesh" || list === null || Number.isNaN(date))
    throw refuse("does not describe releases of MicroCeph Mesh");
  if (field("Suite") !== channel) throw refuse(`was signed for the channel ${field("Suite")}`);
  return { signedAt: new Date(date).toISOString(), list };
}

const verifierOptions = { deadlineMs: 30_000, okCodes: [0, 1, 2] };

/**
 * gpgv exits with 0 for a revoked key and for any date, so its status lines decide (GnuPG, doc/DETAILS). An accepted
 * index from the future would make every correctly dated index look like a replay.
 */
async function verifyWithGpgv(
  file: string,
  args: readonly string[],
  signal: AbortSignal,
): Promise<Fault | null> {
  const own = [
    "--homedir",
    dirname(file),
    "--weak-digest",
    "SHA1",
    "--ignore-time-conflict",
    "--status-fd",
    "1",
  ];
  const { exitCode, stdout } = await runProgram("gpgv", [...own, ...args, file], {
    ...verifierOptions,
    signal,
  });
  if (/^\[GNUPG:\] (?:REVKEYSIG|KEYREVOKED)/m.test(stdout)) return "revoked";
  // A key that is both expired and revoked may be reported only as expired.
  if (/^\[GNUPG:\] EXPKEYSIG /m.test(stdout)) return "expired";
  const seconds = /^\[GNUPG:\] VALIDSIG \S+ \S+ (\d+) /m.exec(stdout)?.[1];
  if (exitCode !== 0 || seconds === undefined || !/^\[GNUPG:\] GOODSIG /m.test(stdout)) return "invalid";
  return Number(seconds) * 1000 > Date.now() + clockToleranceMs ? "future" : null;
}

/** Only the exit status decides. sqv's messages merely select the explanation. */
async function verifyWithSqv(
  file: string,
  args: readonly string[],
  signal: AbortSignal,
): Promise<Fault | null> {
  const { exitCode, stderr } = await runProgram("sqv", [...args, "--cleartext", file], {
    ...verifierOptions,
    signal,
  });
  if (exitCode === 0) return null;
  if (stderr.includes("is revoked")) return "revoked";
  return stderr.includes("Not live until") ? "future" : "invalid";
}
