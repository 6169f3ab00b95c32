import { generateKeyPairSync } from "node:crypto";
import { describe, expect, it } from "vitest";
import { parseSshKey } from "#control/services/ssh-private-key.ts";

const openSsh = (body: string): string =>
  `-----BEGIN OPENSSH PRIVATE KEY-----${body}\n-----END OPENSSH PRIVATE KEY-----\n`;
// ssh-keygen created these two keys for this test.
const plainKey = openSsh(`
b3BlbnNzaC1rZXktdjEAAAAABG5vbmUAAAAEbm9uZQAAAAAAAAABAAAAMwAAAAtz
c2gtZWQyNTUxOQAAACBBXDs2wAfsIZMIHHJzA02rv4I8S3TLSfHO8cUVCVR70AAA
AIhImTIvSJkyLwAAAAtzc2gtZWQyNTUxOQAAACBBXDs2wAfsIZMIHHJzA02rv4I8
S3TLSfHO8cUVCVR70AAAAEB6fIINFKZkmH0GDAFD4v7lMBL4/8Q7EHnUdLJLfz8v
6UFcOzbAB+whkwgccnMDTau/gjxLdMtJ8c7xxRUJVHvQAAAABHRlc3QB`);
const encryptedKey = openSsh(`
b3BlbnNzaC1rZXktdjEAAAAACmFlczI1Ni1jdHIAAAAGYmNyeXB0AAAAGAAAABD/
KU1ZKe6DRrSdEHXNCEbjAAAAEAAAAAEAAAAzAAAAC3NzaC1lZDI1NTE5AAAAIMSN
XCNLCw8gjPpDVsTeu0eU83a7X1ZU2m4zD3LBlw3vAAAAkMIh9oN1Qdd7ldXLjkwQ
wZ5ejFuOFbwCMosLOyxYKcsmWD8SOXcRdTql8MK5qPZ7cY8KslA/HE3tsW6EutGf
T+R6e5bqXt0c3MG31/a6ELhJVeRedyn0yMkPTXNSD+IDfHnASv08P34DRxYj2ag6
892qjY8Hye39kJnEAmLkF1fWdK7o2cCvqDtEITILXRS0TQ==`);

function openSsl(type: "sec1" | "pkcs8"): [key: string, encrypted: string] {
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  return [
    privateKey.export({ type, format: "pem" }).toString(),
    privateKey.export({ type, format: "pem", cipher: "aes-128-cbc", passphrase: "a passphrase" }).toString(),
  ];
}

describe.each<[string, string, string]>([
  ["OpenSSH", plainKey, encryptedKey],
  ["SEC 1", ...openSsl("sec1")],
  ["PKCS#8", ...openSsl("pkcs8")],
])("a key in the format %s", (_, key, encrypted) => {
  it.each(["\n", "\r\n", "\r", " ", "\\n", " \n\n  "])("is read with the line ending %j", (ending) => {
    expect(parseSshKey(`\ufeff${key.trim().replaceAll("\n", ending)}`)).toBe(key);
  });

  it("is refused with the cause if it is incomplete, misread or encrypted", () => {
    expect(() => parseSshKey(key.slice(0, 100))).toThrow("is truncated");
    expect(() => parseSshKey(key.split("\n").toSpliced(-4, 1).join("\n"))).toThrow("is damaged");
    expect(() => parseSshKey(Buffer.from(key, "utf16le").toString())).toThrow("not valid UTF-8");
    expect(() => parseSshKey(encrypted)).toThrow("is protected by a passphrase");
  });
});

it.each([
  ["PuTTY-User-Key-File-3: ssh-ed25519\r\nEncryption: none\r\n", "is in PuTTY's format"],
  ["---- BEGIN SSH2 ENCRYPTED PRIVATE KEY ----\n", "is not in OpenSSH's format"],
  ["ssh-ed25519 AAAAC3 bob@laptop", "is a public key"],
  ["---- BEGIN SSH2 PUBLIC KEY ----", "is a public key"],
  ["\n", "is empty"],
  ["a password", "has no line such as"],
])("refuses %j", (text, cause) => {
  expect(() => parseSshKey(text)).toThrow(cause);
});
