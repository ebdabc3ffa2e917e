import type { JsonObject } from '@lockstep/client/client';
import type { NodeResponse } from '../../connection/node-response.ts';
import type { CommandSession } from '../../program/command.ts';
import { createLocalError } from '../../program/failure.ts';
import { parseKeyValues } from '../../program/key-values.ts';
import type { Terminal } from '../../program/terminal.ts';

/** The input to a login method, including the command line's `key=value` fields. */
export interface LoginInput {
  readonly session: CommandSession;
  /** The auth method's mount path, without `auth/`. */
  readonly mount: string;
  readonly fields: JsonObject;
}

/** Parses `key=value` arguments. Any other argument may be a password, so the error does not quote it. */
export async function parseLoginFields(
  args: readonly string[],
  terminal: Terminal,
  method: string,
): Promise<JsonObject> {
  if (args.some((arg) => !/^(-$|@|[^=]+=)/.test(arg)))
    throw createLocalError('each field must be of the form key=value', 'For example, write username=NAME.');
  // Userpass accepts both forms of a password, and the stored one may have a line end.
  return await parseKeyValues(args, terminal, { keepsLineEnds: method === 'userpass' });
}

export function getLoginField({ fields }: LoginInput, name: string): string | undefined {
  const value = fields[name];
  if (value === undefined) return undefined;
  if (typeof value !== 'string') throw createLocalError(`${name} must be given once`);
  return value;
}

/** Sends a request to the auth mount without the current token, which may be stale. */
export async function sendLoginRequest(
  { session, mount }: LoginInput,
  path: string,
  data: JsonObject,
): Promise<NodeResponse> {
  return await session.api.withToken(undefined).call('write', `auth/${mount}/${path}`, data);
}
