/** Unicode does not decompose these letters. The search for files has the same rule, in `snapshots/search.py`. */
const plainLetters: Readonly<Record<string, string>> = {
  ...{ ł: "l", ø: "o", đ: "d", ð: "d", ħ: "h", ŧ: "t", ς: "σ" },
  ...{ æ: "ae", œ: "oe", þ: "th", ß: "ss" },
};

/** Whether the text contains every word of the search. Case and accents do not matter. */
export function matchesSearch(text: string, search: string): boolean {
  const searched = folded(text);
  return folded(search)
    .split(/\s+/)
    .every((word) => searched.includes(word));
}

export function folded(text: string): string {
  return text
    .normalize("NFKD")
    .toUpperCase()
    .toLowerCase()
    .replace(/\p{M}/gu, "")
    .replace(/\P{ASCII}/gu, (letter) => plainLetters[letter] ?? letter);
}
