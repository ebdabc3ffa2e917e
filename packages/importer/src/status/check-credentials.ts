import type { JsonObject } from '@lockstep/client/client';
import { importConcurrencyDefault } from '../limits.ts';
import { listNames } from '../migration.ts';
import { getStringField, ResponseError } from '../migration-client.ts';
import { type LiveToken, runCheck, type StatusContext } from './migration-status.ts';

/** Maximum tokens that are looked up in each namespace. Further tokens are counted as live. */
const tokenLookupsMax = 2_000;
/** Maximum lease prefixes that are listed in each namespace. With more, the leases count as not checked. */
const leasePrefixesMax = 5_000;

/**
 * Reports the live tokens and leases in one namespace of the source.
 *
 * @param uncounted - The reason why a token is no dependency, by accessor.
 */
export async function checkCredentials(context: StatusContext, uncounted: ReadonlyMap<string, string>): Promise<void> {
  const forTokens = 'list and sudo on this path, and update on auth/token/lookup-accessor, in the source Vault';
  await runCheck(context, 'auth/token/accessors', forTokens, () => checkTokens(context, uncounted));
  await runCheck(context, 'sys/leases/lookup', 'list and sudo below this path in the source Vault', () =>
    checkLeases(context),
  );
}

async function checkTokens(context: StatusContext, uncounted: ReadonlyMap<string, string>): Promise<void> {
  const { from, namespace, status } = context;
  const accessors = await listNames(from, `${namespace}auth/token/accessors`);
  const selected = accessors.slice(0, tokenLookupsMax);
  if (selected.length > 100)
    context.printProgress(`looking up ${selected.length} tokens in ${namespace || 'the root namespace'}`);
  const tokens: LiveToken[] = [];
  for (let start = 0; start < selected.length; start += importConcurrencyDefault) {
    const batch = selected.slice(start, start + importConcurrencyDefault);
    const found = await Promise.all(batch.map((accessor) => lookUpToken(context, accessor, uncounted.get(accessor))));
    tokens.push(...found.filter((token) => token !== undefined));
  }
  status.tokens.push(...tokens);
  const expiries = tokens.filter((token) => token.not_counted === null).map((token) => token.expire_time);
  const others = accessors.length - selected.length;
  if (expiries.length + others === 0) return;
  status.findings.push({
    kind: 'in-use',
    path: `${namespace}auth/token/`,
    problem: `live tokens: ${expiries.length + others}${others > 0 ? '' : describeExpiry(expiries)}`,
    next: 'Have their clients log in to Lockstep. Then let the tokens expire, or revoke them by accessor in the source Vault.',
  });
}

function describeExpiry(expiries: readonly (string | null)[]): string {
  const permanent = expiries.filter((time) => time === null).length;
  if (permanent > 0) return `, ${permanent} without an expiry`;
  const lastMs = Math.max(...expiries.map((time) => Date.parse(time ?? '')));
  return `; the last expires at ${new Date(lastMs).toISOString()} unless it is renewed`;
}

/** Returns undefined if the token has ended since it was listed. */
async function lookUpToken(
  { from, namespace }: StatusContext,
  accessor: string,
  reason: string | undefined,
): Promise<LiveToken | undefined> {
  let token: JsonObject;
  try {
    token = (await from.request('POST', `${namespace}auth/token/lookup-accessor`, { accessor })) ?? {};
  } catch (error) {
    // Vault returns 403 both for an ended token and for a missing permission, so only the message differs.
    if (error instanceof ResponseError && /invalid accessor|bad token/.test(error.message)) return undefined;
    throw error;
  }
  // Lockstep grants nothing to the root policy of an old token.
  const isRoot = JSON.stringify(token['policies']) === '["root"]';
  return {
    namespace,
    accessor,
    display_name: getStringField(token, 'display_name'),
    expire_time: getStringField(token, 'expire_time') || null,
    not_counted: reason ?? (isRoot ? 'root token' : null),
  };
}

/** Counts the leases of secrets. Only the source can revoke them, and it does so even if their mount has moved. */
async function checkLeases({ from, namespace, status }: StatusContext): Promise<void> {
  const prefixes = [''];
  // The loop also visits the prefixes that it appends.
  for (const prefix of prefixes) {
    const names = await listNames(from, `${namespace}sys/leases/lookup/${prefix}`);
    // The leases below auth/ are those of tokens.
    const children = names
      .filter((name) => name.endsWith('/') && `${prefix}${name}` !== 'auth/')
      .filter((name) => !status.awaiting_take_over.includes(`${namespace}${prefix}${name}`));
    if (prefixes.length + children.length > leasePrefixesMax)
      throw new ResponseError(413, `there are more than ${leasePrefixesMax} lease prefixes`);
    prefixes.push(...children.map((name) => `${prefix}${name}`));
    const count = names.filter((name) => !name.endsWith('/')).length;
    if (count === 0) continue;
    status.leases.push({ prefix: `${namespace}${prefix}`, count });
    status.findings.push({
      kind: 'in-use',
      path: `${namespace}${prefix}`,
      problem: `leases that only the source Vault can revoke: ${count}`,
      next: 'Have their clients get new credentials from Lockstep. Then let the leases expire, or revoke this prefix in the source Vault only.',
    });
  }
}
