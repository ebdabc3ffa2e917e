// Sessions of assumed roles, and federation tokens. STS cannot end a session, so its lease only records who holds it.
import type { IamClient, StsClient } from '@lockstep/aws-api/sdk';
import type { Call, Decision, EffectDecision } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { durationField, type FieldValues, textField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import type { ReadableState } from '@lockstep/contract/state';
import { withAwsErrors } from './aws-errors.ts';
import { openIam, openSts, parseAccessKey } from './clients.ts';
import { type AwssecretsFact, type LeasedCredential, leasedCredentialCodec, type Role } from './facts.generated.ts';
import { arnLengthMax, federationToken, policyDocumentLengthMax, usernameLengthMax } from './limits.ts';
import { nameField } from './names.ts';
import { findRole, getRootConfig } from './records.ts';
import { generateName, normalizeName } from './usernames.ts';
import { capTtlByAccessGrants } from '@lockstep/contract/access-grant-links';

/** Lifetimes of a session that STS accepts, and its default. */
const sessionSeconds = { min: 900, default: 3_600, max: 43_200 } as const;

export const credentialFields = {
  name: nameField,
  role_arn: textField({ description: 'IAM role to assume, if role_arns has several', max: arnLengthMax }),
  ttl: durationField({ description: 'Lifetime of a session, from 15 minutes to max_sts_ttl' }),
  role_session_name: textField({ description: 'Name of a session', max: usernameLengthMax }),
};

interface SessionRequest {
  readonly name: string;
  readonly seconds: number;
  /** Completes "cannot …" in error messages. */
  readonly action: string;
  readonly send: (
    sts: StsClient,
    policies: { readonly Policy: string | undefined; readonly PolicyArns: { arn: string }[] | undefined },
  ) => Promise<{
    readonly Credentials?:
      | { readonly [name in 'AccessKeyId' | 'SecretAccessKey' | 'SessionToken']: string | undefined }
      | undefined;
    readonly AssumedRoleUser?: { readonly Arn: string | undefined } | undefined;
  }>;
}

export function issueSession(
  call: Call,
  role: Role,
  fields: FieldValues<typeof credentialFields>,
): Decision<AwssecretsFact> {
  const seconds = selectSeconds(call, role, fields.ttl);
  const sourceIdentity = role.setsSourceIdentity ? getSourceIdentity(call, role, fields.role_session_name) : undefined;
  const template = getRootConfig(call.state).usernameTemplate;
  const sessionName =
    sourceIdentity ??
    (normalizeName(fields.role_session_name ?? '') ||
      generateName(call, { template, role: role.name, kind: 'session' }));
  const request = {
    RoleArn: selectRoleArn(role, fields.role_arn ?? ''),
    RoleSessionName: sessionName,
    DurationSeconds: seconds,
    SourceIdentity: sourceIdentity,
  };
  return leaseSession(role, {
    name: sessionName,
    seconds,
    action: `assume the role ${request.RoleArn}`,
    send: (sts, policies) =>
      sts.assumeRole({
        ...request,
        ...policies,
        ExternalId: role.externalId || undefined,
        Tags:
          role.sessionTags.length === 0
            ? undefined
            : role.sessionTags.map(({ key, value }) => ({ Key: key, Value: value })),
      }),
  });
}

/** Issues a session of the mount's own IAM user, which the role's policies limit. */
export function issueFederationToken(call: Call, role: Role, ttlSeconds: number | undefined): Decision<AwssecretsFact> {
  if (role.policyArns.length + role.iamGroups.length === 0 && role.policyDocument === '')
    throw new LockstepError(
      'failed-precondition',
      `the role "${role.name}" needs policy_document, policy_arns or iam_groups for a federation token`,
    );
  const seconds = selectSeconds(call, role, ttlSeconds);
  const name = generateName(call, {
    template: getRootConfig(call.state).usernameTemplate,
    role: role.name,
    kind: 'federation',
  });
  return leaseSession(role, {
    name,
    seconds,
    action: 'get a federation token',
    send: (sts, policies) => sts.getFederationToken({ Name: name, DurationSeconds: seconds, ...policies }),
  });
}

const getStsSecondsMax = (role: Role | undefined): number =>
  role?.credentialType === 'assumed_role' ? sessionSeconds.max : federationToken.secondsMax;

function selectSeconds(call: Call, role: Role, ttlSeconds: number | undefined): number {
  const wantedSeconds = ttlSeconds ?? (role.defaultStsTtlSeconds || sessionSeconds.default);
  const grantedSeconds = capTtlByAccessGrants(call, Infinity);
  if (grantedSeconds < sessionSeconds.min)
    throw fieldError(
      'ttl',
      `must be at least 15m for STS, but the access grant expires in ${grantedSeconds}s; end it and request another`,
    );
  const seconds = Math.min(wantedSeconds, role.maxStsTtlSeconds || call.mount.maxLeaseTtlSeconds, grantedSeconds);
  if (seconds < sessionSeconds.min || seconds > getStsSecondsMax(role))
    throw fieldError(
      'ttl',
      `would be ${seconds}s, but STS allows 15m to ${getStsSecondsMax(role) / 3_600}h; check the role's and the mount's TTLs too`,
    );
  return seconds;
}

function leaseSession(role: Role, request: SessionRequest): Decision<AwssecretsFact> {
  const { name: sessionName, seconds } = request;
  const payload = leasedCredentialCodec.encode({ username: '', sessionName, sessionSeconds: seconds });
  return {
    lease: { ttlSeconds: seconds, maxTtlSeconds: seconds, isRenewable: false, payload },
    reply: {},
    effect: (during) => startSession(during, role, request),
  };
}

function selectRoleArn({ name, roleArns }: Role, requested: string): string {
  const arn = requested || (roleArns.length === 1 ? roleArns[0] : undefined);
  if (arn !== undefined && roleArns.includes(arn)) return arn;
  throw fieldError('role_arn', `must be one of the role_arns of the role "${name}"`);
}

/** Returns the name of the caller's entity, or its ID if STS would refuse the name or it looks like another's ID. */
function getSourceIdentity({ caller }: Call, role: Role, sessionName: string | undefined): string {
  if (sessionName)
    throw fieldError('role_session_name', `cannot be chosen, because "${role.name}" has set_source_identity`);
  if (!caller?.entityId)
    throw new LockstepError(
      'failed-precondition',
      `the role "${role.name}" has set_source_identity; use a token that has an entity`,
    );
  const name = caller.identity.entity?.name ?? '';
  return /^(?![\da-f-]{36}$)[\w+=,.@-]{2,64}$/.test(name) ? name : caller.entityId;
}

async function startSession(call: Call, role: Role, request: SessionRequest): Promise<EffectDecision<AwssecretsFact>> {
  const ignoresConflicts = 'the step records no facts';
  try {
    const data = await withAwsErrors(request.action, () => requestSession(call, role, request));
    return { ignoresConflicts, reply: { data } };
  } catch (error) {
    if (!(error instanceof LockstepError)) throw error;
    // Nobody has the credentials of a session that may have started.
    return { ignoresConflicts, refusal: error, cancelsLease: true, reply: {} };
  }
}

async function requestSession(call: Call, role: Role, request: SessionRequest): Promise<JsonObject> {
  const config = getRootConfig(call.state);
  const { policyArns, policyDocument } =
    role.iamGroups.length === 0 ? role : await addGroupPolicies(await openIam(call, config), role);
  const sts = await openSts(call, config);
  const { Credentials: credentials, AssumedRoleUser: user } = await request.send(sts, {
    Policy: policyDocument || undefined,
    PolicyArns: policyArns.length === 0 ? undefined : policyArns.map((arn) => ({ arn })),
  });
  const { id, secret } = parseAccessKey(credentials);
  const token = credentials?.SessionToken;
  if (!token) throw new LockstepError('unavailable', 'STS returned no session token; check sts_endpoint');
  return {
    access_key: id,
    secret_key: secret.revealText(),
    session_token: token,
    security_token: token,
    ...(user && { arn: user.Arn ?? '' }),
    ttl: request.seconds,
  };
}

/**
 * Returns the session policies of a role that has groups. STS takes one inline policy, so their statements are joined.
 */
async function addGroupPolicies(iam: IamClient, role: Role): Promise<Pick<Role, 'policyArns' | 'policyDocument'>> {
  const policyArns = [...role.policyArns];
  const documents: string[] = [];
  // A missing policy could be one that denies access.
  const tooLarge = new LockstepError(
    'failed-precondition',
    `the iam_groups of "${role.name}" have too many policies for a session`,
  );
  for (const GroupName of role.iamGroups) {
    const attached = await iam.listAttachedGroupPolicies({ GroupName });
    const inline = await iam.listGroupPolicies({ GroupName });
    if (attached.IsTruncated === true || inline.IsTruncated === true) throw tooLarge;
    policyArns.push(...(attached.AttachedPolicies ?? []).flatMap(({ PolicyArn }) => PolicyArn ?? []));
    for (const PolicyName of inline.PolicyNames ?? []) {
      documents.push(decodeURIComponent((await iam.getGroupPolicy({ GroupName, PolicyName })).PolicyDocument ?? ''));
      if (documents.join('').length > policyDocumentLengthMax) throw tooLarge;
    }
  }
  if (role.policyDocument !== '') documents.push(role.policyDocument);
  if (policyArns.length === 0 && documents.length === 0)
    throw new LockstepError(
      'failed-precondition',
      `the iam_groups of "${role.name}" have no policies, so nothing would limit the session; add one, or clear iam_groups`,
    );
  const Statement = documents.flatMap((text): unknown => JSON.parse(text).Statement ?? []);
  const policyDocument = documents.length === 0 ? '' : JSON.stringify({ Version: '2012-10-17', Statement });
  return { policyArns: [...new Set(policyArns)], policyDocument };
}

/** Ends the lease of a session, and says so if the session itself remains valid. */
export function revokeSession(call: Call, session: LeasedCredential, issuedMs: number): Decision<AwssecretsFact> {
  if (issuedMs + session.sessionSeconds * 1_000 <= call.now) return { reply: {} };
  const until = new Date(issuedMs + session.sessionSeconds * 1_000).toISOString();
  const warning =
    `STS cannot revoke credentials, so the session "${session.sessionName}" stays valid until ${until}; ` +
    "to end it, revoke the IAM role's sessions in AWS, or deny a federated user in the policy of the mount's user";
  return { reply: { warnings: [warning] } };
}

/** Returns the longest lifetime of a role's sessions in seconds, or undefined if it issues only IAM users. */
export function findSessionSecondsMax(state: ReadableState, name: string): number | undefined {
  const role = findRole(state, name);
  if (role?.credentialType === 'iam_user') return undefined;
  return Math.min(role?.maxStsTtlSeconds || Infinity, getStsSecondsMax(role));
}
