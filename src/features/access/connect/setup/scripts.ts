import type { ClientKind } from "../contract.ts";
import type { Client, ClientSetup, KeyedClient } from "./client.ts";
import { incus } from "./incus.ts";
import { kubernetes } from "./kubernetes.ts";
import { libvirt } from "./libvirt.ts";
import { linux } from "./linux.ts";
import { proxmox } from "./proxmox.ts";

const setups: Readonly<Record<ClientKind, ClientSetup>> = { linux, libvirt, proxmox, incus, kubernetes };

/** Shell functions, each listed before those that it calls. A script gets only the functions that it uses. */
const functions: Readonly<Record<string, string>> = {
  as_root: `as_root() { [ "$(id -u)" = 0 ] || fail "Paste this script into a root shell (sudo -i)."; }`,
  packages: `packages() {
  have apt-get || fail "Install the equivalents of these Debian packages, then paste this script again: $*"
  apt-get update -qq || true
  DEBIAN_FRONTEND=noninteractive apt-get install -qq --no-install-recommends "$@"
}`,
  write: `write() {
  [ ! -e "$1" ] || ours "$1" || fail "$1 belongs to another setup and was not changed."
  (umask 077; { echo "$mark"; cat; } >"$1.new"); chmod "$2" "$1.new"; sync "$1.new"; mv "$1.new" "$1"
}`,
  remove: `remove() { for file; do if ours "$file"; then rm "$file"; fi; done; }`,
  ours: `ours() { grep -qsxF "$mark" "$1"; }`,
  have: `have() { command -v "$1" >/dev/null; }`,
  fail: `fail() { echo "Error: $*" >&2; exit 1; }`,
};

/**
 * One command to paste. It runs in a shell of its own, so a failure leaves the user's shell open. That shell reads the
 * whole of `main` before it runs anything, so a truncated paste does nothing and no program can consume the script as
 * its input. There are no tabs, which an interactive shell would take for completion.
 */
function block({ name, fsid }: Client, body: string): string[] {
  let text = `main() {\n${body}\n}`;
  for (const [word, definition] of Object.entries(functions)) {
    const isCalled = new RegExp(`(?:^|(?:[;|&!]|if|then) ) *${word}(?: |$)`, "m").test(text);
    if (isCalled) text = `${definition}\n${text}`;
  }
  const mark = text.includes("$mark")
    ? [`mark='# Written by microceph connect for ${name}, cluster ${fsid}'`]
    : [];
  return [
    "sh <<'MICROCEPH'",
    "set -eu; umask 022; PATH=$PATH:/usr/sbin:/sbin",
    ...mark,
    ...text.split("\n").filter((line) => line !== ""),
    "main </dev/null",
    "MICROCEPH",
  ];
}

export const setupScript = (client: KeyedClient): string[] =>
  block(client, setups[client.kind].install(client));
export const undoScript = (client: Client): string[] => block(client, setups[client.kind].undo(client));
