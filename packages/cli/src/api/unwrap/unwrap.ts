import type { Command } from 'commander';
import type { ApiClient } from '../../connection/api.ts';
import type { NodeResponse } from '../../connection/node-response.ts';
import { command, type SessionFactory } from '../../program/command.ts';
import { printResponse } from '../../program/output.ts';

/** Builds the `lockstep unwrap` command, which retrieves the response stored under a wrapping token. */
export function buildUnwrapCommand(connect: SessionFactory): Command {
  return command('unwrap', 'unwrap a response with its single-use wrapping token', [
    'lockstep unwrap hvs.…',
    'lockstep unwrap --field=secret_id hvs.…',
  ])
    .setProperties({ isSingleRequest: true, usesLastOptionValue: true })
    .argument('[token]', 'the wrapping token, or - for stdin (default: your token)')
    .option('--field <name>', 'print only this field')
    .action(async (input: string | undefined, options: { readonly field?: string }, self: Command) => {
      const { api, format, terminal } = connect(self);
      const token = input === '-' ? (await terminal.readStdin()).trim() : input;
      const response = token === undefined ? await api.call('write', 'sys/wrapping/unwrap') : await unwrap(api, token);
      printResponse(terminal, response, { format, field: options.field, done: 'The wrapped response is empty' });
    });
}

/** Unwraps a response. Authenticates with the wrapping token if the client has no token. */
async function unwrap(api: ApiClient, token: string): Promise<NodeResponse> {
  return api.hasToken
    ? await api.call('write', 'sys/wrapping/unwrap', { token })
    : await api.withToken(token).call('write', 'sys/wrapping/unwrap');
}
