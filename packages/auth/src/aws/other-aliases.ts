import type { ReadableState } from '@lockstep/contract/state';
import { isWildcardArn } from './bound-principals.ts';
import { getIdentityConfig } from './identity-config.ts';
import { awsRoles } from './roles.ts';

/** Implements `EngineInventory.explainOtherAliases`. */
export async function explainOtherAliases(state: ReadableState, alias: string): Promise<string | undefined> {
  const { iamAlias } = getIdentityConfig(state);
  if (iamAlias === 'full_arn' && alias.includes(':assumed-role/'))
    return 'with iam_alias=full_arn, whoever can assume the IAM role chooses the session name in the alias';
  if (iamAlias !== 'role_id') return undefined;
  const own = await awsRoles.search(state, ({ roleId }) => roleId === alias);
  const other =
    own &&
    (await awsRoles.search(
      state,
      ({ roleId, principalArns }) =>
        roleId !== alias && principalArns.some((a) => own.principalArns.some((b) => covers(a, b) || covers(b, a))),
    ));
  return (
    other && `with iam_alias=role_id, each role is an alias, and the role ${other.name} admits the same IAM principal`
  );
}

function covers(pattern: string, arn: string): boolean {
  return isWildcardArn(pattern) ? arn.startsWith(pattern.slice(0, -1)) : pattern === arn;
}
