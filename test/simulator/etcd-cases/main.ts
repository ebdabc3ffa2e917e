import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { type CaseFileResult, runCaseFile } from './run-file.ts';

const usage = `usage: npm run test:system -- etcd-cases [FOLDER]

Runs every file of etcd-raft's data-driven cases (*.txt) below FOLDER against the consensus core, and compares states: interactions of
whole nodes, changes of membership, quorums. Prints a line for each file. Exits with 1 if a state differs or a directive is
unknown, and with 2 if the folder is missing or has no cases. FOLDER defaults to $LOCKSTEP_ETCD_RAFT_TESTDATA.
`;

function describe(result: CaseFileResult): string {
  switch (result.kind) {
    case 'passed':
      return `passed, ${result.directives} directives`;
    case 'differs':
      return `differs at line ${result.line}, ${result.command}: ${result.how}`;
    case 'unreadable':
      return `cannot be run: ${result.why}`;
    default:
      return result satisfies never;
  }
}

function reportUsageError(reason: string): number {
  process.stderr.write(`${reason}\n\n${usage}`);
  return 2;
}

function main(args: readonly string[]): number {
  const [folder = process.env['LOCKSTEP_ETCD_RAFT_TESTDATA'], ...rest] = args;
  if (folder === '--help' || folder === '-h') {
    process.stdout.write(usage);
    return 0;
  }
  if (folder === undefined || rest.length > 0)
    return reportUsageError('expected exactly one folder, as an argument or in LOCKSTEP_ETCD_RAFT_TESTDATA');
  if (!(statSync(folder, { throwIfNoEntry: false })?.isDirectory() ?? false))
    return reportUsageError(`"${folder}" is not a folder`);
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.txt'));
  if (files.length === 0) return reportUsageError(`there is no .txt file below "${folder}"`);
  let passed = 0;
  for (const file of files.sort()) {
    const result = runCaseFile(readFileSync(join(folder, file), 'utf8'));
    if (result.kind === 'passed') passed++;
    process.stdout.write(`${file}: ${describe(result)}\n`);
  }
  process.stdout.write(`${passed} passed, ${files.length - passed} failed\n`);
  return passed === files.length ? 0 : 1;
}

process.exitCode = main(process.argv.slice(2));
