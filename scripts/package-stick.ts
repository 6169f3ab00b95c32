// Build the image of the USB stick into dist/packages:
//   package-stick.ts [--package FILE | OPTION…]
// --package: the Debian package for amd64 to put on the stick. Otherwise package.ts builds one, with the given options.
import { spawnSync } from "node:child_process";
import {
  globSync,
  mkdirSync,
  mkdtempDisposableSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { join, resolve } from "node:path";
import { bundleScript } from "./build/bundle.ts";
import { run } from "./package/run.ts";
import { sourcesIn } from "./package/runtime/inventory.ts";
import { plainName } from "./release/releases.ts";

const directory = join(import.meta.dirname, "../dist/packages");

function runOrExit(program: string, script: string, ...args: readonly string[]): void {
  const { status } = spawnSync(program, [join(import.meta.dirname, script), ...args], { stdio: "inherit" });
  if (status !== 0) process.exit(status ?? 1);
}

function choosePackage(args: readonly string[]): string {
  if (args[0] === "--package") return resolve(args[1] ?? "");
  runOrExit(process.execPath, "package.ts", "--architecture", "amd64", ...args);
  return join(directory, globSync("microceph-mesh_*_amd64.deb", { cwd: directory })[0] ?? "");
}

const deb = choosePackage(process.argv.slice(2));
const format = ["Package", "Architecture", "Version"].map((field) => `\${${field}}`).join(" ");
const fields = run("dpkg-deb", ["--show", "--showformat", format, deb]);
const version = /^microceph-mesh amd64 (\S+\+ceph\S+)$/.exec(fields)?.[1];
if (version === undefined) {
  console.error(`Error: ${deb} is not the self-contained package of MicroCeph Mesh for amd64 [USAGE]`);
  process.exit(2);
}

mkdirSync(directory, { recursive: true });
using work = mkdtempDisposableSync(join(directory, ".stick-"));
const [installer, image] = [join(work.path, "installer.cjs"), join(work.path, "stick.img")];
await bundleScript("src/installer/main.ts", installer);
runOrExit("sh", "package/stick.sh", deb, installer, image);
// GitHub publishes no file of 2 GiB.
if (statSync(image).size >= 2 ** 31) {
  console.error(
    "Error: the image does not fit into 2 GiB. Shorten packaging/stick/packages.txt [PACKAGE_INVALID]",
  );
  process.exit(1);
}
for (const earlier of globSync("microceph-stick_*", { cwd: directory })) rmSync(join(directory, earlier));
const name = plainName(`microceph-stick_${version}_amd64.img`);
const file = join(directory, name);
writeFileSync(
  join(directory, "stick-sources.json"),
  JSON.stringify(sourcesIn(readFileSync(`${image}.sources`, "utf8"))),
);
writeFileSync(`${file}.sha256`, `${run("sha256sum", [image]).split(" ")[0]}  ${name}\n`);
renameSync(image, file);
console.log(`package: ${file} is the image of the stick`);
