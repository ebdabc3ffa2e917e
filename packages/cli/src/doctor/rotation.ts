import type { JsonObject } from '@lockstep/client/client';
import { getObjectField, isJsonObject } from '@lockstep/contract/json';
import type { ApiClient, NodeResponse } from '../api.ts';
import { formatValue } from '../output.ts';
import { type DoctorFinding, createOkFinding, createProblemFinding, createWarningFinding } from './finding.ts';
import { readAndDiagnose } from './read-and-diagnose.ts';

/** Time before its expiry at which a CA that does not rotate is reported. */
const caNoticeMs = 30 * 24 * 3600_000;
/** Delay after which a step counts as overdue. It exceeds any election or restart. */
const overdueMs = 5 * 60_000;

/**
 * Checks the CA of each PKI and SPIFFE mount that the token can see in the root namespace, and reports the mounts of all
 * namespaces that need an operator.
 */
export async function checkAuthorities(api: ApiClient, now: Date): Promise<readonly DoctorFinding[]> {
  const { data = {} } = await api.call('read', 'sys/internal/ui/mounts');
  const findings: DoctorFinding[] = [];
  const diagnosedPaths = new Set<string>();
  for (const [path, mount] of Object.entries(getObjectField(data, 'secret') ?? {})) {
    const type = isJsonObject(mount) ? mount['type'] : undefined;
    if (type !== 'pki' && type !== 'spiffe') continue;
    const diagnose = ({ data: status = {}, warnings }: NodeResponse): readonly DoctorFinding[] => {
      diagnosedPaths.add(`${path}rotation`);
      return [
        ...diagnoseRotation({ type, path: path.slice(0, -1) }, status, now),
        ...warnings.map((text) => createWarningFinding(`${path}: ${text}`, 'see docs/engines/ca-rotation.md')),
      ];
    };
    findings.push(...(await readAndDiagnose(api, { path: `${path}rotation`, subject: `the CA of ${path}` }, diagnose)));
  }
  const others = await readAndDiagnose(
    api,
    { path: 'sys/mount-conditions', subject: 'the state of namespaces and federations' },
    (response) => diagnoseConditions(response.data ?? {}, diagnosedPaths),
  );
  return [...findings, ...others];
}

const conditionDescriptions: { readonly [condition: string]: string } = {
  'rotation-blocked': "the CA can't rotate",
  'awaiting-signature': 'the next CA needs a signature from the external CA',
  'bundle-refresh-failed': "the other trust domain's bundle can't be fetched",
  'awaiting-standby': 'rotations of keys or passwords wait for the standby region',
  'ca-not-replicated': 'the CA rotates without the standby region, and a promotion could lose its key',
};

/** Diagnoses the response of `sys/mount-conditions`, except for `diagnosedPaths` of the root namespace. */
function diagnoseConditions(data: JsonObject, diagnosedPaths: ReadonlySet<string>): readonly DoctorFinding[] {
  const { conditions, omitted } = data;
  const findings = [conditions]
    .flat()
    .filter(isJsonObject)
    .flatMap(({ path, condition }) => {
      const fullPath = formatValue(path);
      if (diagnosedPaths.has(fullPath)) return [];
      const createFinding = condition === 'rotation-blocked' ? createProblemFinding : createWarningFinding;
      const description = conditionDescriptions[formatValue(condition)] ?? formatValue(condition);
      const isAboutStandby = condition === 'awaiting-standby' || condition === 'ca-not-replicated';
      return [
        createFinding(
          `${fullPath}: ${description}`,
          isAboutStandby ? 'lockstep region status' : `lockstep read ${fullPath}`,
        ),
      ];
    });
  const more = `${formatValue(omitted)} more CAs or federations need an operator`;
  return omitted === 0 ? findings : [...findings, createWarningFinding(more, 'fix those above, and run doctor again')];
}

/** Diagnoses the response of `MOUNT/rotation`. */
export function diagnoseRotation(
  { type, path: mount }: { readonly type: 'pki' | 'spiffe'; readonly path: string },
  status: JsonObject,
  now: Date,
): readonly DoctorFinding[] {
  const { stage, problem, issuer_expiration: expiration, next_step: step, next_step_time: time } = status;
  const ca = `the CA of ${mount}/`;
  const command = `lockstep ${type} rotation status -mount=${mount}`;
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
