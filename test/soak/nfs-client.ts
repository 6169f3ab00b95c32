// The soak's NFS client: nfs-client.ts ADDRESS. It speaks the same line protocol as client.py. Like a mount, it looks up
// its directory only once, and it holds a lock. A stale handle or a lost lock ends the program, which is a violation.
import { createInterface } from "node:readline";
import { NfsError } from "#test/lab/support/nfs-protocol.ts";
import { NfsSession } from "#test/lab/support/nfs-session.ts";

/** The errors that the kernel's client handles without telling the application. */
const retried = ["UNREACHABLE", "DELAY", "GRACE", "BADSESSION", "STALE_CLIENTID"];

const session = new NfsSession({ address: process.argv[2] ?? "", port: 2049 });
/** The client ID under which the lock is held. A new server assigns another one. */
let lockedAs: string | null = null;
let isConnected = false;

async function ensureLocked(): Promise<void> {
  if (isConnected) return;
  if (lockedAs === null) {
    await session.open(`/soak-nfs/lock-${session.state.owner}`);
    await session.lock();
  } else {
    // A request without an answer leaves the session's sequence number unknown, so a new session is created.
    await session.connect();
    if (session.state.clientId !== lockedAs) await session.reclaim();
    await session.read();
  }
  lockedAs = session.state.clientId;
  isConnected = true;
}

async function answer([verb, key = "", data = ""]: readonly string[]): Promise<string> {
  try {
    await ensureLocked();
    if (verb === "get") return `ok ${(await session.readFile(key)).toString("base64")}`;
    await session.writeFile(key, Buffer.from(data, "base64"));
    return "ok";
  } catch (error) {
    if (!(error instanceof NfsError) || !retried.includes(error.message)) throw error;
    isConnected &&= ["DELAY", "GRACE"].includes(error.message);
    return `error ${error.message}`;
  }
}

for await (const line of createInterface(process.stdin))
  process.stdout.write(`${await answer(line.split(" "))}\n`);
