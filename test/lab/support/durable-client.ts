// An SMB 3.0.2 client that reclaims durable handles, and encrypts if the server asks for it, as Windows and macOS do.
// Section numbers refer to MS-SMB2.
import { spawn } from "node:child_process";
import { createCipheriv, createDecipheriv, createHmac, randomBytes } from "node:crypto";
import { messagesOf, ntlmResponse, struct } from "#features/access/smb/list-share.ts";
import { ntHash } from "#features/access/users/nt-hash.ts";
import { enterArguments, nodeEnvironment } from "#scripts/lab/enter.ts";
import { passwordOf } from "./smb-client.ts";

const commands = { negotiate: 0, signIn: 1, treeConnect: 3, create: 5, close: 6, write: 9, lock: 10 };
export const statuses = { logonFailure: 0xc000_006d, lockNotGranted: 0xc000_0055, notFound: 0xc000_0034 };
const pending = 0x103;
const moreProcessing = 0xc000_0016;
/** Read, write and handle caching. */
const fullLease = 7;
/** Read and handle caching, which is all that remains when a second client opens the file. */
export const sharedLease = 3;
/** The flag by which a server asks for the encryption of a share (section 2.2.10). */
const encryptData = 0x8000;

/** The server has answered with an error, as opposed to a connection that broke. */
export class SmbRefusal extends Error {
  readonly status: number;

  constructor(command: string, status: number) {
    super(`${command} failed with the status 0x${status.toString(16)}`);
    this.status = status;
  }
}

export interface DurableFile {
  readonly name: string;
  readonly leaseKey: Buffer;
  readonly lease: number;
  readonly createGuid: Buffer;
  id: Buffer;
}

const utf16 = (text: string): Buffer => Buffer.from(text, "utf16le");
const padded = (data: Buffer): Buffer => Buffer.concat([data, Buffer.alloc(-data.length & 7)]);

/** Section 3.1.4.2 */
function cipherKey(sessionKey: Buffer, direction: string): Buffer {
  const input = Buffer.from(`\0\0\0\x01SMB2AESCCM\0\0${direction}\0\0\0\0\x80`, "latin1");
  return createHmac("sha256", sessionKey).update(input).digest().subarray(0, 16);
}

/** Section 2.2.41 */
function encrypted(message: Buffer, key: Buffer): Buffer {
  const header = struct(52, { 36: message.length, 42: 1 });
  const nonce = randomBytes(11);
  header.write("\xfdSMB", "latin1");
  nonce.copy(header, 20);
  message.copy(header, 44, 40, 48);
  const cipher = createCipheriv("aes-128-ccm", key, nonce, { authTagLength: 16 });
  cipher.setAAD(header.subarray(20), { plaintextLength: message.length });
  const data = Buffer.concat([cipher.update(message), cipher.final()]);
  cipher.getAuthTag().copy(header, 4);
  return Buffer.concat([header, data]);
}

function decrypted(message: Buffer, key: Buffer): Buffer {
  const cipher = createDecipheriv("aes-128-ccm", key, message.subarray(20, 31), { authTagLength: 16 });
  cipher.setAuthTag(message.subarray(4, 20));
  cipher.setAAD(message.subarray(20, 52), { plaintextLength: message.length - 52 });
  return Buffer.concat([cipher.update(message.subarray(52)), cipher.final()]);
}

/** Connects its standard streams to a port, and exits when either side closes. */
const relay = `const socket = require("net").connect({ host: process.argv[1], port: process.argv[2], noDelay: true });
const unreachable = setTimeout(() => socket.destroy(), 1000);
socket.on("connect", () => clearTimeout(unreachable)).on("error", () => {}).on("close", () => process.stdin.destroy());
process.stdin.pipe(socket).pipe(process.stdout);`;

export interface DurableTarget {
  /** The process that holds the namespaces of the client's lab host. */
  readonly holder: number;
  readonly server: string;
  readonly share: string;
  readonly user: string;
}

export class DurableClient {
  readonly #target: DurableTarget;
  readonly #guid = randomBytes(16);
  #send: (command: keyof typeof commands, ...body: Buffer[]) => Promise<Buffer> = () =>
    Promise.reject(new Error("not connected"));
  /** Null unless the session is encrypted. */
  #keys: { readonly sending: Buffer; readonly receiving: Buffer } | null = null;
  disconnect: () => void = () => undefined;

  constructor(target: DurableTarget) {
    this.#target = target;
  }

  get isEncrypted(): boolean {
    return this.#keys !== null;
  }

  async connect(password = passwordOf(this.#target.user)): Promise<this> {
    const { server, share, user } = this.#target;
    this.#openConnection();
    // Section 2.2.3: one dialect, leases and encryption.
    const negotiate = struct(38, { 0: 36, 2: 1, 8: 0x42, 36: 0x0302 });
    this.#guid.copy(negotiate, 12);
    await this.#send("negotiate", negotiate);
    const signIn = (token: Buffer): Promise<Buffer> =>
      this.#send("signIn", struct(24, { 0: 25, 12: 88, 14: token.length }), token);
    const ntlm = Buffer.from("NTLMSSP\0");
    const reply = await signIn(Buffer.concat([ntlm, struct(24, { 0: 1, 4: 0x0008_0205 })]));
    const response = ntlmResponse(reply.subarray(reply.indexOf(ntlm)), {
      name: user,
      hash: ntHash(password),
    });
    await signIn(response);
    const path = utf16(`\\\\${server}\\${share}`);
    const tree = await this.#send("treeConnect", struct(8, { 0: 9, 4: 72, 6: path.length }), path);
    if (tree.readUInt32LE(4) & encryptData) {
      // MS-NLMP, section 3.3.2
      const userKey = createHmac("md5", Buffer.from(ntHash(password), "hex")).update(
        utf16(user.toUpperCase()),
      );
      const proof = response.subarray(response.readUInt32LE(24)).subarray(0, 16);
      const sessionKey = createHmac("md5", userKey.digest()).update(proof).digest();
      this.#keys = {
        sending: cipherKey(sessionKey, "ServerIn "),
        receiving: cipherKey(sessionKey, "ServerOut"),
      };
    }
    return this;
  }

  /**
   * Opens or creates a file. A second handle with the same lease key breaks no lease. A Mac asks for the timeout 0, for
   * which Samba grants 60 seconds.
   */
  async open(
    name: string,
    timeoutMs = 0,
    leaseKey: Buffer = randomBytes(16),
    lease: number = fullLease,
  ): Promise<DurableFile> {
    const file = { name, leaseKey, lease, createGuid: randomBytes(16), id: Buffer.alloc(0) };
    await this.#create(file, "DH2Q", Buffer.concat([struct(16, { 0: timeoutMs }), file.createGuid]));
    return file;
  }

  reclaim(file: DurableFile): Promise<void> {
    return this.#create(file, "DH2C", Buffer.concat([file.id, file.createGuid, Buffer.alloc(4)]));
  }

  /** Section 2.2.21 */
  async write({ id }: DurableFile, offset: number, data: Buffer): Promise<void> {
    await this.#send(
      "write",
      struct(16, { 0: 49, 2: 112, 4: data.length, 8: offset }),
      id,
      Buffer.alloc(16),
      data,
    );
  }

  /** Section 2.2.26: locks the first byte exclusively, and does not wait. */
  async lock({ id }: DurableFile): Promise<void> {
    await this.#send("lock", struct(8, { 0: 48, 2: 1 }), id, struct(24, { 8: 1, 16: 0x12 }));
  }

  async close({ id }: DurableFile): Promise<void> {
    await this.#send("close", struct(8, { 0: 24 }), id);
  }

  /** Whether another handle is refused the lock. */
  async isLocked({ name, leaseKey }: DurableFile): Promise<boolean> {
    const other = await this.open(name, 1000, leaseKey);
    const error: unknown = await this.lock(other).catch((error: unknown) => error);
    await this.close(other);
    return error instanceof SmbRefusal && error.status === statuses.lockNotGranted;
  }

  /** Section 2.2.13. Throws unless the server grants the requested lease. */
  async #create(file: DurableFile, tag: string, data: Buffer): Promise<void> {
    const context = (name: string, body: Buffer, next: number): Buffer =>
      Buffer.concat([
        struct(16, { 0: next, 4: 16, 6: 4, 10: 24, 12: body.length }),
        padded(Buffer.from(name)),
        body,
      ]);
    const lease = Buffer.concat([file.leaseKey, struct(16, { 0: file.lease })]);
    const contexts = Buffer.concat([context("RqLs", lease, 56), context(tag, data, 0)]);
    const name = utf16(file.name);
    const request = struct(56, {
      ...{ 0: 57, 2: 0xff00, 4: 2, 24: 0x0012_019f, 32: 7, 36: 3, 40: 0x40 },
      ...{ 44: 120, 46: name.length, 48: 120 + padded(name).length, 52: contexts.length },
    });
    const reply = await this.#send("create", request, padded(name), contexts);
    const granted = reply.readUInt32LE(reply.indexOf(file.leaseKey) + 16);
    if (granted !== file.lease) throw new SmbRefusal("the request for a lease", granted);
    file.id = reply.subarray(64, 80);
  }

  #openConnection(): void {
    this.disconnect();
    this.#keys = null;
    const command = [process.execPath, "-e", relay, this.#target.server, "445"];
    const child = spawn("nsenter", enterArguments(this.#target.holder, command, "/"), {
      env: nodeEnvironment(),
    });
    child.stdin.on("error", () => undefined);
    this.disconnect = () => void child.stdin.end();
    const replies = messagesOf(child.stdout);
    const treeAndSession = Buffer.alloc(12);
    let messageId = 0;
    this.#send = async (command, ...body) => {
      const header = struct(64, { 4: 64, 6: 1, 12: commands[command], 14: 1, 24: messageId++ });
      header.write("\xfeSMB", "latin1");
      treeAndSession.copy(header, 36);
      const keys = this.#keys;
      const message = Buffer.concat([header, ...body]);
      const request = Buffer.concat([Buffer.alloc(4), keys ? encrypted(message, keys.sending) : message]);
      request.writeUInt32BE(request.length - 4);
      child.stdin.write(request);
      for (;;) {
        const { value: received } = await replies.next();
        if (!received) throw new Error(`the connection ended at the request ${command}`);
        const reply = keys && received[0] === 0xfd ? decrypted(received, keys.receiving) : received;
        const status = reply.readUInt32LE(8);
        if (status === pending) continue;
        if (status !== 0 && status !== moreProcessing) throw new SmbRefusal(command, status);
        if ((reply.readUInt32LE(16) & 2) === 0) reply.copy(treeAndSession, 0, 36, 48);
        return reply.subarray(64);
      }
    };
  }
}
