import type { JsonObject } from '@lockstep/client/client';
import { shell } from '@lockstep/contract/command-line';
import { createWarningFinding, type HealthFinding } from '@lockstep/reports/health/finding';
import type { ApiClient } from '../../connection/api.ts';
import { formatPrintable } from '../../program/output.ts';
import { readAndDiagnose } from './read-and-diagnose.ts';
import { readPages } from './read-pages.ts';

const path = 'sys/unsafe-settings';
const listCommand = shell`lockstep read --format=json ${path}`;
/** Number of records that one finding names. */
const namedPathsMax = 10;

/** Reports the stored settings of all namespaces that the current defaults would refuse, with one finding per kind. */
export async function checkUnsafeSettings(api: ApiClient): Promise<readonly HealthFinding[]> {
  return await readAndDiagnose(api, { path, subject: 'the safety of stored settings' }, async ({ data = {} }) => {
    const { items, next } = await readPages(api, { path, field: 'settings' }, data);
    const kinds = Map.groupBy(items, ({ field, reason, fix }) => JSON.stringify([field, reason, fix]));
    const findings = [...kinds.values()].map(diagnoseKind);
    if (next !== '')
      findings.push(
        createWarningFinding(
          'there are too many settings to check all',
          shell`lockstep read --format=json ${path} from=${next}`,
        ),
      );
    return findings;
  });
}

function diagnoseKind(settings: readonly JsonObject[]): HealthFinding {
  const { field, reason, fix } = settings[0] ?? {};
  const paths = settings.slice(0, namedPathsMax).map((setting) => formatPrintable(setting['path']));
  const omitted = settings.length - paths.length;
  return createWarningFinding(
    `${formatPrintable(field)} of ${paths.join(', ')}${omitted > 0 ? ` and ${omitted} more` : ''}: ${formatPrintable(reason)}`,
    formatPrintable(fix) + (omitted > 0 ? `; to list them all: ${listCommand}` : ''),
  );
}
