import { type ErrorCode, errorTable } from '@lockstep/contract/errors';
import { startHttpListener } from '@lockstep/server/listeners/http/http-server';
import type { Listener } from '@lockstep/server/listeners/listener';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { run } from './program.ts';

// Uses the real HTTP listener with a handler that returns each error code in turn.
let listener: Listener;
let code: ErrorCode;
beforeAll(async () => {
  listener = await startHttpListener({
    host: '127.0.0.1',
    port: 0,
    handle: async () => ({ kind: 'error', code, messages: [`it is ${code}`], field: 'ttl' }),
    onRefused: async ({ refusal }) => refusal,
    onFault: (error) => {
      throw error;
    },
  });
});
afterAll(() => listener.close());

test.each(Object.keys(errorTable) as readonly ErrorCode[])(
  'maps %s to its exit code and prints the error to stderr',
  async (refused) => {
    code = refused;
    let out = '';
    let err = '';
    const exit = await run(['read', 'x'], {
      print: (text) => {
        out += text;
      },
      printError: (text) => {
        err += text;
      },
      readStdin: async () => '',
      promptHidden: undefined,
      environment: { VAULT_ADDR: `http://127.0.0.1:${listener.port}`, VAULT_TOKEN: 'hvs.x', VAULT_FORMAT: '' },
      homeDirectory: '/',
    });
    expect({ exit, out }).toEqual({ exit: errorTable[code].exit, out: '' });
    expect(err).toContain(`Code: ${errorTable[code].http} (${code}, field ttl). Errors:\n\n* it is ${code}\n`);
  },
);
