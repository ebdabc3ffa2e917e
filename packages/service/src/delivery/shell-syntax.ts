// Quotes values for bash, zsh and dash. The text is UTF-8, but the shell that reads it may have another locale.

/** A portable name of an environment variable (POSIX.1-2017, section 8.1). */
export const variableNamePattern: RegExp = /^[A-Za-z_]\w*$/;

/** Returns `value` as one word of a POSIX shell. */
export function quoteForShell(value: string): string {
  return hidesClosingQuote(value) ? quote(value.slice(0, -1)) + value.slice(-1) : quote(value);
}

/** Returns the lines that set a variable, in a form that a POSIX shell, systemd and `parseEnvFile` read. */
export function formatAssignment(name: string, value: string): string {
  const quoted = quote(value);
  if (!hidesClosingQuote(value)) return `${name}=${quoted}\n`;
  // Loaders read only one quoted part, so the digit stays within the quotes. The second line is a comment, except to a
  // shell that has missed the closing quote. For that shell, it ends the value and removes the extra text.
  const mark = quoted.slice(-1);
  return `${name}=${quoted}\n# For bash in GB18030: ${mark}; ${name}=\${${name}%?#*}\n`;
}

function quote(value: string): string {
  // In an assignment, zsh replaces `=name` at the start or after a colon with the path of that program.
  if (/^[\w@%+=:,./-]*$/.test(value) && !/^=|:=/.test(value)) return value;
  if (!value.includes("'")) return `'${value}'`;
  // For a large value, constant replacements are several times faster than one that refers to the match.
  const escaped = value.replace(/\\/g, '\\\\').replace(/"/g, '\\"').replace(/\$/g, '\\$').replace(/`/g, '\\`');
  // In GBK, GB18030, Big5 and Shift JIS, a backslash after these characters can become a part of them, and then escapes
  // nothing. Two quotes end the character.
  const separated = escaped.replace(/([\u0080-\uFFFF]+)(\d?\\)?/g, (whole, run: string, escape?: string) =>
    escape === undefined || isWholeInEveryLocale(run) ? whole : `${run}""${escape}`,
  );
  return `"${separated}"`;
}

/** The bytes of `á` to `ÿ` are whole characters in all of these encodings. */
function isWholeInEveryLocale(nonAscii: string): boolean {
  return !/[^\u00E1-\u00FF]/.test(nonAscii);
}

/** In GB18030, a digit can be the second of a character's four bytes. Bash then takes a quote for the third. */
function hidesClosingQuote(value: string): boolean {
  return /^[\u0080-\uFFFF]\d$/.test(value.slice(-2));
}
