import { execFile } from "node:child_process";
import { mkdir, mkdtemp, readdir, readlink, rm, stat, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterEach, beforeEach, expect, it } from "vitest";
import { cephPaths } from "#ceph/config/ceph-paths.ts";
import { prepareManagerModules } from "#ceph/orchestrator/manager-modules.ts";
import { handle } from "#ids/ids.ts";

let folder: string;
let system: string;
let modules: string;

/** What a distribution has of Ceph's orchestrator, as far as our package touches it. */
const orchestrator = `
class OrchestratorCli:
    MODULE_OPTIONS = [{"name": "orchestrator", "enum_allowed": ["cephadm", "rook"]}, {"name": "fail_fs"}]
    chosen = None
    enabled = ["iostat", "microceph"]
    def get_module_option(self, name):
        return self.chosen
    def get(self, name):
        return {"modules": self.enabled}
`;

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "manager-modules-"));
  system = join(folder, "system");
  modules = join(folder, "data/mgr/ceph-n1/modules");
  for (const name of ["iostat", "orchestrator"]) {
    await mkdir(join(system, name), { recursive: true });
    await writeFile(join(system, name, "module.py"), orchestrator);
    await writeFile(join(system, name, "__init__.py"), "from .module import OrchestratorCli\n");
  }
  await mkdir(join(system, "__pycache__"));
});
afterEach(() => rm(folder, { recursive: true }));

const prepare = () => prepareManagerModules(cephPaths(folder), handle("n1"), system);

it("gives a manager Ceph's modules and ours in one folder, and follows what is installed", async () => {
  expect(await prepare()).toEqual({
    args: [`--mgr-module-path=${modules}`],
    env: { MICROCEPH_CONTROL_SOCKET: join(folder, "control.socket") },
    common: system,
  });
  expect((await readdir(modules)).sort()).toEqual(["iostat", "microceph", "orchestrator"]);
  expect(await readlink(join(modules, "iostat"))).toBe(join(system, "iostat"));
  const before = await stat(join(modules, "microceph/module.py"));

  await mkdir(join(system, "smb"));
  await writeFile(join(system, "smb", "module.py"), "");
  await rm(join(system, "iostat"), { recursive: true });
  await prepare();
  expect((await readdir(modules)).sort()).toEqual(["microceph", "orchestrator", "smb"]);
  expect((await stat(join(modules, "microceph/module.py"))).ino).toBe(before.ino);
});

it("leaves a manager alone where Ceph's modules are not found", async () => {
  await rm(join(system, "orchestrator"), { recursive: true });
  expect(await prepare()).toEqual({ args: [], env: {}, common: null });
});

it("has Ceph's orchestrator take microceph, unless another was chosen or the module is off", async () => {
  await prepare();
  const script = `
from orchestrator import OrchestratorCli
cli = OrchestratorCli()
print(cli.MODULE_OPTIONS[0]["enum_allowed"], cli._select_orchestrator())
cli.chosen = "rook"
print(cli._select_orchestrator())
cli.chosen, cli.enabled = None, ["iostat"]
print(cli._select_orchestrator())
`;
  const env = { PATH: process.env.PATH, PYTHONPATH: modules, PYTHONDONTWRITEBYTECODE: "1" };
  const { stdout } = await promisify(execFile)("python3", ["-c", script], { env });
  expect(stdout).toBe("['cephadm', 'rook', 'microceph'] microceph\nrook\nNone\n");
});

it("replaces an older version's link to Ceph's module nfs, and writes nothing through it", async () => {
  await prepare();
  await mkdir(join(system, "nfs"));
  await writeFile(join(system, "nfs/module.py"), "");
  await symlink(join(system, "nfs"), join(modules, "nfs"));
  await prepare();
  expect(await readdir(join(system, "nfs"))).toEqual(["module.py"]);
  expect((await readdir(join(modules, "nfs"))).sort()).toEqual(["__init__.py", "module.py"]);
});

it("changes the dashboard's answers that it finds, and keeps the dashboard's other files reachable", async () => {
  const files = {
    "__init__.py": "from .module import Module",
    "module.py": "class Module:\n  def serve(self): return 'serving'",
    "settings.py": "class Settings: PROMETHEUS_API_HOST = ''",
    "controllers/prometheus.py":
      "class PrometheusRESTController:\n  def prometheus_proxy(self, *args): return 'asked'",
  };
  await mkdir(join(system, "dashboard/controllers"), { recursive: true });
  for (const [name, text] of Object.entries(files)) await writeFile(join(system, "dashboard", name), text);
  await prepare();
  expect(await readdir(join(modules, "dashboard/controllers"))).toEqual(["prometheus.py"]);
  const script = `
from dashboard import Module, settings
from dashboard.controllers.prometheus import PrometheusRESTController
print(Module().serve(), PrometheusRESTController().prometheus_proxy("GET", "/query")["result"])
settings.Settings.PROMETHEUS_API_HOST = "configured"
print(PrometheusRESTController().prometheus_proxy("GET", "/query"))
`;
  const env = { PATH: process.env.PATH, PYTHONPATH: modules, PYTHONDONTWRITEBYTECODE: "1" };
  const { stdout } = await promisify(execFile)("python3", ["-c", script], { env });
  expect(stdout).toBe("serving []\nasked\n");
});
