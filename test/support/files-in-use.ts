// Shell scripts for a SQLite database and a git repository in the current directory, before and after their last use.
import { join } from "node:path";

const python = (statements: string): string =>
  `/usr/bin/python3 -c 'import os, sqlite3; db = sqlite3.connect("catalog.db", isolation_level=None); ${statements}'`;
const insert = (rows: number): string =>
  `db.execute("pragma synchronous=off"); db.executemany("insert into photos values (randomblob(200))", [()] * ${rows})`;

export const catalog = {
  /** Leaves the files of an open database, with 120 rows in `catalog.db-wal`. */
  open: python(
    `db.execute("pragma journal_mode=wal"); db.execute("create table photos (data)"); ${insert(120)}; os._exit(0)`,
  ),
  close: python(`${insert(380)}; db.close()`),
  /** Prints "500 ok" for the closed database. */
  check: python(
    `print(*db.execute("select count(*), (select * from pragma_integrity_check) from photos").fetchone())`,
  ),
} as const;

/** scripts/test.sh copies git to this directory. */
const gitDirectory = join(import.meta.dirname, "../../node_modules/.cache/git");
const git = `PATH='${gitDirectory}':$PATH GIT_CONFIG_GLOBAL=/dev/null git -c core.fileMode=false -c user.name=owner -c user.email=owner@example.org`;

export const repository = {
  open: `${git} init -q --template= -b main; echo 1 >notes; echo 1 >draft; ${git} add notes draft
    ${git} commit -qm first; ${git} branch topic/one; touch .git/index.lock`,
  close: `rm .git/index.lock draft; echo 22 >notes; ${git} commit -qam second; ${git} branch -qD topic/one; ${git} gc -q`,
  /** Prints "main second" for the closed repository. */
  check: `${git} fsck --no-progress; ${git} add notes; ${git} status -s -uno; ${git} branch --format='%(refname:short) %(subject)'`,
} as const;
