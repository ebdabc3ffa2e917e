// Gives a name to whoever creates a team with a token that belongs to nobody, such as that of `lockstep up`.
import type { JsonObject } from '@lockstep/client/client';
import { shell } from '@lockstep/contract/command-line';
import { getStringArrayField } from '@lockstep/contract/json';
import { getTeamPath } from '@lockstep/service/team-names';
import { administratorPolicy } from '../../cluster/up/administrator-policy.ts';
import { readIfExists } from '../../config/cluster-file/kinds/resource-handler.ts';
import type { ApiClient } from '../../connection/api.ts';
import { readContext, writeContext } from '../../connection/context/contexts.ts';
import type { CommandSession } from '../../program/command.ts';
import { createLocalError } from '../../program/failure.ts';
import { formatValue } from '../../program/output.ts';
import { parseLoginFields } from '../login/login-input.ts';
import { readNewPassword } from '../user/new-password.ts';
import { requireUsername } from '../user/user.ts';

export interface FirstLead {
  readonly name: string;
  /** Undefined if she already has a login. */
  readonly password: string | undefined;
  /** The properties of the caller's token. */
  readonly token: JsonObject;
}

/**
 * Asks for the first lead, and changes nothing. Returns undefined if the caller is a person, or names nobody.
 *
 * @param lead - The value of `--lead`.
 * @param pairs - The command's `key=value` arguments.
 */
export async function askForFirstLead(
  session: CommandSession,
  pairs: readonly string[],
  lead: string | undefined,
): Promise<FirstLead | undefined> {
  const api = session.api.forLookup();
  const fields = await parseLoginFields(pairs, session.terminal, 'userpass');
  if (Object.keys(fields).some((name) => name !== 'password') || (pairs.length > 0 && lead === undefined))
    throw createLocalError('team create takes only the field password, and only with --lead');
  const token = (await api.call('read', 'auth/token/lookup-self')).data ?? {};
  if (token['entity_id']) {
    if (lead === undefined) return undefined;
    throw createLocalError('you become the first lead, so --lead does not apply', 'Add others with lockstep team add.');
  }
  const answer = lead ?? (await session.terminal.prompt?.('Your name, for your login and the history: '))?.trim();
  if (lead === undefined && !answer) {
    session.terminal.printError(
      'Your token belongs to nobody, so the team gets no lead. Add one with team add --lead.\n',
    );
    return undefined;
  }
  const name = requireUsername(answer ?? '').toLowerCase();
  if ((await readIfExists(api, `auth/userpass/users/${name}`)) === undefined)
    return { name, token, password: await readNewPassword({ session, mount: 'userpass', fields }, 'password') };
  if (pairs.length > 0) throw createLocalError(`"${name}" already has a login`, 'Omit the password.');
  return { name, token, password: undefined };
}

/** Creates the first lead's login, with the policies of the caller's token. `auth/userpass` must be enabled. */
export async function createFirstLeadLogin(api: ApiClient, { name, password, token }: FirstLead): Promise<void> {
  if (password === undefined) return;
  const held = getStringArrayField(token, 'policies').filter((policy) => policy !== 'default');
  // No login gives a root token, and the policies of another namespace do not apply here.
  const policies = held.includes('root') || api.namespace !== (token['namespace_path'] ?? '') ? ['admin'] : held;
  if (policies !== held && (await readIfExists(api, 'sys/policies/acl/admin')) === undefined)
    await api.call('write', 'sys/policies/acl/admin', { policy: administratorPolicy });
  const { secret } = (await api.call('write', `sys/users/${name}/invite`, { policies, ttl: '1m' })).data ?? {};
  await api.call('write', `sys/users/${name}/accept`, { secret, password });
}

/** Adds the first lead to the team. Returns a sentence that says how she acts under her name. */
export async function appointFirstLead(session: CommandSession, team: string, firstLead: FirstLead): Promise<string> {
  const { settings, terminal } = session;
  const { name, password, token } = firstLead;
  const api = session.api.forLookup();
  await api.call('write', `${getTeamPath(team)}/people/add`, { name, lead: true });
  const login = `${name} is the lead. To act under that name, run: ${shell`lockstep login --method=userpass username=${name}`}`;
  const context = settings.context === undefined ? undefined : readContext(terminal.homeDirectory, settings.context);
  // A login that already existed may be a colleague's.
  const isOwn = password !== undefined && api.namespace === '' && context?.token === settings.token;
  if (context?.upDirectory === undefined || !isOwn || !token['period']) return login;

  // The new token differs only in its entity, so `lockstep up` renews it, and the node's removal ends it.
  const entityId = formatValue((await api.call('read', `identity/entity/name/${name}`)).data?.['id']);
  const { policies, period, meta } = token;
  const fields = { policies, period, meta, display_name: name, entity_id: entityId };
  const { auth } = await api.call('write', 'auth/token/create-orphan', fields);
  const own = { token: formatValue(auth?.['client_token']), username: name, entityId };
  writeContext(terminal.homeDirectory, { ...readContext(terminal.homeDirectory, context.name), ...own });
  return `You are the lead, ${name}. You need the password only in the console and on other machines.`;
}
