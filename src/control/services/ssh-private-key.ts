import { Buffer } from "node:buffer";
import { createPrivateKey } from "node:crypto";
import { MicrocephError } from "#errors/microceph-error.ts";
import { isMisread, misreadRule } from "#ids/misread-text.ts";
import { secretFormatOf } from "#ids/secret-formats.ts";
import { blocksOf, pemText } from "./pem.ts";

const originalHint =
  "Use the private key as ssh-keygen wrote it: a file such as id_ed25519, without the ending .pub.";
const openSshMagic = "openssh-key-v1\0";

/** Returns a saved or pasted private key in a form that both ssh and rclone read. Throws USAGE. */
export function parseSshKey(given: string): string {
  const block = blocksOf(given, "SSH key").find(({ label }) => label.endsWith("PRIVATE KEY"));
  if (block === undefined) refuseOtherFile(given);
  if (block.label.startsWith("ENCRYPTED") || given.includes("4,ENCRYPTED")) refuseEncrypted();
  if (/[^A-Za-z\d+/=]/.test(block.body)) refuseDamaged();
  const key = pemText(block);
  if (block.label === "OPENSSH PRIVATE KEY") checkOpenSshKey(Buffer.from(block.body, "base64"));
  else checkOpenSslKey(key);
  return key;
}

/** The layout is described in OpenSSH's file PROTOCOL.key. */
function checkOpenSshKey(bytes: Buffer): void {
  let offset = 0;
  const take = (length: number): Buffer => {
    offset += length;
    return offset > bytes.length ? refuseDamaged() : bytes.subarray(offset - length, offset);
  };
  const field = (): Buffer => take(take(4).readUInt32BE());
  if (take(openSshMagic.length).toString() !== openSshMagic) refuseDamaged();
  const [cipher, _kdf, _kdfOptions, _keyCount] = [field(), field(), field(), take(4)] as const;
  const [_publicKey, _privateKey] = [field(), field()];
  if (cipher.toString() !== "none") refuseEncrypted();
}

function checkOpenSslKey(key: string): void {
  try {
    createPrivateKey(key);
  } catch {
    refuseDamaged();
  }
}

function refuseOtherFile(given: string): never {
  const format = secretFormatOf(given);
  if (format === "a PuTTY key") {
    refuse(
      "is in PuTTY's format",
      "In PuTTYgen, choose Conversions > Export OpenSSH key, or run: puttygen FILE -O private-openssh -o NEW_FILE",
    );
  }
  if (format === "a private key")
    refuse("is not in OpenSSH's format", "Convert the key with: ssh-keygen -i -f FILE >NEW_FILE");
  if (format !== undefined) refuse(`is ${format}, but a private key is needed`);
  if (given.trim() === "") refuse("is empty");
  refuse(isMisread(given) ? misreadRule : "has no line such as -----BEGIN OPENSSH PRIVATE KEY-----");
}

function refuseEncrypted(): never {
  refuse(
    "is protected by a passphrase",
    "Use a copy of the key, and remove the copy's passphrase with: ssh-keygen -p -N '' -f COPY",
  );
}

function refuseDamaged(): never {
  refuse("is damaged: the text between its BEGIN and END lines is incomplete or was changed");
}

function refuse(reason: string, hint = originalHint): never {
  throw new MicrocephError("USAGE", `the SSH key ${reason}`, { hint });
}
