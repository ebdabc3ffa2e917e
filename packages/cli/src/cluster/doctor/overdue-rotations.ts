import type { JsonObject } from '@lockstep/client/client';
import { shell } from '@lockstep/contract/command-line';
import { createProblemFinding, createWarningFinding, type HealthFinding } from '@lockstep/reports/health/finding';
import type { ApiClient } from '../../connection/api.ts';
import { formatPrintable, formatValue } from '../../program/output.ts';
import { readAndDiagnose } from './read-and-diagnose.ts';
import { readPages } from './read-pages.ts';

const path = 'sys/overdue-rotations';
/** Number of rotations that get a finding of their own. */
const namedRotationsMax = 20;

/** Reports the scheduled rotations of all namespaces that are overdue. */
export async function checkOverdueRotations(api: ApiClient): Promise<readonly HealthFinding[]> {
  return await readAndDiagnose(api, { path, subject: 'the rotation of keys and passwords' }, async ({ data = {} }) => {
    const { items: overdue, next } = await readPages(api, { path, field: 'rotations' }, data);
    const findings = overdue.slice(0, namedRotationsMax).map(diagnoseOverdue);
    const list = shell`lockstep read --format=json ${path}`;
    if (overdue.length > namedRotationsMax)
      findings.push(createProblemFinding(`${overdue.length - namedRotationsMax} more rotations are overdue`, list));
    if (next !== '')
      findings.push(
        createWarningFinding(
          'there are too many rotations to check all',
          shell`lockstep read --format=json ${path} from=${next}`,
        ),
      );
    return findings;
  });
}

function diagnoseOverdue({ path: subject, kind, due_time: time, cause }: JsonObject): HealthFinding {
  return createProblemFinding(
    `the ${formatPrintable(kind)} of ${formatPrintable(subject)} has been due since ${formatValue(time)}: ${formatPrintable(cause)}`,
    getOverdueFix(formatValue(kind), formatValue(subject)),
  );
}

/** It must not advise the rotation of a public certificate, which revokes the earlier ones as compromised. */
function getOverdueFix(kind: string, subject: string): string {
  const fix = 'correct the cause, or run doctor again if the cluster has just resumed';
  if (kind === 'revocation') return `${fix}; ${shell`lockstep read ${subject}`} shows the pending revocations`;
  if (kind === 'renewal') {
    const renewalPath = subject.replace(/\/certificates(\/[^/]+\/[^/]+)$/, '/renew$1');
    return `${fix}; to try again now, run ${shell`lockstep write -f ${renewalPath}`}`;
  }
  return `${fix}; if no attempt is scheduled, rotate it by hand, which restarts its schedule`;
}
