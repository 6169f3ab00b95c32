import type { ApiClient } from "#api/client.ts";
import { command } from "#cli/command.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { type SqlValue, sqlTables } from "./sql-tables.ts";

interface SqlAnswer {
  readonly columns: readonly string[];
  readonly rows: readonly (readonly SqlValue[])[];
}

export const sqlCommand = command(
  "cluster sql",
  "Run a read-only SELECT on MicroCeph-compatible tables that are generated from the cluster state",
)
  .argument("<query>", "a SELECT statement, or .schema to list the tables")
  .list(async ({ client, print }, query) => {
    const select = query === ".schema" ? "SELECT sql FROM sqlite_master" : query;
    await print(answer(select, client), ({ columns, rows }) => ({
      header: columns,
      rows: rows.map((row) => row.map((value) => String(value ?? ""))),
    }));
  });

/** Runs in this process, on a copy in memory. Throws NOT_FOUND for what is no question, USAGE. */
async function answer(query: string, client: ApiClient): Promise<SqlAnswer> {
  const named = (query.toLowerCase().match(/\w+/g) ?? []).filter((word) => Object.hasOwn(sqlTables, word));
  // SQLite would pass over a second statement without a word.
  if (!/^\s*(?:select|with)\b[^;]*[;\s]*$/i.test(query.replace(/'[^']*'/g, ""))) {
    const instead = sqlTables[named[0] ?? ""]?.changedBy ?? "microceph cluster sql .schema";
    throw new MicrocephError(
      "NOT_FOUND",
      `only a single SELECT statement is supported, because the tables are a read-only view of the cluster's state; use this instead: ${instead}`,
      { hint: "Run `microceph cluster sql .schema` to see the tables that you can query." },
    );
  }
  const names = (await client.members()).map(({ name }) => name).sort();
  const idOf = (name: string): number | null => (names.includes(name) ? names.indexOf(name) + 1 : null);
  // Loaded here: other commands start without it.
  const { DatabaseSync } = process.getBuiltinModule("node:sqlite");
  const database = new DatabaseSync(":memory:", { enableDoubleQuotedStringLiterals: true });
  for (const [name, { columns, rows }] of Object.entries(sqlTables)) {
    const typed = columns.map(
      (column) => `${column} ${/(?:id|port|ssl)$/.test(column) ? "INTEGER" : "TEXT"}`,
    );
    database.exec(`CREATE TABLE ${name} (${typed.join(", ")})`);
    // Only what is asked for: some tables need Ceph's monitors.
    if (!named.includes(name)) continue;
    const insert = database.prepare(`INSERT INTO ${name} VALUES (${columns.map(() => "?").join()})`);
    for (const row of await rows(client, idOf)) insert.run(...row);
  }
  try {
    database.exec("PRAGMA query_only = ON");
    const statement = database.prepare(query);
    statement.setReturnArrays(true);
    return {
      columns: statement.columns().map(({ name }) => name),
      rows: statement.all() as unknown as SqlValue[][],
    };
  } catch (cause) {
    throw new MicrocephError(
      "USAGE",
      `${messageOf(cause)}; to see the tables, run: microceph cluster sql .schema`,
      {
        cause,
      },
    );
  } finally {
    database.close();
  }
}
