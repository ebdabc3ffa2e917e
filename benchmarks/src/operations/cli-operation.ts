import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { offlineEnvironment } from '@lockstep/test/support/reference-server';
import { createTemporaryFolder } from '@lockstep/test/support/temporary-folder';
import type { SetUp } from './measured-server.ts';
import type { Operation } from './operation.ts';

interface Command {
  readonly args: readonly string[];
  readonly env?: NodeJS.ProcessEnv;
}

export interface CliRow extends Command {
  readonly name: string;
  readonly setUp?: SetUp<unknown>;
  /** OpenBao's command, if it differs. */
  readonly openBao?: Command;
  /** Text that the output must contain. */
  readonly expect: string;
}

/** The CPU time of commands is counted in hundredths of a second, so fewer commands would give a coarse figure. */
const commandCount = 8;
const commandTimeoutMs = 60_000;

/** Defines an operation that runs each server's own CLI, with an empty home directory. */
export function defineCommand(row: CliRow): Operation {
  return {
    name: row.name,
    count: commandCount,
    open: async (server, total) => {
      if (row.setUp !== undefined) await server.provide(row.setUp, total);
      const { name, address, caFile, cli } = server.process;
      const command = name === 'OpenBao' ? (row.openBao ?? row) : row;
      const [program = '', ...args] = [...cli, ...command.args];
      const home = createTemporaryFolder('lockstep-operations-');
      const connection = { VAULT_ADDR: address, VAULT_CACERT: caFile, VAULT_TOKEN: server.token };
      const env = { ...offlineEnvironment, HOME: home.path, ...connection, ...command.env };
      return {
        run: async () => {
          const { stdout } = await promisify(execFile)(program, args, {
            env,
            cwd: home.path,
            timeout: commandTimeoutMs,
          });
          if (!stdout.includes(row.expect)) throw new Error(`the output lacks "${row.expect}"`);
        },
        [Symbol.dispose]: home.remove,
      };
    },
  };
}
