/** Debian's name for this machine's architecture. */
export const ownArchitecture: string =
  { x64: "amd64", ppc64: "ppc64el" }[process.arch as string] ?? process.arch;
