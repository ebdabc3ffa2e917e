import type { ProgramResult } from './run-program.ts';

/** Maximum number of output characters shown for a crashed client; enough for a stack trace. */
const tailMax = 2_000;

export interface ClientSuiteResult {
  readonly version: string;
  readonly passed: readonly string[];
  readonly failed: readonly string[];
  readonly skipped: readonly string[];
}

/**
 * Parses the output of a client's test program: a `version V` line, then `ok NAME`, `FAIL NAME: WHY` or `skip NAME` for
 * each check. A crash or a run without checks is a failure.
 */
export function parseClientSuiteResult({ status, output }: ProgramResult): ClientSuiteResult {
  const after = (word: string): string[] =>
    output.split('\n').flatMap((line) => (line.startsWith(`${word} `) ? [line.slice(word.length + 1)] : []));
  const passed = after('ok');
  const failed = after('FAIL');
  if (status !== 0) failed.push(`the client exited with ${status}: ${output.trim().slice(-tailMax)}`);
  else if (passed.length + failed.length === 0) failed.push('the client ran no check');
  return { version: after('version')[0] ?? '', passed, failed, skipped: after('skip') };
}

/**
 * Updates a client's version and number of passed checks in the table of docs/reference/clients.md. Returns the updated
 * page.
 */
export function updateClientResultsTable(
  page: string,
  name: string,
  column: 'Lockstep' | 'OpenBao',
  result: ClientSuiteResult,
): string {
  const row = page.split('\n').find((line) => line.startsWith(`| [\`${name}\`]`));
  if (row === undefined) throw new Error(`docs/reference/clients.md has no row for ${name}`);
  const { version, passed, failed, skipped } = result;
  const count = `${passed.length} of ${passed.length + failed.length + skipped.length}`;
  const cells = row.slice(2, -2).split(' | ');
  const changed = cells.with(-3, version).with(column === 'Lockstep' ? -2 : -1, count);
  return page.replace(row, () => `| ${changed.join(' | ')} |`);
}
