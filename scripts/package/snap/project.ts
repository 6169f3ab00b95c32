import { parse, stringify } from "yaml";
import { z } from "zod";

/** Names of snaps, apps, parts, plugs and slots (snap/naming of snapcore/snapd). */
const word = z
  .string()
  .regex(/^[a-z0-9](?:-?[A-Za-z0-9])*$/)
  .max(64);
const line = z.string().min(1).max(400);

const app = z.strictObject({
  command: line,
  daemon: z.enum(["simple", "forking", "oneshot", "notify", "dbus"]).optional(),
  "install-mode": z.enum(["enable", "disable"]).optional(),
  "restart-condition": z
    .enum(["on-failure", "on-success", "on-abnormal", "on-abort", "always", "never"])
    .optional(),
  "restart-delay": z
    .string()
    .regex(/^\d+(?:ms|s|m)$/)
    .optional(),
  "stop-mode": z.enum(["sigterm", "sigterm-all", "sighup", "sighup-all", "sigint", "sigint-all"]).optional(),
  "stop-timeout": z
    .string()
    .regex(/^\d+(?:ms|s|m)$/)
    .optional(),
  "refresh-mode": z.enum(["restart", "endure"]).optional(),
  plugs: z.array(word).optional(),
  slots: z.array(word).optional(),
});
export type SnapApp = z.infer<typeof app>;

const layout = z.union([
  z.strictObject({ bind: line }),
  z.strictObject({ "bind-file": line }),
  z.strictObject({ symlink: line }),
]);
/** A plug or a slot with its interface's own attributes; null stands for an interface of the same name. */
const connection = z.union([z.looseObject({ interface: word.optional() }), z.null()]);

const project = z.strictObject({
  name: z
    .string()
    .regex(/^[a-z0-9](?:-?[a-z0-9])*$/)
    .max(40),
  title: z.string().min(1).max(40),
  summary: z.string().min(1),
  description: z.string().min(1),
  license: z.string().min(1),
  base: word,
  grade: z.enum(["stable", "devel"]),
  confinement: z.enum(["strict", "classic", "devmode"]),
  environment: z.record(z.string().regex(/^[A-Z][A-Z0-9_]*$/), line),
  layout: z.record(line, layout),
  plugs: z.record(word, connection).default({}),
  slots: z.record(word, connection).default({}),
  apps: z.record(word, app),
  hooks: z.record(word, z.strictObject({ plugs: z.array(word).optional() })).default({}),
});
export type SnapProject = z.infer<typeof project>;

/** Parse `snap/snap.yaml`. Keys that this project does not use are rejected. */
export function parseProject(text: string): SnapProject {
  return project.parse(parse(text, { strict: true, uniqueKeys: true }));
}

/** The architectures for which the snap can be built, each with the name of its library directory. */
const triplets: Readonly<Record<string, string>> = {
  amd64: "x86_64-linux-gnu",
  arm64: "aarch64-linux-gnu",
};

/** The text of `meta/snap.yaml`, which `snap pack` and snapd read. */
export function metaYaml(
  { name, ...rest }: SnapProject,
  built: { readonly version: string; readonly architecture: string },
): string {
  const triplet = triplets[built.architecture];
  if (triplet === undefined) throw new Error(`There is no snap for the architecture ${built.architecture}`);
  const meta = { name, version: built.version, architectures: [built.architecture], ...rest };
  return stringify(meta, { lineWidth: 0 }).replaceAll("$ARCH_TRIPLET", triplet);
}
