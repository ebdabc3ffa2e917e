import type { JsonObject } from '@lockstep/client/client';
import { type ApiClient, getObjectField, isObject } from '../api.ts';
import { CliError } from '../failure.ts';
import { formatValue } from '../output.ts';
import { type DoctorFinding, createOkFinding, createProblemFinding, createWarningFinding } from './finding.ts';

/** Time before its expiry at which a CA that does not rotate is reported. */
const caNoticeMs = 30 * 24 * 3600_000;
/** Delay after which a step counts as overdue. It exceeds any election or restart. */
const overdueMs = 5 * 60_000;

/** Checks the default issuer of each PKI mount that the token can see. */
export async function checkAuthorities(api: ApiClient, now: Date): Promise<readonly DoctorFinding[]> {
  const { data = {} } = await api.call('read', 'sys/internal/ui/mounts');
  const findings: DoctorFinding[] = [];
  for (const [path, mount] of Object.entries(getObjectField(data, 'secret') ?? {})) {
    if (!isObject(mount) || mount['type'] !== 'pki') continue;
    try {
      const { data: status = {}, warnings } = await api.call('read', `${path}rotation`);
      findings.push(...diagnoseRotation(path.slice(0, -1), status, now));
      findings.push(
        ...warnings.map((text) => createWarningFinding(`${path}: ${text}`, 'see docs/engines/ca-rotation.md')),
      );
    } catch (error) {
      if (!(error instanceof CliError)) throw error;
      // An older node, or the source Vault of a forwarded mount, has no such route.
      if (error.status === 404) continue;
      const reason = error.message.replaceAll(/\s+/g, ' ');
      findings.push(
        createWarningFinding(`the CA of ${path} was not checked: ${reason}`, `lockstep read ${path}rotation`),
      );
    }
  }
  return findings;
}

/** Diagnoses the response of `MOUNT/rotation`. */
export function diagnoseRotation(mount: string, status: JsonObject, now: Date): readonly DoctorFinding[] {
  const { stage, problem, issuer_expiration: expiration, next_step: step, next_step_time: time } = status;
  const ca = `the CA of ${mount}/`;
  const command = `lockstep pki rotation status -mount=${mount}`;
  const leftMs = Date.parse(formatValue(expiration)) - now.getTime();
  const expiry = `${leftMs > 0 ? 'expires' : 'expired'} at ${formatValue(expiration)}`;
  const createExpiryFinding = leftMs > 0 ? createWarningFinding : createProblemFinding;
  if (stage === 'disabled') {
    const fix = `lockstep write ${mount}/config/rotation enabled=true ttl=…   (docs/engines/ca-rotation.md)`;
    return leftMs < caNoticeMs ? [createExpiryFinding(`${ca} does not rotate, and ${expiry}`, fix)] : [];
  }
  if (problem !== '') return [createProblemFinding(`${ca} can't rotate: ${formatValue(problem)}`, command)];
  if (stage === 'awaiting-signature') {
    const fix = `${command} -field=csr   (have it signed, and write the result to ${mount}/intermediate/set-signed)`;
    return [createExpiryFinding(`${ca} ${expiry}, and its successor needs a signature from the external CA`, fix)];
  }
  const next = `${formatValue(step)}, at ${formatValue(time)}`;
  if (Date.parse(formatValue(time)) + overdueMs < now.getTime())
    return [
      createProblemFinding(
        `${ca} has missed a rotation step (${next})`,
        "see scheduled-job events in the leader's log",
      ),
    ];
  return [createOkFinding(`${ca} rotates; the next step is ${next}`)];
}
