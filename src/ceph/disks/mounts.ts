export interface Mount {
  readonly point: string;
  /** `major:minor`. */
  readonly device: string;
  readonly type: string;
  readonly source: string;
  readonly options: string;
}

/** Parses /proc/self/mountinfo (proc_pid_mountinfo(5)). Malformed lines are skipped. */
export function mountsIn(mountinfo: string): Mount[] {
  return mountinfo.split("\n").flatMap((line) => {
    const [left = "", right = ""] = line.split(" - ");
    const [, , device = "", , point] = left.split(" ");
    const [type = "", source = "", options = ""] = right.split(" ");
    return point === undefined ? [] : { point: unescapeMount(point), device, type, source, options };
  });
}

/** The mount that holds a path. Later mounts cover earlier ones. */
export function mountOf(mountinfo: string, path: string): Mount | undefined {
  let found: Mount | undefined;
  for (const mount of mountsIn(mountinfo)) {
    const { point } = mount;
    if (!`${path}/`.startsWith(point === "/" ? point : `${point}/`)) continue;
    // The root may be listed after the mounts that were moved onto it.
    if (point !== "/" || found === undefined || found.point === "/") found = mount;
  }
  return found;
}

/** Files and devices of /proc/swaps. */
export function parseSwaps(text: string): string[] {
  return text
    .split("\n")
    .slice(1)
    .flatMap((line) => {
      const path = /^(\S+)\s/.exec(line)?.[1];
      return path === undefined ? [] : [unescapeMount(path)];
    });
}

/**
 * In /proc's lists of mounts and swap devices, the kernel writes each blank and each backslash as a backslash followed
 * by three octal digits.
 */
function unescapeMount(text: string): string {
  return text.replace(/\\([0-7]{3})/g, (_all, digits: string) =>
    String.fromCharCode(Number.parseInt(digits, 8)),
  );
}
