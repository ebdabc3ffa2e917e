import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { textField, type FieldValues } from '@lockstep/contract/fields';
import type { ReadableState } from '@lockstep/contract/state';
import { listNames, paginationFields } from '../roles/list-names.ts';
import { buildDeletion } from '@lockstep/contract/read-set';
import { type AwsAccountRole, awsAccountRoleCodec, type AwsFact } from './facts.generated.ts';
import { accountRoleKey, accountRolePrefix } from './keys.ts';
import { arnLengthMax } from './limits.ts';

type AccountRequest = FieldValues<typeof accountFields>;

type AccountRoleRequest = FieldValues<typeof accountRoleFields>;

const accountFields = {
  account_id: textField({ description: 'AWS account ID', required: true }),
};

const accountRoleFields = {
  ...accountFields,
  sts_role: textField({ description: 'ARN of the role to assume in the account', default: '', max: arnLengthMax }),
  external_id: textField({ description: "External ID that the role's trust policy requires", default: '' }),
};

const route = createRouteFactory<AwsFact>();

export const accountRoleRoutes: readonly Route<AwsFact>[] = [
  route.harmless({
    operation: 'list',
    path: 'config/sts',
    summary: 'List the accounts that have a role to assume',
    fields: paginationFields,
    handle: async (call, page) => ({ reply: { data: { keys: await listNames(call, accountRolePrefix, page) } } }),
  }),
  route.reviewed({
    operation: 'write',
    path: 'config/sts/:account_id',
    summary: 'Set the role to assume for lookups in an account',
    fields: accountRoleFields,
    exists: (call, { account_id }) => findAccountRole(call.state, account_id) !== undefined,
    form: { noun: 'STS role' },
    handle: writeAccountRole,
  }),
  route.harmless({
    operation: 'read',
    path: 'config/sts/:account_id',
    summary: "Read an account's role",
    fields: accountFields,
    handle: readAccountRole,
  }),
  route.reviewed({
    operation: 'delete',
    path: 'config/sts/:account_id',
    summary: "Delete an account's role",
    fields: accountFields,
    handle: deleteAccountRole,
  }),
];

export function findAccountRole(state: ReadableState, accountId: string): AwsAccountRole | undefined {
  const stored = state.get(accountRoleKey(accountId));
  return stored === undefined ? undefined : awsAccountRoleCodec.decode(stored);
}

/** Replaces the role for an account, as in Vault. */
function writeAccountRole(_call: Call, fields: AccountRoleRequest): Decision<AwsFact> {
  const { account_id: accountId, sts_role: roleArn, external_id: externalId } = fields;
  if (roleArn === '') throw new LockstepError('invalid-input', 'missing sts role', { field: 'sts_role' });
  if (!/^\d{12}$/.test(accountId)) throw fieldError('account_id', 'must have 12 digits');
  return { facts: [{ type: 'accountRoleWritten', accountId, roleArn, externalId }], reply: {} };
}

function readAccountRole(call: Call, fields: AccountRequest): Decision<AwsFact> {
  const role = findAccountRole(call.state, fields.account_id);
  if (role === undefined) throw new LockstepError('not-found', '');
  const { roleArn, externalId } = role;
  return { reply: { data: { sts_role: roleArn, ...(externalId === '' ? {} : { external_id: externalId }) } } };
}

function deleteAccountRole(call: Call, { account_id: accountId }: AccountRequest): Decision<AwsFact> {
  const exists = findAccountRole(call.state, accountId) !== undefined;
  return buildDeletion(exists ? [{ type: 'accountRoleDeleted', accountId }] : []);
}
