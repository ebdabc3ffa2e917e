// Leased IAM users. A user is created only after its lease is recorded, so no crash leaves one that nothing will
// delete.
import { findAwsErrorCode } from '@lockstep/aws-api/errors';
import type { IamClient } from '@lockstep/aws-api/sdk';
import type { Call, Decision, EffectDecision, IssuedLeaseOrToken, LeaseGrant } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { isUnsent, withAwsErrors } from './aws-errors.ts';
import { openIam, parseAccessKey } from './clients.ts';
import { deleteUser } from './delete-user.ts';
import {
  type AccessKey,
  type AwssecretsFact,
  leaseConfigCodec,
  leasedCredentialCodec,
  type Role,
} from './facts.generated.ts';
import { leasedUserPrefix } from './keys.ts';
import { signatureLifetimeMs } from './limits.ts';
import { findLeaseConfig, getRootConfig } from './records.ts';
import { generateName } from './usernames.ts';

export function issueUser(call: Call, role: Role): Decision<AwssecretsFact> {
  const template = getRootConfig(call.state).usernameTemplate;
  const username = generateName(call, { template, role: role.name, kind: 'user' });
  if (call.state.get(leasedUserPrefix + username) !== undefined)
    throw new LockstepError('failed-precondition', `username_template produced "${username}", which is in use`);
  return {
    facts: [{ type: 'userLeased', username }],
    lease: buildUserLease(call, leasedCredentialCodec.encode({ ...leasedCredentialCodec.initial, username })),
    reply: {},
    effect: (during) => createUser(during, role, username),
  };
}

/** Extends a lease. IAM does not know when a user expires, so it is not called. */
export function renewUser(call: Call, { payload }: IssuedLeaseOrToken): Promise<Decision<AwssecretsFact>> {
  return Promise.resolve({ reply: {}, lease: buildUserLease(call, payload) });
}

function buildUserLease(call: Call, payload: Uint8Array): LeaseGrant {
  return { ...(findLeaseConfig(call.state) ?? leaseConfigCodec.initial), isRenewable: true, payload };
}

/** Cancels the lease if the user has certainly not been created. A user of that name is then someone else's. */
async function createUser(call: Call, role: Role, username: string): Promise<EffectDecision<AwssecretsFact>> {
  // The SDK retries a request, so its last error does not show whether an earlier attempt took effect.
  let mayExist = false;
  const send: Call['fetch'] = async (url, request) => {
    const response = await call.fetch(url, request).catch((error: unknown) => {
      mayExist ||= !isUnsent(error);
      throw error;
    });
    mayExist ||= response.status < 400 || response.status >= 500;
    return response;
  };
  try {
    const key = await withAwsErrors(`create the IAM user "${username}"`, async () =>
      createUserWithKey(
        await openIam({ environment: call.environment, signal: call.signal, fetch: send }, getRootConfig(call.state)),
        role,
        username,
      ),
    );
    const data = { access_key: key.id, secret_key: key.secret.revealText(), session_token: null };
    return { ignoresConflicts: 'IAM has already changed', reply: { data } };
  } catch (error) {
    if (mayExist || !(error instanceof LockstepError)) throw error;
    return {
      facts: [{ type: 'userDeleted', username, repeatAtMs: 0 }],
      ignoresConflicts: 'the user was never created',
      refusal: error,
      cancelsLease: true,
      reply: {},
    };
  }
}

/** Makes the same calls as Vault, so that an IAM policy that was written for Vault allows them. */
async function createUserWithKey(iam: IamClient, role: Role, UserName: string): Promise<AccessKey> {
  const PermissionsBoundary = role.permissionsBoundaryArn || undefined;
  await iam.createUser({ UserName, Path: role.userPath || '/', PermissionsBoundary });
  for (const PolicyArn of role.policyArns) await iam.attachUserPolicy({ UserName, PolicyArn });
  if (role.policyDocument !== '')
    await iam.putUserPolicy({ UserName, PolicyName: role.name, PolicyDocument: role.policyDocument });
  for (const GroupName of role.iamGroups) await iam.addUserToGroup({ UserName, GroupName });
  if (role.iamTags.length > 0)
    await iam.tagUser({ UserName, Tags: role.iamTags.map(({ key, value }) => ({ Key: key, Value: value })) });
  return parseAccessKey((await iam.createAccessKey({ UserName })).AccessKey);
}

/**
 * Deletes a lease's user. The deletion of a young user is repeated later, because the request that creates it may still
 * be on its way, and IAM may not yet show a user that exists.
 */
export async function revokeUser(call: Call, username: string, issuedMs: number): Promise<Decision<AwssecretsFact>> {
  await deleteUser(call, username);
  const settledMs = issuedMs + signatureLifetimeMs;
  return { facts: [{ type: 'userDeleted', username, repeatAtMs: settledMs > call.now ? settledMs : 0 }], reply: {} };
}

export async function repeatDeletion(call: Call, username: string): Promise<Decision<AwssecretsFact>> {
  await deleteUser(call, username).catch((error: unknown) => {
    // A user that does not exist has no path, so a policy for one path denies the request.
    if (findAwsErrorCode(error) !== 'AccessDenied') throw error;
  });
  return { facts: [{ type: 'userDeleted', username, repeatAtMs: 0 }], ignoresConflicts: 'the user is gone', reply: {} };
}
