import type { ApiClient } from '../api.ts';
import { summarizeRemaining } from '../containment/format-status.ts';
import { containmentPath, listContainments, readStatus } from '../containment/requests.ts';
import { formatPrintable } from '../output.ts';
import { createOkFinding, createWarningFinding, type DoctorFinding } from './finding.ts';
import { readAndDiagnose } from './read-and-diagnose.ts';

/** Each status takes a request, and every offboarding adds a containment. */
const checkedContainmentsMax = 100;

/** Reports the containments of the root namespace in which something remains. */
export async function checkContainments(api: ApiClient): Promise<readonly DoctorFinding[]> {
  return await readAndDiagnose(api, { path: containmentPath, subject: 'the list of containments' }, async () => {
    const all = await listContainments(api);
    const findings: DoctorFinding[] = [];
    for (const { id, name } of all.slice(0, checkedContainmentsMax)) {
      const status = await readStatus(api, id, 1);
      if (status.is_resolved) continue;
      const message = `the containment of ${formatPrintable(name)} is open: ${summarizeRemaining(status)}`;
      findings.push(createWarningFinding(message, `lockstep contain status ${id}`));
    }
    if (all.length <= checkedContainmentsMax) return findings;
    const limit = `only the latest ${checkedContainmentsMax} containments were checked; lockstep contain status checks all`;
    return [...findings, createOkFinding(limit)];
  });
}
