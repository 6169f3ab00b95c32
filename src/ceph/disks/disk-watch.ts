import { existsSync, type FSWatcher, watch } from "node:fs";
import { join } from "node:path";
import type { Logger } from "pino";
import { messageOf } from "#errors/microceph-error.ts";

/** The directories of /dev in which devices and their stable names appear and disappear. */
const directories = ["", "disk", "disk/by-id", "disk/by-path", "mapper"];
/** The delay that lets a burst of changes finish, because udev creates a disk's names one after another. */
const settleMs = 200;

/**
 * Reports when a device node or a stable name appears or disappears. The kernel (devtmpfs) and udev create both in
 * /dev, which is watched with inotify. A report does not say what has changed, so the listener must scan the devices
 * again.
 */
export class DiskWatch {
  readonly #dev: string;
  readonly #log: Logger;
  readonly #onChange: () => void;
  readonly #watchers = new Map<string, FSWatcher>();
  #timer: NodeJS.Timeout | undefined;
  #started = false;

  constructor(
    options: { readonly dev?: string },
    deps: { readonly log: Logger; readonly onChange: () => void },
  ) {
    this.#dev = options.dev ?? "/dev";
    this.#log = deps.log;
    this.#onChange = deps.onChange;
  }

  start(): void {
    this.#started = true;
    this.#watchAll();
  }

  stop(): void {
    this.#started = false;
    clearTimeout(this.#timer);
    for (const watcher of this.#watchers.values()) watcher.close();
    this.#watchers.clear();
  }

  #watchAll(): void {
    for (const directory of directories) {
      const path = join(this.#dev, directory);
      const known = this.#watchers.get(path);
      if (known !== undefined && existsSync(path)) continue;
      known?.close();
      try {
        const watcher = watch(path, { persistent: false }, () => this.#changed());
        const drop = (): void => {
          watcher.close();
          if (this.#watchers.get(path) === watcher) this.#watchers.delete(path);
        };
        // A watch ends when its directory is deleted. The directory is watched again when it reappears.
        watcher.on("error", drop);
        watcher.on("close", drop);
        this.#watchers.set(path, watcher);
      } catch (error) {
        // On most hosts, /dev/disk does not exist until the first disk with a stable name appears.
        if ((error as NodeJS.ErrnoException).code === "ENOENT") continue;
        this.#log.warn({ path, error: messageOf(error) }, "cannot watch a device directory for changes");
      }
    }
  }

  #changed(): void {
    if (!this.#started) return;
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined;
      this.#watchAll();
      this.#onChange();
    }, settleMs).unref();
  }
}
