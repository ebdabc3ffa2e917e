/** A portable name of an environment variable (POSIX.1-2017, section 8.1). */
export const variableNamePattern: RegExp = /^[A-Za-z_]\w*$/;

/** Returns `value` as one word of a POSIX shell. */
export function quoteForShell(value: string): string {
  if (/^[\w@%+=:,./-]*$/.test(value)) return value;
  if (!value.includes("'")) return `'${value}'`;
  // For a large value, constant replacements are several times faster than one that refers to the match.
  return `"${value.replace(/\\/g, '\\\\').replace(/"/g, '\\"').replace(/\$/g, '\\$').replace(/`/g, '\\`')}"`;
}
