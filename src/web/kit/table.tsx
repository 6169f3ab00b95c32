import type { ComponentChildren, VNode } from "preact";
import { useState } from "preact/hooks";
import { Button } from "./button.tsx";
import { useSearch } from "./search.tsx";

export interface Column<Row> {
  readonly title: string;
  readonly cell: (row: Row) => ComponentChildren;
  readonly class?: string;
}

interface TableProps<Row> {
  readonly label: string;
  readonly rows: readonly Row[];
  readonly keyOf: (row: Row) => string | number;
  /** The text in which a search looks. A long table with this property gets a search field. */
  readonly textOf?: (row: Row) => string;
  /** The first column names the row. */
  readonly columns: readonly Column<Row>[];
  readonly actions?: (row: Row) => ComponentChildren;
  /** Shown instead of a table without rows. */
  readonly empty?: VNode;
}

const pageRows = 50;

/** On a phone, each row becomes a block with a label for each cell. */
export function Table<Row>({
  label,
  rows: all,
  textOf,
  keyOf,
  columns,
  actions,
  empty,
}: TableProps<Row>): VNode {
  const [limit, setLimit] = useState(pageRows);
  const { field, found: rows } = useSearch(all, textOf);
  if (all.length === 0 && empty !== undefined) return empty;
  return (
    <>
      {field}
      <table class="table" aria-label={label}>
        <thead>
          <tr>
            {columns.map((column) => (
              <th key={column.title} scope="col" class={column.class}>
                {column.title}
              </th>
            ))}
            {actions && (
              <th scope="col">
                <span class="unseen">Actions</span>
              </th>
            )}
          </tr>
        </thead>
        <tbody>
          {rows.slice(0, limit).map((row) => (
            <tr key={keyOf(row)}>
              {columns.map((column) => (
                <td key={column.title} data-label={column.title} class={column.class}>
                  <div>{column.cell(row)}</div>
                </td>
              ))}
              {actions && (
                <td class="actions">
                  <div class="row">{actions(row)}</div>
                </td>
              )}
            </tr>
          ))}
        </tbody>
      </table>
      {rows.length > limit && (
        <div class="row apart">
          <span class="quiet">
            Showing {limit} of {rows.length}
          </span>
          <Button label="Show more" onClick={() => setLimit(limit + 4 * pageRows)} />
        </div>
      )}
    </>
  );
}
