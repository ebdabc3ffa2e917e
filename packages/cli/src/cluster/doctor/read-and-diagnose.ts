import { shell } from '@lockstep/contract/command-line';
import { createWarningFinding, type HealthFinding } from '@lockstep/reports/health/finding';
import type { ApiClient } from '../../connection/api.ts';
import type { NodeResponse } from '../../connection/node-response.ts';
import { CliError } from '../../program/failure.ts';

/** Returns the findings for the response at `path`, or a warning if it cannot be read. */
export async function readAndDiagnose(
  api: ApiClient,
  { path, subject }: { readonly path: string; readonly subject: string },
  diagnose: (response: NodeResponse) => readonly HealthFinding[] | Promise<readonly HealthFinding[]>,
): Promise<readonly HealthFinding[]> {
  try {
    return await diagnose(await api.call('read', path));
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    // The source Vault of a forwarded mount has no such route.
    if (error.status === 404) return [];
    const reason = error.message.replaceAll(/\s+/g, ' ');
    return [createWarningFinding(`${subject} was not checked: ${reason}`, shell`lockstep read ${path}`)];
  }
}
