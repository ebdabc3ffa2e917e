// Tests each step of a delivery, without a login and without creating a credential or recording a use.
//
// The check runs the validation of the real handlers, and evaluates the ACL that a login would get. It connects to a
// dynamic role's database, but creates no account. Only a delivery tests a role's statements, a template's optional
// fields, the issuer of a pod's or job's token, login MFA and quotas.
import { checkRollout } from './rollout.ts';
import type { ServiceCheck, ServiceCheckStep } from '@lockstep/reports/service-reports';
import { mapYielding } from '@lockstep/contract/work-budget';
import type { Need } from '@lockstep/service/needs';
import { parseDefinition } from '@lockstep/service/parse-definition';
import { ServiceError } from '@lockstep/service/service-error';
import { readServiceRecord } from '../../../../apply/services/records.ts';
import { Visibility } from '../../../access/inventory/reports/visibility.ts';
import { type Drift, findDrift } from '../drift.ts';
import { checkIdentity, checkLogin, resolveLogin, type ServiceLogin } from './check-login.ts';
import { checkNeed, getStepKind } from './check-needs.ts';
import { checkAgents, checkPlace, isHealthy } from './check-place.ts';
import type { ServiceContext } from './context.ts';
import { checkDenials, type MemberDenials } from './denials.ts';
import { listGroupHosts } from './instances.ts';
import { fail, pass, restoreDerived, warn } from './step.ts';
import { checkVariables } from './check-variables.ts';

type Kind = ServiceCheckStep['kind'];

/** In the order of a delivery. */
export const stepKinds: readonly Kind[] = [
  'owner',
  'derived',
  'place',
  'login',
  'identity',
  'secret',
  'database',
  'certificate',
  'peer',
  'rollout',
  'denial',
];

/**
 * Runs the steps of the given kinds. What the agents report comes last, because an earlier step usually has its cause.
 */
export async function checkService(
  context: ServiceContext,
  kinds: ReadonlySet<Kind>,
  denials: MemberDenials,
): Promise<ServiceCheck> {
  const { runtime, call, service } = context;
  const wants = (...wanted: readonly Kind[]): boolean => wanted.some((kind) => kinds.has(kind));
  const hosts = wants('place', 'rollout') ? await listGroupHosts(context) : undefined;
  const drift = wants('owner', 'derived', 'certificate')
    ? await findDrift(runtime, call, service, context.scan?.drift)
    : [];
  const login = await resolveLogin(context);

  const found = [
    ...checkOwner(context, drift),
    ...checkDerived(context, drift),
    ...(hosts === undefined ? [] : await checkPlace(context, hosts)),
    ...(wants('login') ? await checkLogin(context, login) : []),
    ...(wants('identity') ? await checkIdentity(context, login) : []),
    ...(await checkNeeds(context, login, kinds)).map((step) => withRoleDrift(step, drift)),
    ...(wants('secret') ? await checkVariables(context) : []),
    ...checkPeers(context),
    ...(hosts !== undefined && wants('rollout') ? checkRollout(context, hosts) : []),
    ...checkDenials(context, denials),
  ];
  const steps = [
    ...stepKinds.flatMap((kind) => found.filter((step) => step.kind === kind && wants(kind))),
    ...(wants('place') ? checkAgents(context, hosts?.items ?? []) : []),
  ];
  const ok = steps.every(({ result }) => result !== 'failed');
  return { name: service.name, ok, ...(hosts && isHealthy(hosts) && { healthy: true }), steps };
}

/** Drift without a loss, as after the owner's renaming, only refuses the next write. */
function checkOwner({ runtime, scope, service }: ServiceContext, drift: readonly Drift[]): readonly ServiceCheckStep[] {
  const {
    stopReason,
    lostGroups = [],
    lostRules = [],
  } = runtime.acls.services.find(runtime, scope, service.name) ?? {};
  const reasons =
    stopReason === undefined
      ? [...lostGroups, ...lostRules.filter(({ cause }) => cause === 'owner')].map(({ reason }) => reason)
      : [stopReason];
  const nextStep = 'an operator must give the owner that access again, or the definition must change';
  const lost =
    reasons.length > 0
      ? [...new Set(reasons)].map((reason) => fail(reason, nextStep))
      : drift.filter(({ kind }) => kind === 'owner').map(({ message }) => warn(message, nextStep));
  const findings = lost.length === 0 ? [pass('the group exists, and may give the service all that it needs')] : lost;
  return findings.map((finding) => ({ kind: 'owner', subject: service.definition.owner, ...finding }));
}

const restoreMount = 'an operator must enable the mount or move it back, or the definition must change';

function checkDerived({ service, needs }: ServiceContext, drift: readonly Drift[]): readonly ServiceCheckStep[] {
  const outdated = drift.filter(({ kind }) => kind === 'derived');
  if (outdated.length === 0)
    return [{ kind: 'derived', subject: service.name, ...pass('the policies and roles match the definition') }];
  // A definition cannot be applied while one of its needs has no mount.
  const nextStep = needs.some((need) => need instanceof ServiceError) ? restoreMount : restoreDerived;
  return outdated.map(({ subject, message }) => ({
    kind: 'derived',
    subject,
    ...fail(message, nextStep),
  }));
}

async function checkNeeds(
  context: ServiceContext,
  { acl }: ServiceLogin,
  kinds: ReadonlySet<Kind>,
): Promise<readonly ServiceCheckStep[]> {
  const { runtime, call, service, needs } = context;
  const visibility = new Visibility(runtime, call, `sys/services/${service.name}/check`);
  const check = (need: Need): Promise<ServiceCheckStep> => checkNeed({ ...context, acl, visibility }, need);
  const wanted = needs.filter((need): need is Need => !(need instanceof ServiceError) && kinds.has(getStepKind(need)));
  const { external = [], local = [] } = Object.groupBy(wanted, ({ kind }) =>
    kind === 'dynamic-credential' ? 'external' : 'local',
  );
  return [
    ...needs.filter((need) => need instanceof ServiceError).map((error) => describeUnresolvedNeed(context, error)),
    ...(await mapYielding(local, check)),
    // Each database can take its connect timeout, and their sum could exceed the request's deadline.
    ...(await Promise.all(external.map(check))),
  ];
}

function describeUnresolvedNeed({ service }: ServiceContext, { keyPath, message }: ServiceError): ServiceCheckStep {
  const { sources } = parseDefinition(service.name, service.definition);
  const subject = sources.find((source) => source.keyPath.join('/') === keyPath.join('/'))?.path ?? service.name;
  return {
    kind: 'secret',
    subject,
    ...fail(message, restoreMount),
  };
}

/** While a changed PKI role allows the service's names, the service keeps its copy, so that is only a warning. */
function withRoleDrift(step: ServiceCheckStep, drift: readonly Drift[]): ServiceCheckStep {
  const changed = drift.find(({ kind, subject }) => kind === step.kind && subject === step.subject);
  if (changed === undefined) return step;
  if (step.result === 'failed') return { ...step, is_outdated: true };
  return {
    ...step,
    is_outdated: true,
    ...warn(changed.message, 'apply the definition again, with names that the role allows'),
  };
}

/** A missing peer does not stop the delivery. The step reveals that another team's service exists, and nothing else. */
function checkPeers({ runtime, scope, service }: ServiceContext): readonly ServiceCheckStep[] {
  return (service.definition.peers ?? []).map((peer) => ({
    kind: 'peer',
    subject: peer,
    ...(readServiceRecord(runtime.state(scope.mounts.service), peer) === undefined
      ? warn(
          'there is no such service, so whoever declares it can call this one',
          'declare it, or remove it from peers',
        )
      : pass('the service exists')),
  }));
}
