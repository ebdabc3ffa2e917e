import { LockstepError } from '@lockstep/contract/errors';
import { mapYielding } from '@lockstep/contract/work-budget';
import { type Entry, type SearchOptions, SizeLimitExceededError } from 'ldapts';
import { getAttributeValues, getDerefMode, isRefusal, type LdapConnection } from './directory.ts';
import type { LdapConfig } from './facts.generated.ts';
import { extractCommonName, renderFilter } from './filter.ts';
import { groupNamesLengthMax, groupsPerUserMax } from './limits.ts';

/** Maximum concurrent searches of one login for the names of its `tokenGroups`. */
const concurrentGroupLookupsMax = 10;

interface Member {
  readonly name: string;
  readonly dn: string;
}

/**
 * Returns the sorted names of a user's groups. Throws `failed-precondition` instead of returning only some of them,
 * because a missing group may have a policy with a `deny` rule.
 */
export async function findGroupNames(
  directory: LdapConnection,
  config: LdapConfig,
  member: Member,
): Promise<readonly string[]> {
  if (!config.usesTokenGroups && (config.groupDn === '' || config.groupFilter === '')) return [];
  if (config.anonymousGroupSearch) await directory.bind('', '');
  const parseName = (dn: string): string =>
    config.requiresUpperCaseCn && !/^\s*CN\s*=/.test(dn) ? dn : extractCommonName(dn);
  const entries = config.usesTokenGroups
    ? await findTokenGroups(directory, member)
    : await searchGroups(directory, config, member);
  const names = await mapYielding(entries, (entry) => {
    const values = getAttributeValues(entry, config.groupAttribute);
    if (values.length === 0) return [parseName(entry.dn)];
    // Use a `cn` value as is instead of parsing it as a DN. Otherwise a group named `cn=admins` would become `admins`.
    return config.groupAttribute.toLowerCase() === 'cn' ? values : mapYielding(values, parseName);
  });
  if (names.flat().reduce((sum, { length }) => sum + length, 0) > groupNamesLengthMax)
    throw new LockstepError('failed-precondition', `the user's group names exceed ${groupNamesLengthMax} characters`);
  const groups = [...new Set(names.flat())].sort();
  checkGroupCount(groups.length);
  return groups;
}

function checkGroupCount(count: number): void {
  if (count > groupsPerUserMax)
    throw new LockstepError(
      'failed-precondition',
      `the user is in more than ${groupsPerUserMax} groups; select fewer with groupdn and groupfilter`,
    );
}

async function searchGroups(directory: LdapConnection, config: LdapConfig, member: Member): Promise<readonly Entry[]> {
  // Do not set `sizeLimit`. The library would then hide that the server truncated the result at its own limit.
  const options: SearchOptions = {
    scope: 'sub',
    filter: renderFilter(config.groupFilter, { UserDN: member.dn, Username: member.name }),
    attributes: [config.groupAttribute],
    derefAliases: getDerefMode(config),
  };
  try {
    if (config.pageSize === 0) return (await directory.search(config.groupDn, options)).searchEntries;
    const pages = directory.searchPaginated(config.groupDn, { ...options, paged: { pageSize: config.pageSize } });
    const entries: Entry[] = [];
    for await (const { searchEntries } of pages) {
      checkGroupCount(entries.length + searchEntries.length);
      entries.push(...searchEntries);
    }
    return entries;
  } catch (error) {
    if (!(error instanceof SizeLimitExceededError)) throw error;
    throw new LockstepError(
      'failed-precondition',
      "the user's groups exceed the LDAP server's size limit; set max_page_size, or raise the server's limit",
    );
  }
}

/** Returns the groups in a user's `tokenGroups` attribute, without attributes (MS-ADTS, section 3.1.1.4.5.19). */
async function findTokenGroups(directory: LdapConnection, { dn }: Member): Promise<readonly Entry[]> {
  const attributes = ['tokenGroups'];
  const found = await directory.search(dn, { scope: 'base', attributes, explicitBufferAttributes: attributes });
  const sids = [found.searchEntries[0]?.['tokenGroups']].flat().filter((value) => Buffer.isBuffer(value));
  checkGroupCount(sids.length);
  const entries: Entry[] = [];
  for (let at = 0; at < sids.length; at += concurrentGroupLookupsMax) {
    const lookups = sids.slice(at, at + concurrentGroupLookupsMax).map((sid) => findBySid(directory, sid));
    entries.push(...(await Promise.all(lookups)).flat());
  }
  return entries;
}

/** Returns no entry for a SID that the server does not resolve, such as one of another forest. Vault skips it too. */
async function findBySid(directory: LdapConnection, sid: Buffer): Promise<readonly Entry[]> {
  if (sid.length < 8 || sid.length !== 8 + 4 * sid.readUInt8(1)) return [];
  try {
    return (await directory.search(`<SID=${formatSid(sid)}>`, { scope: 'base', attributes: ['1.1'] })).searchEntries;
  } catch (error) {
    if (isRefusal(error)) return [];
    throw error;
  }
}

/** Formats a binary security identifier as `S-1-5-…` (MS-DTYP, section 2.4.2). */
function formatSid(sid: Buffer): string {
  const subAuthorities = Array.from({ length: sid.readUInt8(1) }, (_, at) => sid.readUInt32LE(8 + 4 * at));
  return ['S', sid.readUInt8(0), sid.readUIntBE(2, 6), ...subAuthorities].join('-');
}
