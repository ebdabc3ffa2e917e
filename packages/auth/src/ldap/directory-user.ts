import { LockstepError } from '@lockstep/contract/errors';
import type { Entry } from 'ldapts';
import { type LdapConnection, tryBind, getAttributeValues } from './directory.ts';
import type { LdapConfig } from './facts.generated.ts';
import { extractCommonName, defaultUserFilter, buildDn, renderFilter } from './filter.ts';
import { groupsPerUserMax } from './limits.ts';
import { lockedOutReason } from '../lockout/failures.ts';

/** A user found in the LDAP directory. */
export interface DirectoryUser {
  readonly dn: string;
  /** Name of the user's entity alias. */
  readonly alias: string;
  readonly groups: readonly string[];
}

/**
 * Reports whether the mount can look up a user without the user's password, using a service account or an anonymous
 * search.
 */
export function canFindUserWithoutPassword({ discoversDn, bindDn, bindPassword }: LdapConfig): boolean {
  return discoversDn || (bindDn !== '' && bindPassword !== '');
}

interface Attempt {
  readonly name: string;
  readonly password: string;
  /**
   * Returns false if the user is locked out. Called with the username stored in LDAP, before the password is checked.
   */
  readonly mayTry: (name: string) => boolean;
}

/** Verifies a username and password against the directory. Returns the reason if authentication fails. */
export async function authenticateUser(
  directory: LdapConnection,
  config: LdapConfig,
  { name, password, mayTry }: Attempt,
): Promise<DirectoryUser | { readonly reason: string }> {
  if (canFindUserWithoutPassword(config)) {
    await bindForSearch(directory, config);
    const found = await lookUp(directory, config, name);
    if (found === undefined)
      return { reason: 'the user is unknown: userfilter finds no entry under userdn, or several' };
    if (!mayTry(getAttributeValues(found, config.userAttribute)[0] ?? name)) return { reason: lockedOutReason };
    if (!(await tryBind(directory, found.dn, password))) return { reason: 'the LDAP server rejected the password' };
    await bindForSearch(directory, config);
    return await resolveUser(directory, config, { name, entry: found });
  }
  const usesUpn = config.upnDomain !== '';
  const dn = usesUpn
    ? `${name}@${config.upnDomain}`
    : buildDn({ attribute: config.userAttribute, name, base: config.userDn });
  if (!(await tryBind(directory, dn, password))) return { reason: 'the LDAP server rejected the username or password' };
  const entry = usesUpn
    ? await searchUniqueEntry(
        directory,
        config,
        `(userPrincipalName=${renderFilter('{{.Username}}', { Username: dn })})`,
      )
    : { dn };
  if (entry === undefined || !(await matchesUserFilter(directory, config, { name, dn: entry.dn })))
    return { reason: 'the password is correct, but the user does not match userfilter or upndomain' };
  return await resolveUser(directory, config, { name, entry });
}

/**
 * Reports whether the user's entry matches the configured `userfilter`. This separate check is needed when a login
 * binds directly as the user, because a bind does not apply the filter.
 */
async function matchesUserFilter(
  directory: LdapConnection,
  config: LdapConfig,
  { name, dn }: { readonly name: string; readonly dn: string },
): Promise<boolean> {
  if (config.userFilter === defaultUserFilter) return true;
  const variables =
    config.upnDomain === ''
      ? { UserAttr: config.userAttribute, Username: name }
      : { UserAttr: 'userPrincipalName', Username: `${name}@${config.upnDomain}` };
  const filter = renderFilter(config.userFilter, variables);
  const { searchEntries } = await directory.search(dn, { scope: 'base', filter, attributes: [config.userAttribute] });
  return searchEntries.length === 1;
}

/** Looks up a previously authenticated user without a password, for token renewal. */
export async function findDirectoryUser(
  directory: LdapConnection,
  config: LdapConfig,
  name: string,
): Promise<DirectoryUser | undefined> {
  await bindForSearch(directory, config);
  const entry = await lookUp(directory, config, name);
  return entry === undefined ? undefined : await resolveUser(directory, config, { name, entry });
}

async function bindForSearch(directory: LdapConnection, { bindDn, bindPassword }: LdapConfig): Promise<void> {
  if (!(await tryBind(directory, bindDn, bindPassword)))
    throw new LockstepError('failed-precondition', 'the LDAP server rejected binddn and bindpass');
}

async function lookUp(directory: LdapConnection, config: LdapConfig, name: string): Promise<Entry | undefined> {
  const filter = renderFilter(config.userFilter, { UserAttr: config.userAttribute, Username: name });
  return await searchUniqueEntry(directory, config, filter);
}

/** Returns the only entry that matches the filter, or undefined if there are none or several. */
async function searchUniqueEntry(
  directory: LdapConnection,
  config: LdapConfig,
  filter: string,
): Promise<Entry | undefined> {
  const { searchEntries } = await directory.search(config.userDn, {
    scope: 'sub',
    filter,
    attributes: [config.userAttribute],
    sizeLimit: 2,
    derefAliases: getDerefMode(config),
  });
  return searchEntries.length === 1 ? searchEntries[0] : undefined;
}

async function resolveUser(
  directory: LdapConnection,
  config: LdapConfig,
  { name, entry }: { readonly name: string; readonly entry: Entry },
): Promise<DirectoryUser> {
  const [directoryName] = getAttributeValues(entry, config.userAttribute);
  const typed = config.isCaseSensitive ? name : name.toLowerCase();
  return {
    dn: entry.dn,
    alias: config.usernameAsAlias ? typed : (directoryName ?? typed),
    groups: await searchGroups(directory, config, { name, dn: entry.dn }),
  };
}

async function searchGroups(
  directory: LdapConnection,
  config: LdapConfig,
  { name, dn }: { readonly name: string; readonly dn: string },
): Promise<readonly string[]> {
  if (config.groupDn === '' || config.groupFilter === '') return [];
  if (config.anonymousGroupSearch) await directory.bind('', '');
  const { searchEntries } = await directory.search(config.groupDn, {
    scope: 'sub',
    filter: renderFilter(config.groupFilter, { UserDN: dn, Username: name }),
    attributes: [config.groupAttribute],
    derefAliases: getDerefMode(config),
    ...(config.pageSize === 0 ? { sizeLimit: groupsPerUserMax + 1 } : { paged: { pageSize: config.pageSize } }),
  });
  const names = searchEntries.flatMap((entry) => {
    const values = getAttributeValues(entry, config.groupAttribute);
    if (values.length === 0) return [extractCommonName(entry.dn)];
    // Use a `cn` value as is instead of parsing it as a DN. Otherwise a group named `cn=admins` would become `admins`.
    return config.groupAttribute.toLowerCase() === 'cn' ? values : values.map(extractCommonName);
  });
  const groups = [...new Set(names)].sort();
  if (groups.length > groupsPerUserMax)
    throw new LockstepError(
      'failed-precondition',
      `groupfilter finds more than ${groupsPerUserMax} groups of one user`,
    );
  return groups;
}

function getDerefMode({ dereferences }: LdapConfig): 'always' | 'find' | 'never' | 'search' {
  if (dereferences === 'finding') return 'find';
  if (dereferences === 'searching') return 'search';
  return dereferences === 'always' ? 'always' : 'never';
}
