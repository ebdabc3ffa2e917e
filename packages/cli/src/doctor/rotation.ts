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
        ...diagnoseOutageBudget(path.slice(0, -1), status),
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
  'awaiting-key': 'the next CA needs a new external key',
  'external-key-failing': "the CA's external key can't sign",
  'outage-budget-low': "the CA's external key can't sign, and certificates or CRLs will soon fail",
  'bundle-refresh-failed': "the other trust domain's bundle can't be fetched",
  'awaiting-standby': 'rotations of keys or passwords wait for the standby region',
  'ca-not-replicated': 'the CA rotates without the standby region, and a promotion could lose its key',
  'awaiting-review': 'someone took emergency access, and no approver has reviewed it',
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
      const isProblem = ['rotation-blocked', 'external-key-failing', 'outage-budget-low'].includes(
        formatValue(condition),
      );
      const createFinding = isProblem ? createProblemFinding : createWarningFinding;
      const description = conditionDescriptions[formatValue(condition)] ?? formatValue(condition);
      return [createFinding(`${fullPath}: ${description}`, getConditionFix(formatValue(condition), fullPath))];
    });
  const more = `${formatValue(omitted)} more CAs, federations or emergencies need an operator`;
  return omitted === 0 ? findings : [...findings, createWarningFinding(more, 'fix those above, and run doctor again')];
}

function getConditionFix(condition: string, path: string): string {
  if (condition === 'awaiting-key') return getNextKeyFix(path.replace(/\/rotation$/, ''));
  if (condition === 'awaiting-review') {
    const namespace = path.slice(0, -'sys/access-requests'.length);
    return `lockstep access requests${namespace && ` --namespace=${namespace}`}   (then approve or deny it)`;
  }
  const isAboutStandby = condition === 'awaiting-standby' || condition === 'ca-not-replicated';
  return isAboutStandby ? 'lockstep region status' : `lockstep read ${path}`;
}

const getNextKeyFix = (mount: string): string =>
  `lockstep write ${mount}/config/rotation next_external_key_ref=CONFIG:KEY   (create and grant the key first; see docs/engines/hsm.md)`;

/** Diagnoses the fields of `MOUNT/rotation` that only a mount with an external key has. */
export function diagnoseOutageBudget(mount: string, status: JsonObject): readonly DoctorFinding[] {
  const { external_key_problem: problem = '', outage_budget: seconds, outage_budget_limit: limit } = status;
  const fix = 'see "Survive an outage" in docs/engines/hsm.md';
  const budget =
    typeof seconds === 'number'
      ? `the outage budget of ${mount}/ is ${formatBudget(seconds)}: without its HSM or KMS, ${formatValue(limit)} at ${formatValue(status['outage_budget_end'])}`
      : undefined;
  if (problem !== '')
    return [createProblemFinding([`${mount}/: ${formatValue(problem)}`, budget ?? []].flat().join('; '), fix)];
  if (budget === undefined) return [];
  return [seconds === 0 ? createWarningFinding(budget, fix) : createOkFinding(budget)];
}

function formatBudget(seconds: number): string {
  if (seconds >= 2 * 86_400) return `${Math.floor(seconds / 86_400)} days`;
  return seconds >= 2 * 3600 ? `${Math.floor(seconds / 3600)} hours` : `${Math.floor(seconds / 60)} minutes`;
}

/** Diagnoses the response of `MOUNT/rotation`. */
export function diagnoseRotation(
  { type, path: mount }: { readonly type: 'pki' | 'spiffe'; readonly path: string },
  status: JsonObject,
  now: Date,
): readonly DoctorFinding[] {
  const { stage, problem, issuer_expiration: expiration, next_step: step, next_step_time: time } = status;
  const ca = `the CA of ${mount}/`;
  const command = `lockstep ${type} rotation status --mount=${mount}`;
  const leftMs = Date.parse(formatValue(expiration)) - now.getTime();
  const expiry = `${leftMs > 0 ? 'expires' : 'expired'} at ${formatValue(expiration)}`;
  const createExpiryFinding = leftMs > 0 ? createWarningFinding : createProblemFinding;
  if (stage === 'disabled') {
    const fix = `lockstep write ${mount}/config/rotation enabled=true ttl=…   (docs/engines/ca-rotation.md)`;
    return leftMs < caNoticeMs ? [createExpiryFinding(`${ca} does not rotate, and ${expiry}`, fix)] : [];
  }
  if (problem !== '') return [createProblemFinding(`${ca} can't rotate: ${formatValue(problem)}`, command)];
  if (stage === 'awaiting-key')
    return [createWarningFinding(`${ca} needs its next external key by ${formatValue(time)}`, getNextKeyFix(mount))];
  if (stage === 'awaiting-signature') {
    const fix = `${command} --field=csr   (have it signed, and write the result to ${mount}/intermediate/set-signed)`;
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
