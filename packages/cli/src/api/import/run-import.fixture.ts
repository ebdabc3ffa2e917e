import { tmpdir } from 'node:os';
import type { ImportFinding } from '@lockstep/importer/report';
import type { ReferenceServer } from '@lockstep/test/support/reference-server';
import { run } from '../../program/program.ts';

/** Runs `lockstep import`. `text` has a line for each finding, with its kind, path and reason, or else the error. */
export async function runImportCommand(
  source: ReferenceServer | undefined,
  cluster: { readonly address: string; readonly token: string },
  args: string,
): Promise<{ readonly code: number; readonly text: string }> {
  let printed = '';
  let errors = '';
  const code = await run(['import', ...args.split(' '), '--json'], {
    print: (text) => (printed += text),
    printError: (text) => (errors += text),
    readStdin: async () => '',
    promptHidden: undefined,
    environment: {
      VAULT_ADDR: source?.address,
      VAULT_TOKEN: source?.rootToken,
      LOCKSTEP_ADDR: cluster.address,
      LOCKSTEP_TOKEN: cluster.token,
    },
    homeDirectory: tmpdir(),
  });
  const findings: readonly (ImportFinding & { problem?: string })[] = JSON.parse(printed || '{}').findings ?? [];
  const lines = findings.map(({ kind, path, reason, problem }) => `${kind} ${path}: ${problem ?? reason}`);
  return { code, text: printed === '' ? errors : lines.join('\n') };
}
