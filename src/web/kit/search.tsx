import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { matchesSearch } from "../model/search.ts";
import { Field } from "./form.tsx";

/** A shorter list needs no search. */
const searchFrom = 15;

interface Search<Item> {
  /** Null if the list is short. */
  readonly field: VNode | null;
  readonly found: readonly Item[];
}

/** Filters a long list by what the user types. Without `textOf`, the list has no search. */
export function useSearch<Item>(items: readonly Item[], textOf?: (item: Item) => string): Search<Item> {
  const [search, setSearch] = useState("");
  if (textOf === undefined || (items.length < searchFrom && search === ""))
    return { field: null, found: items };
  const found = items.filter((item) => matchesSearch(textOf(item), search));
  const field = (
    // In a form, the Enter key would otherwise save the form.
    <search onKeyDown={(event) => event.key === "Enter" && event.preventDefault()}>
      <Field label="Search this list" name="search" type="search" optional onInput={setSearch} />
      {found.length === 0 && <p class="quiet">Nothing matches this text.</p>}
    </search>
  );
  return { field, found };
}
