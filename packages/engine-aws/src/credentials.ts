// Issues and revokes the credential of a role, which is an IAM user or a session.
import {
  type Call,
  createRouteFactory,
  type Decision,
  type IssuedLeaseOrToken,
  type Route,
} from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { FieldValues } from '@lockstep/contract/fields';
import { type AwssecretsFact, leasedCredentialCodec } from './facts.generated.ts';
import { issueUser, revokeUser } from './iam-users.ts';
import { rolePrefix } from './keys.ts';
import { findRole } from './records.ts';
import { pathSelectedType } from './roles.ts';
import {
  credentialFields,
  findSessionSecondsMax,
  issueFederationToken,
  issueSession,
  revokeSession,
} from './sessions.ts';

type CredentialRequest = FieldValues<typeof credentialFields>;
const route = createRouteFactory<AwssecretsFact>();

const issue = {
  summary: 'Generate an IAM user or a session',
  fields: credentialFields,
  uses: { name: { kind: 'engine-role', folder: 'roles/' } },
  exposes: { kind: 'aws-session', field: 'name', prefix: rolePrefix, findTtlSeconds: findSessionSecondsMax },
  handle: (call: Call, fields: CredentialRequest) => issueCredential(call, fields, 'creds'),
} as const;

const issueAtSts = {
  ...issue,
  handle: (call: Call, fields: CredentialRequest) => issueCredential(call, fields, 'sts'),
};

export const credentialRoutes: readonly Route<AwssecretsFact>[] = [
  route({ operation: 'read', path: 'creds/:name', comparedState: 'none', ...issue }),
  route({ operation: 'write', path: 'creds/:name', ...issue }),
  route({ operation: 'read', path: 'sts/:name', aliasOf: 'creds/:name', comparedState: 'none', ...issueAtSts }),
  route({ operation: 'write', path: 'sts/:name', aliasOf: 'creds/:name', ...issueAtSts }),
];

function issueCredential(call: Call, fields: CredentialRequest, folder: 'creds' | 'sts'): Decision<AwssecretsFact> {
  const role = findRole(call.state, fields.name);
  if (role === undefined) throw new LockstepError('invalid-input', `role "${fields.name}" not found`);
  const isUser = role.credentialType === pathSelectedType ? folder === 'creds' : role.credentialType === 'iam_user';
  const ownFolder = isUser ? 'creds' : 'sts';
  if (role.isLegacy && folder !== ownFolder)
    throw new LockstepError('invalid-input', `role "${role.name}" was written with arn; use ${ownFolder}/${role.name}`);
  if (isUser) return issueUser(call, role);
  return role.credentialType === 'assumed_role'
    ? issueSession(call, role, fields)
    : issueFederationToken(call, role, fields.ttl);
}

export async function revokeCredential(
  call: Call,
  { payload, issuedMs }: IssuedLeaseOrToken,
): Promise<Decision<AwssecretsFact>> {
  const leased = leasedCredentialCodec.decode(payload);
  return leased.username === ''
    ? revokeSession(call, leased, issuedMs)
    : await revokeUser(call, leased.username, issuedMs);
}
