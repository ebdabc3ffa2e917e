import { type Call, type Decision, type Held, type LoginGrant, unchanged } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { restoredTerms } from '@lockstep/contract/token-terms';
import { embed, message, type MessageCodec, repeatedText, text } from '@lockstep/contract/wire';
import { failedNow, failuresKey, hasFailed, isLockedOut } from '../lockout/failures.ts';
import { findConfig } from './config.ts';
import { askDirectory } from './directory.ts';
import type { LdapConfig, LdapFact } from './facts.generated.ts';
import { findPerson, looksPeopleUp, type Person, provePerson } from './find-person.ts';
import { groupPrefix, userPrefix } from './keys.ts';
import { findGroup, findUser, spelled } from './policies.ts';

/** Login data stored with a token for use at renewal. It never includes the password. */
interface LoggedIn {
  readonly name: string;
  readonly person: Person | undefined;
}
const loggedIn: MessageCodec<LoggedIn> = message({
  name: text(1),
  person: embed(2, message({ dn: text(1), alias: text(2), groups: repeatedText(3) })),
});

/** Logs in with LDAP credentials. A wrong password, an unknown user and a locked-out user all get the same error. */
export async function logIn(
  call: Call,
  { username, password }: { readonly username: string; readonly password: string },
): Promise<Decision<LdapFact>> {
  // LDAP servers accept an empty password as an anonymous bind.
  if (password === '') throw new LockstepError('invalid-input', 'missing password');
  const { config, unchanged: sameConfig } = findConfig(call);
  const refusal = new LockstepError('invalid-input', 'invalid username or password');
  // Track lockout by the supplied name until the search returns the canonical one, since a userfilter may match an
  // entry under many names.
  let name = spelled(call, username);
  if (isLockedOut(call, name)) return { refusal, reply: {} };
  const mayTry = (known: string): boolean => {
    name = spelled(call, known);
    return !isLockedOut(call, name);
  };
  const person = await askDirectory(call, config, (directory) =>
    provePerson(directory, config, { name: username, password, mayTry }),
  );
  if (isLockedOut(call, name)) return { refusal, reply: {} };
  if (person === undefined) return { facts: [{ type: 'loginFailed', ...failedNow(call, name) }], refusal, reply: {} };
  const { login, expects } = grantOf(call, config, { name: username, person });
  return {
    facts: hasFailed(call.state, name) ? [{ type: 'failuresReset', name }] : [],
    expects: [sameConfig, unchanged(call.state, failuresKey(name)), ...expects],
    reply: {},
    login,
  };
}

/**
 * Renews a token. If the mount can search for users, it refreshes the groups and fails if the user no longer exists.
 */
export async function renewLogin(call: Call, held: Held): Promise<Decision<LdapFact>> {
  const { config, unchanged: sameConfig } = findConfig(call);
  const before = loggedIn.decode(held.payload);
  const person = looksPeopleUp(config)
    ? await askDirectory(call, config, (directory) => findPerson(directory, config, before.name))
    : before.person;
  if (person === undefined || person.alias !== before.person?.alias)
    throw new LockstepError('failed-precondition', 'the user no longer exists in the directory');
  const { login, expects } = grantOf(call, config, { name: before.name, person });
  return { expects: [sameConfig, ...expects], reply: {}, login };
}

function grantOf(
  call: Call,
  config: LdapConfig,
  { name, person }: { readonly name: string; readonly person: Person },
): { readonly login: LoginGrant; readonly expects: ReturnType<typeof unchanged>[] } {
  const user = findUser(call, name);
  const groups = [...new Set([...person.groups, ...(user?.groups ?? [])])];
  const ofGroups = groups.flatMap((group) => findGroup(call, group)?.policies ?? []);
  const terms = restoredTerms(config.terms);
  const username = spelled(call, name);
  const metadata = { username };
  return {
    login: {
      alias: { name: person.alias, metadata: { name: username, username } },
      groups,
      displayName: username,
      metadata,
      terms: { ...terms, policies: [...new Set([...terms.policies, ...(user?.policies ?? []), ...ofGroups])].sort() },
      payload: loggedIn.encode({ name, person }),
    },
    expects: [userPrefix + spelled(call, name), ...groups.map((group) => groupPrefix + spelled(call, group))].map(
      (key) => unchanged(call.state, key),
    ),
  };
}
