// Runs the login that an enrollment rule names, with the request's `login`, the rule's role and the client's
// certificate.
//
// Like a delivery's implied login, it applies the blocks, the role's `token_bound_cidrs` and the state of an existing
// entity, and refuses if an MFA enforcement applies. It counts toward the rate limit quotas of the login path, and
// `lockstep auth explain` shows its failures. It stores no token and no entity. Exchanging a token instead would leave
// an entity for each machine, and would accept a token from before the role was narrowed.
//
// # Names
//
//   Method  The host's name                                     Must also match for the same machine
//   aws     The name of the role session. An IAM user has none  The unique ID of the IAM role
//   jwt     The role's `user_claim`                             `iss` and `sub`
//   cert    The common name
//
// The name is converted to lower case. A name that needs any other change is refused, because two names could then
// become one. A machine's ID is a digest of the mount's ID, the role's name, the original name and the last column.
//
// The server cannot tell a credential's holder from someone who has copied it. As at a login, a signed AWS request
// works for 15 minutes, and a JWT until it expires. A copy can enroll only under its own name. That ends the machine's
// login, and the machine's next enrollment ends the copy's.
//
// # Containment
//
// The host's secret ID inherits the login's links. Containing the login name, or whoever obtained the certificate from
// this cluster, therefore also blocks the host. The host's caller in the access inventory keeps its name and those
// login names, because reports and containments need them after the host's removal.
//
// A containment of `host:NAME` blocks the host's login name, so it also works after a removal for silence, and survives
// a restore. With `jwt` and `cert`, it also blocks the machine's login name at the rule's mount, so the machine can
// neither log in there nor enroll in another group. With `aws` it does not, because machines may share that name.
//
// If an ordinary login has given the machine an entity, a bare `NAME` still selects the host, unless that entity has
// another alias. If `NAME` is both a removed host and another login or entity, the error offers both. That search reads
// every recorded caller, so it runs only while the namespace has a rule; `host:NAME` always finds the host. An existing
// host hides a removed one of the same name. If the two enrolled through different mounts and groups, the removed one
// must also be contained by its entity ID.
import { hash } from 'node:crypto';
import type { EnrollmentRule } from '@lockstep/auth/identity/facts.generated';
import { readEntity } from '@lockstep/auth/identity/read-identity';
import { appendIdentityLinks, deriveLoginPrincipal } from '@lockstep/auth/token/links';
import { getLogTimeMs } from '@lockstep/contract/cluster-time';
import type { Call, Caller, LoginGrant } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import type { LoginRoleAndUser } from '@lockstep/contract/login-failure';
import { requireLinksWithinLimit } from '@lockstep/contract/provenance';
import type { AdmittedRequest } from '../../../../request/admitted-request.ts';
import { describeLoginFailure } from '../../../../request/audit/login-failures.ts';
import { listPresentedLinks, listPresentedSubjects } from '../../../../request/credentials/presented-links.ts';
import { decideImpliedLogin } from '../../../../request/login/login.ts';
import { admitNestedRequest, buildNestedWrite, verifyAdmittedLogin } from '../../../../request/nested-requests.ts';
import { chargeRateLimitQuota } from '../../../../request/quotas/charge-quota.ts';
import { recordFailure } from '../../../../request/record-failure.ts';
import { resolveRoute } from '../../../../request/routing/resolve-request.ts';
import type { Runtime } from '../../../../request/runtime/runtime.ts';
import { getCallScope, type ScopedRequest } from '../../../../request/scope.ts';
import { requireUncontained } from '../../../access/containment/retire.ts';
import { toHostName } from '../host-name.ts';
import { hostNameLengthMax } from '../limits.ts';
import { findRuleLogin } from '../../../../request/login/enrollment-login.ts';

/** A machine whose credential the rule's role accepts. */
export interface VerifiedMachine {
  /** The name of its host. */
  readonly name: string;
  /** Differs between machines that have the same name, such as the sessions of two IAM roles. */
  readonly id: string;
  /** The client of the requests that create the host. It has the links of the login, and no permissions. */
  readonly caller: Caller;
}

/**
 * @param proof - The body of the login, without its role.
 * @throws {LockstepError} The error of the login, or `invalid-input` if it has no usable name.
 */
export async function verifyMachine(
  runtime: Runtime,
  call: Call,
  rule: EnrollmentRule,
  proof: JsonObject,
): Promise<VerifiedMachine> {
  const login = findRuleLogin(runtime, getCallScope(call), rule);
  if (login === undefined)
    throw new LockstepError(
      'failed-precondition',
      `the enrollment rule of host group "${rule.group}" names an auth mount that was disabled; write the rule again`,
    );
  const request = buildNestedWrite(call, `${login.mountPath}login`, { ...proof, [login.roleField]: rule.role });
  const resolution = resolveRoute(runtime, request);
  if (resolution.kind !== 'route' || resolution.mount.view.id !== rule.loginMount)
    throw new LockstepError('unavailable', 'the auth mount of the enrollment rule is moving; try again');
  chargeRateLimitQuota(runtime, request, call.now, resolution);
  let noted: LoginRoleAndUser = {};
  const noteLogin = (subject: LoginRoleAndUser): void => {
    noted = { ...noted, ...subject };
  };
  // This call has the client's certificate, and the enrollment depends on what it reads.
  const loginCall = { ...runtime.createNestedCall({ ...call, caller: undefined }, resolution.mount.view), noteLogin };
  const admitted = { ...admitNestedRequest(runtime, { request, resolution }, call), call: loginCall };
  try {
    const grant = await verifyAdmittedLogin(admitted);
    const signedName = login.findName(grant) ?? '';
    const name = toHostName(signedName);
    // The checks of the login would refuse this too, but would not name the containment.
    if (name !== undefined && login.isNameAlias)
      requireUncontained(runtime, `host "${name}"`, [deriveLoginPrincipal(resolution.mount.view, name)]);
    const caller = buildCaller(runtime, request, admitted, { ...grant, role: rule.role });
    if (name === undefined)
      throw new LockstepError(
        'invalid-input',
        `the host's name is ${login.nameSource}, which must be 1 to ${hostNameLengthMax} letters and digits, with "-" and "." between them`,
      );
    const subject = admitted.engine.inventory?.findSubject?.({ payload: grant.payload, alias: signedName });
    const id = hash('sha256', JSON.stringify([rule.loginMount, rule.role, subject, signedName]), 'base64url');
    return { name, id, caller };
  } catch (error) {
    const failure = describeLoginFailure(request, admitted, noted, error);
    recordFailure(runtime, request, { error, login: failure, nowMs: call.now });
    throw error;
  }
}

/** Makes the checks that follow every auth method: of blocks, the entity, the client's address and MFA. */
function buildCaller(runtime: Runtime, request: ScopedRequest, admitted: AdmittedRequest, grant: LoginGrant): Caller {
  const { call, scope, storedPath: path } = admitted;
  const presented = listPresentedLinks(runtime, admitted, grant);
  const { token } = decideImpliedLogin(runtime, {
    request,
    path,
    call,
    grant: { ...grant, provenance: presented },
    subjects: listPresentedSubjects(admitted),
  });
  // The login has an entity only if an ordinary login or an administrator has created one.
  const entityId = readEntity(runtime.state(scope.mounts.identity), token.entityId)?.id ?? '';
  const login = { mount: call.mount, alias: grant.alias, entityId };
  const provenance = appendIdentityLinks(presented, login, getLogTimeMs(call));
  requireLinksWithinLimit(provenance);
  return {
    tokenId: '',
    accessor: '',
    hasRecord: false,
    displayName: token.displayName,
    policies: [],
    isRoot: false,
    hasSudo: false,
    entityId,
    satisfiedMfa: [],
    identity: { entity: undefined, groups: [] },
    provenance,
    hasAccessUnder: () => false,
  };
}
