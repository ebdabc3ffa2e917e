import type { JsonObject } from '@lockstep/client/client';
import { getObjectField, isJsonObject } from '@lockstep/contract/json';
import type { FieldDifference } from '@lockstep/reports/diff-fields';
import { formatValue } from '../../../program/output.ts';
import { mfaEnforcementFolder } from '../kinds/mfa.ts';
import type { PlanStep } from '../plan-step.ts';
import { getWrittenFields, isSameResource } from './planned-state.ts';

/** An auth method through which the caller logs in, with the resources that affect that login. */
export interface CallerAuthMethod {
  /** Path of the auth mount, such as `auth/userpass`. */
  readonly mount: string;
  /** Paths of the user, role and configuration that may govern the login. Not all of them exist. */
  readonly resources: readonly string[];
}

/**
 * Returns the auth methods through which the caller logs in. For a token from a login, this is the method that issued
 * it. For a child token, these are its entity's methods and its token role.
 */
export function listCallerAuthMethods(token: JsonObject, entity: JsonObject | undefined): readonly CallerAuthMethod[] {
  const path = formatValue(token['path']);
  const [, role] = /^auth\/token\/create\/([^/]+)/.exec(path) ?? [];
  const [, mount] = /^(auth\/.+?)\/(?:login|oidc\/(?:callback|poll))(?:\/|$)/.exec(path) ?? [];
  if (mount !== undefined && role === undefined) return [describeLogin(mount, getObjectField(token, 'meta'))];
  const logins = listAliases(entity).map((alias) =>
    describeLogin(getAliasMount(alias), getObjectField(alias, 'metadata')),
  );
  return role === undefined ? logins : [...logins, { mount: 'auth/token', resources: [`auth/token/roles/${role}`] }];
}

/**
 * Maps a login metadata key to the API folder of the corresponding object. For example, the user in `username` is
 * stored under `users`.
 */
const collections = { username: 'users', role: 'role', role_name: 'role', cert_name: 'certs' } as const;

function describeLogin(mount: string, metadata: JsonObject = {}): CallerAuthMethod {
  const named = Object.entries(collections).flatMap(([key, collection]) =>
    metadata[key] === undefined ? [] : [`${mount}/${collection}/${formatValue(metadata[key])}`],
  );
  return { mount, resources: [...named, `${mount}/config`] };
}

const lifetimeField = /^((token_)?(ttl|max_ttl|explicit_max_ttl|period)|secret_id_ttl)$/;
/**
 * Matches a token lifetime of 1 to 59 seconds, which is so short that the token could expire during `apply`. The usual
 * cause is a missing unit, such as `8` instead of `8h`.
 */
const shortLifetime = /^[1-5]?[1-9]s?$|^[1-5]0s?$/;

/**
 * Returns true if the change cannot make a login fail. All other changes are treated as risky, because the CLI cannot
 * test a login without the caller's credentials.
 */
function isHarmless({ field, wanted }: FieldDifference, policyFields: readonly string[]): boolean {
  if (lifetimeField.test(field)) return !shortLifetime.test(formatValue(wanted));
  return policyFields.includes(field) || /^((token_)?policies|display_name)$/.test(field);
}

/** Describes how a plan step may prevent the caller from logging in, or returns undefined if it cannot. */
export function findLoginLockoutReason(
  step: PlanStep,
  { mount, resources }: CallerAuthMethod,
  policyFields: readonly string[] = [],
): string | undefined {
  if (step.kind === 'delete' && step.path === `sys/${mount}`) return 'removes the auth method that you log in with';
  if (step.kind !== 'delete' && step.path.startsWith(`${mfaEnforcementFolder}/`) && mount !== 'auth/token')
    return 'may prevent your next login, unless you have a secret for one of its MFA methods';
  // Also match paths below a resource, because AppRole has an endpoint for each field of a role.
  const isSubpath = resources.some((path) => step.path.startsWith(`${path}/`));
  if (!isSubpath && !resources.some((path) => isSameResource(step.path, path))) return undefined;
  if (step.kind === 'delete') return 'removes the user or role that you log in with';
  const fields = step.differences
    .filter((item) => isSubpath || !isHarmless(item, policyFields))
    .map(({ field }) => field);
  return fields.length === 0 ? undefined : `may prevent your next login (${fields.join(', ')})`;
}

/**
 * Returns true if the plan step deletes, renames or reassigns an alias that links one of the caller's logins to an
 * entity or group.
 */
export function removesCallerAlias(step: PlanStep, owner: JsonObject, logins: readonly CallerAuthMethod[]): boolean {
  const prefix = `identity/${'type' in owner ? 'group' : 'entity'}/name/`;
  const desired = getObjectField(getWrittenFields(step), 'aliases');
  if (!step.path.startsWith(prefix) || desired === undefined) return false;
  const isOwner = isSameResource(step.path, `${prefix}${formatValue(owner['name'])}`);
  const isDesired = (alias: JsonObject): boolean =>
    Object.entries(desired).some(
      ([mount, name]) =>
        getAliasMount({ mount_path: mount }) === getAliasMount(alias) &&
        isSameResource(formatValue(name), formatValue(alias['name'])),
    );
  return listAliases(owner)
    .filter((alias) => logins.some(({ mount }) => mount === getAliasMount(alias)))
    .some((alias) => isOwner !== isDesired(alias));
}

function listAliases({ aliases, alias }: JsonObject = {}): readonly JsonObject[] {
  return (Array.isArray(aliases) ? aliases : [alias]).filter(isJsonObject);
}

function getAliasMount(alias: JsonObject): string {
  return `auth/${formatValue(alias['mount_path']).replaceAll(/^auth\/|\/$/g, '')}`;
}
