import type { Call, Decision } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { textField, type FieldValues } from '@lockstep/contract/fields';
import type { ReadableState } from '@lockstep/contract/state';
import { buildDeletion } from '@lockstep/contract/read-set';
import { type AwsAccountRole, awsAccountRoleCodec, type AwsFact } from './facts.generated.ts';
import { accountRoleKey } from './keys.ts';
import { arnLengthMax } from './limits.ts';

type AccountRequest = FieldValues<typeof accountFields>;

type AccountRoleRequest = FieldValues<typeof accountRoleFields>;

export const accountFields = {
  account_id: textField({ description: 'AWS account ID', required: true }),
};

export const accountRoleFields = {
  ...accountFields,
  sts_role: textField({ description: 'ARN of the role to assume in the account', default: '', max: arnLengthMax }),
  external_id: textField({ description: "External ID that the role's trust policy requires", default: '' }),
};

export function findAccountRole(state: ReadableState, accountId: string): AwsAccountRole | undefined {
  const stored = state.get(accountRoleKey(accountId));
  return stored === undefined ? undefined : awsAccountRoleCodec.decode(stored);
}

/** Replaces the role for an account, as in Vault. */
export function writeAccountRole(_call: Call, fields: AccountRoleRequest): Decision<AwsFact> {
  const { account_id: accountId, sts_role: roleArn, external_id: externalId } = fields;
  if (roleArn === '') throw new LockstepError('invalid-input', 'missing sts role', { field: 'sts_role' });
  if (!/^\d{12}$/.test(accountId)) throw fieldError('account_id', 'must have 12 digits');
  return { facts: [{ type: 'accountRoleWritten', accountId, roleArn, externalId }], reply: {} };
}

export function readAccountRole(call: Call, fields: AccountRequest): Decision<AwsFact> {
  const role = findAccountRole(call.state, fields.account_id);
  if (role === undefined) throw new LockstepError('not-found', '');
  const { roleArn, externalId } = role;
  return { reply: { data: { sts_role: roleArn, ...(externalId === '' ? {} : { external_id: externalId }) } } };
}

export function deleteAccountRole(call: Call, { account_id: accountId }: AccountRequest): Decision<AwsFact> {
  const exists = findAccountRole(call.state, accountId) !== undefined;
  return buildDeletion(exists ? [{ type: 'accountRoleDeleted', accountId }] : []);
}
