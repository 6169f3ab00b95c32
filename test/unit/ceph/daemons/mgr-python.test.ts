import { execFile } from "node:child_process";
import { mkdir, mkdtemp, readdir, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { renderCephConf } from "#ceph/config/ceph-conf.ts";
import { cephPaths } from "#ceph/config/ceph-paths.ts";
import { writeCephConf } from "#ceph/config/write-conf.ts";
import { prepareMgrPython, publicOnlyMarker } from "#ceph/daemons/mgr-python.ts";
import { fsid, handle } from "#ids/ids.ts";

let folder: string;
let env: Readonly<Record<string, string>>;

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "mgr-python-"));
  env = await prepareMgrPython({ paths: cephPaths(folder) }, handle("n1"));
});
afterEach(() => rm(folder, { recursive: true }));

/** A package of the system, bcrypt unless it is named, that does this when it is loaded. */
async function systemHas(text: string, name = "bcrypt"): Promise<string> {
  const system = join(folder, "system");
  await mkdir(join(system, name), { recursive: true });
  await writeFile(join(system, name, "__init__.py"), text);
  return system;
}

async function python(system: string, script: string): Promise<string> {
  const { stdout } = await promisify(execFile)("python3", ["-c", script], {
    env: { PATH: process.env.PATH, ...env, PYTHONPATH: `${env.PYTHONPATH}:${system}` },
  });
  return stdout.trim();
}

const refusal = 'raise ImportError("PyO3 modules do not yet support subinterpreters")';

describe("the bcrypt that a manager finds first", () => {
  it("hands over to the system's where that can be loaded", async () => {
    const system = await systemHas("from . import part\ndef hashpw(a, b): return part.word\n");
    await writeFile(join(system, "bcrypt", "part.py"), 'word = "the real one"\n');
    expect(await python(system, "import bcrypt; print(bcrypt.hashpw(1, 2))")).toBe("the real one");
  });

  it.each([
    // Test vectors of crypt_blowfish 1.3 (wrapper.c).
    ["U*U", "$2a$05$CCCCCCCCCCCCCCCCCCCCC.", "$2a$05$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW"],
    ["U*U*", "$2a$05$CCCCCCCCCCCCCCCCCCCCC.", "$2a$05$CCCCCCCCCCCCCCCCCCCCC.VGOzA784oUp/Z0DY336zx7pLYAy0lwK"],
    ["", "$2a$05$CCCCCCCCCCCCCCCCCCCCC.", "$2a$05$CCCCCCCCCCCCCCCCCCCCC.7uG0VCzI2bS7j6ymqJi9CdcdxiRTWNy"],
  ])("hashes as the system's does where that refuses: %j", async (password, salt, hashed) => {
    const system = await systemHas(refusal);
    const script = `import bcrypt; print(bcrypt.hashpw(b${JSON.stringify(password)}, b"${salt}").decode())`;
    expect(await python(system, script)).toBe(hashed);
  });

  it("makes salts of its own, checks, and refuses what is none", async () => {
    const system = await systemHas(refusal);
    const script = [
      "import bcrypt",
      "h = bcrypt.hashpw(b'right', bcrypt.gensalt(4))",
      "print(len(h), h != bcrypt.hashpw(b'right', bcrypt.gensalt(4)), bcrypt.checkpw(b'right', h), bcrypt.checkpw(b'wrong', h))",
      "for salt in (b'', b'$1$abc', b'nonsense', b'$2b$99$abc'):",
      "    try: print(bcrypt.hashpw(b'x', salt))",
      "    except ValueError as error: print(error)",
    ].join("\n");
    expect(await python(system, script)).toBe(
      ["60 True True False", ...Array(4).fill("Invalid salt")].join("\n"),
    );
  });

  it("does without any of the system's, and is written once", async () => {
    expect(await python("/nowhere", "import bcrypt; print(bcrypt.gensalt().decode()[:7])")).toBe("$2b$12$");
    const path = join(env.PYTHONPATH ?? "", "bcrypt.py");
    const before = await stat(path);
    expect(await prepareMgrPython({ paths: cephPaths(folder) }, handle("n1"))).toEqual(env);
    expect((await stat(path)).ino).toBe(before.ino);
    expect(await readdir(env.PYTHONPATH ?? "")).toEqual([
      "OpenSSL.py",
      "bcrypt.py",
      "mgr_module.py",
      "mgr_util.py",
    ]);
  });
});

describe("the OpenSSL that a manager finds first", () => {
  /** What mgr_util.py does to make a certificate, and to check a pair. */
  const manager = `
from OpenSSL import crypto, SSL
def make(name):
    key = crypto.PKey()
    key.generate_key(crypto.TYPE_RSA, 2048)
    subject = crypto.X509Req().get_subject()
    subject.O, subject.CN = "IT", name
    made = crypto.X509()
    made.set_subject(subject)
    made.set_serial_number(7)
    made.gmtime_adj_notBefore(0)
    made.gmtime_adj_notAfter(10 * 365 * 24 * 60 * 60)
    made.set_issuer(made.get_subject())
    made.set_pubkey(key)
    made.sign(key, "sha512")
    return crypto.dump_certificate(crypto.FILETYPE_PEM, made), crypto.dump_privatekey(crypto.FILETYPE_PEM, key)
def check(certificate, key):
    context = SSL.Context(SSL.TLSv1_METHOD)
    context.use_certificate(crypto.load_certificate(crypto.FILETYPE_PEM, certificate))
    context.use_privatekey(crypto.load_privatekey(crypto.FILETYPE_PEM, key))
    context.check_privatekey()
`;

  it("hands over to the system's where that can be loaded", async () => {
    const system = await systemHas('crypto = "the real one"\n', "OpenSSL");
    expect(await python(system, "from OpenSSL import crypto; print(crypto)")).toBe("the real one");
  });

  it("makes certificates, and finds out whose key is whose, where that refuses", async () => {
    const system = await systemHas(refusal, "OpenSSL");
    const script = `${manager}
certificate, key = make("ceph/dashboard")
seen = crypto.load_certificate(crypto.FILETYPE_PEM, certificate)
print(seen.has_expired(), seen.get_notAfter()[-1:], seen.get_issuer().get_components())
check(certificate, key)
for pair in ((certificate, make("other")[1]), (certificate, b"no key"), (b"none", key)):
    try:
        check(*pair)
        print("taken")
    except (SSL.Error, crypto.Error) as error:
        print("refused")
`;
    expect((await python(system, script)).split("\n")).toEqual([
      "False b'Z' [(b'O', b'IT'), (b'CN', b'ceph/dashboard')]",
      ...["refused", "refused", "refused"],
    ]);
  });
});

it("gives Ceph's base class of manager modules the attribute NOTIFY_TYPES", async () => {
  const system = await systemHas("class MgrModule: pass\nOption = 7\n", "mgr_module");
  const script = "from mgr_module import MgrModule, Option; print(MgrModule.NOTIFY_TYPES, Option)";
  expect(await python(system, script)).toBe("[] 7");
});

describe("the default address of the dashboard and of Prometheus", () => {
  const script = "from mgr_util import get_default_addr, other; print(get_default_addr(), other)";
  const cephsOwn = async (): Promise<string> => {
    const system = join(folder, "system");
    await mkdir(system);
    await writeFile(join(system, "mgr_util.py"), "other = 1\ndef get_default_addr(): return '::'\n");
    return system;
  };

  it("stays Ceph's in an older cluster", async () => {
    expect(await python(await cephsOwn(), script)).toBe(":: 1");
  });

  it.each([
    ["2001:db8::7", "2001:db8::7 1"],
    [null, "127.0.0.1 1"],
  ])("follows the public address %s in a new cluster", async (address, expected) => {
    const paths = cephPaths(folder);
    const conf = renderCephConf({
      fsid: fsid("00000000-1111-2222-3333-444444444444"),
      handle: handle("n1"),
      address,
      monitors: [{ name: "n1", address: "2001:db8::1" }],
      publicNetwork: "2001:db8::/64",
      paths,
    });
    await writeCephConf(paths, conf);
    await writeFile(publicOnlyMarker(paths), "");
    expect(await python(await cephsOwn(), script)).toBe(expected);
  });
});
