/** Formats a `lockstep` command that runs in a namespace. Names are untrusted, so all arguments are shell-quoted. */
export function formatCommand(command: string, namespace: string, args: readonly string[]): string {
  const all = [...(namespace === '' ? [] : [`--namespace=${namespace}`]), ...args];
  return ['lockstep', command, ...all.map(shellQuote)].join(' ');
}

function shellQuote(text: string): string {
  return /^[\w./@:+=-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
}
