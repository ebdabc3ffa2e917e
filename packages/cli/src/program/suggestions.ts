/** A word of this length may have two typing errors. */
const longWordLength = 8;

/**
 * Keeps only those of Commander's suggestions for an unknown command that correct a typing error or complete the word.
 * Commander allows three edits, and so answers `history` or `restore` with `destroy`.
 */
export function removeUnrelatedSuggestions(message: string): string {
  return message.replace(
    /(?<=unknown command '(.*)')\n\(Did you mean (?:one of )?(.*)\?\)/,
    (_line, typed: string, names: string) => {
      const editsMax = typed.length < longWordLength ? 1 : 2;
      const related = names
        .split(', ')
        .filter((name) => name.startsWith(typed) || isWithinEdits(typed, name, editsMax));
      return related.length === 0
        ? ''
        : `\n(Did you mean ${related.length > 1 ? 'one of ' : ''}${related.join(', ')}?)`;
    },
  );
}

/** An edit inserts, deletes or replaces a character, or swaps two adjacent ones. */
function isWithinEdits(first: string, second: string, editsMax: number): boolean {
  if (first === second) return true;
  if (first[0] === second[0]) return isWithinEdits(first.slice(1), second.slice(1), editsMax);
  if (editsMax === 0) return false;
  const matchesAfter = (inFirst: number, inSecond: number): boolean =>
    isWithinEdits(first.slice(inFirst), second.slice(inSecond), editsMax - 1);
  const isSwapped = first[0] === second[1] && first[1] === second[0];
  return matchesAfter(1, 0) || matchesAfter(0, 1) || matchesAfter(1, 1) || (isSwapped && matchesAfter(2, 2));
}
