/** An architecture for which the Debian package can be built. */
export interface Architecture {
  /** Debian's name. */
  readonly name: string;
  /** Node's name, as in `process.arch`. */
  readonly platform: string;
  /** True if no cluster has run on it. */
  readonly isExperimental: boolean;
  /** The field `e_machine` of its programs, from elf(5). */
  readonly elfMachine: number;
  /** The path of glibc's dynamic loader. */
  readonly loader: string;
  /** Among the supported systems that exist for it, the one with the oldest libraries. */
  readonly oldestSystem: "Debian 12" | "Ubuntu 24.04";
  /** Its name in the Node.js project's archives. Null if the project publishes none. */
  readonly nodeArchive: string | null;
}

export const architectures: readonly Architecture[] = [
  {
    name: "amd64",
    platform: "x64",
    isExperimental: false,
    elfMachine: 62,
    loader: "/lib64/ld-linux-x86-64.so.2",
    oldestSystem: "Debian 12",
    nodeArchive: "linux-x64",
  },
  {
    name: "arm64",
    platform: "arm64",
    isExperimental: false,
    elfMachine: 183,
    loader: "/lib/ld-linux-aarch64.so.1",
    oldestSystem: "Debian 12",
    nodeArchive: "linux-arm64",
  },
  {
    name: "ppc64el",
    platform: "ppc64",
    isExperimental: true,
    elfMachine: 21,
    loader: "/lib64/ld64.so.2",
    oldestSystem: "Debian 12",
    nodeArchive: "linux-ppc64le",
  },
  {
    name: "riscv64",
    platform: "riscv64",
    isExperimental: true,
    elfMachine: 243,
    loader: "/lib/ld-linux-riscv64-lp64d.so.1",
    oldestSystem: "Ubuntu 24.04",
    nodeArchive: null,
  },
];

/** The architectures with these names, or else the architecture of this machine. Throws if a name is unknown. */
export function chooseArchitectures(names: readonly string[], platform: string): Architecture[] {
  const known = architectures.map(({ name }) => name);
  const unknown = names.find((name) => !known.includes(name));
  const chosen = architectures.filter((one) =>
    names.length === 0 ? one.platform === platform : names.includes(one.name),
  );
  if (unknown === undefined && chosen.length > 0) return chosen;
  throw new Error(
    `There is no package for ${unknown ?? platform}. Add --architecture with one of these names: ${known.join(", ")}`,
  );
}
