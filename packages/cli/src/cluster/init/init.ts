import type { JsonObject } from '@lockstep/client/client';
import type { Command } from 'commander';
import { getStringArrayField } from '@lockstep/contract/json';
import type { NodeResponse } from '../../connection/node-response.ts';
import { command, type SessionFactory } from '../../program/command.ts';
import { formatJson, formatValue } from '../../program/output.ts';
import { parseWholeNumber } from '../../program/option-values.ts';
import { readPgpKeys } from '../seal/pgp-key-files.ts';
import type { Terminal } from '../../program/terminal.ts';
import { createWaitOption } from '../../program/wait.ts';
import { waitForCaFile } from '../../connection/wait-for-ca-file.ts';
import { rethrowAsLocalFailure } from '../status/seal-status.ts';

interface InitOptions {
  readonly keyShares: number;
  readonly keyThreshold: number;
  readonly recoveryShares: number;
  readonly recoveryThreshold: number;
  readonly pgpKeys?: string;
  readonly recoveryPgpKeys?: string;
  readonly rootTokenPgpKey?: string;
  readonly status?: boolean;
}

/** Builds the `lockstep init` command. */
export function buildInitCommand(connect: SessionFactory, terminal: Terminal): Command {
  return command('init', 'initialize a new cluster: generate the root key and its shares', [
    'lockstep init',
    'lockstep init --key-shares=1 --key-threshold=1 --format=json > keys.json',
  ])
    .setProperties({ isPinned: true })
    .option('--key-shares <number>', 'the number of key shares to generate', parseWholeNumber, 5)
    .option('--key-threshold <number>', 'the number of shares required to unseal', parseWholeNumber, 3)
    .option(
      '--recovery-shares <number>',
      'with auto-unseal: the number of recovery shares, for use if the seals are lost',
      parseWholeNumber,
      5,
    )
    .option('--recovery-threshold <number>', 'the number of recovery shares required to unseal', parseWholeNumber, 3)
    .option('--pgp-keys <files>', 'PGP public keys to encrypt the shares, one per share')
    .option('--recovery-pgp-keys <files>', 'PGP public keys to encrypt the recovery shares')
    .option('--root-token-pgp-key <file>', 'a PGP public key to encrypt the root token')
    .option('--status', 'only check whether the cluster is initialized: exits with 0 if so, with 2 if not')
    .addOption(createWaitOption('the node can be initialized').conflicts('status'))
    .action(async (options: InitOptions, self: Command) => {
      const wait = await waitForCaFile(self, terminal);
      const { api, format, exitWith } = connect(self);
      if (options.status === true) {
        const isInitialized =
          (await api.call('read', 'sys/init').catch(rethrowAsLocalFailure)).data?.['initialized'] === true;
        terminal.print(isInitialized ? 'The cluster is initialized\n' : 'The cluster is not initialized\n');
        if (!isInitialized) exitWith(2);
        return;
      }
      // A node that waits to join does not report whether it uses auto-unseal.
      const { data: status = {} } = await wait
        .read(
          api,
          (node) => node.call('read', 'sys/seal-status'),
          ({ data = {} }) => ('n' in data ? undefined : 'the node has not joined a cluster'),
        )
        .catch(rethrowAsLocalFailure);
      const isAutoUnseal = status['recovery_seal'] === true;
      const shares = isAutoUnseal
        ? { recovery_shares: options.recoveryShares, recovery_threshold: options.recoveryThreshold }
        : { secret_shares: options.keyShares, secret_threshold: options.keyThreshold };
      const response = await wait.write(() => api.call('write', 'sys/init', { ...shares, ...buildPgpFields(options) }));
      if (format === 'json') terminal.print(formatJson(initJson(response, options)));
      else terminal.print(isAutoUnseal ? formatRecoveryKeys(response, options) : formatUnsealKeys(response, options));
    });
}

function buildPgpFields({ pgpKeys, recoveryPgpKeys, rootTokenPgpKey }: InitOptions): JsonObject {
  return {
    ...(pgpKeys === undefined ? {} : { pgp_keys: readPgpKeys(pgpKeys) }),
    ...(recoveryPgpKeys === undefined ? {} : { recovery_pgp_keys: readPgpKeys(recoveryPgpKeys) }),
    ...(rootTokenPgpKey === undefined ? {} : { root_token_pgp_key: readPgpKeys(rootTokenPgpKey)[0] }),
  };
}

/** Builds the JSON output in the format of `vault operator init`, for existing scripts. */
function initJson(response: NodeResponse, options: InitOptions): JsonObject {
  return {
    unseal_keys_b64: getStringArrayField(response.data, 'keys_base64'),
    unseal_keys_hex: getStringArrayField(response.data, 'keys'),
    unseal_shares: options.keyShares,
    unseal_threshold: options.keyThreshold,
    ...(response.data?.['recovery_keys'] === undefined
      ? {}
      : {
          recovery_keys_b64: getStringArrayField(response.data, 'recovery_keys_base64'),
          recovery_keys_hex: getStringArrayField(response.data, 'recovery_keys'),
          recovery_keys_shares: options.recoveryShares,
          recovery_keys_threshold: options.recoveryThreshold,
        }),
    root_token: response.data?.['root_token'],
  };
}

function formatRecoveryKeys(response: NodeResponse, { recoveryShares, recoveryThreshold }: InitOptions): string {
  const keys = getStringArrayField(response.data, 'recovery_keys_base64').map(
    (key, at) => `Recovery Key ${at + 1}: ${key}`,
  );
  return `${keys.join('\n')}

Initial Root Token: ${formatValue(response.data?.['root_token'])}

The cluster is initialized, and its nodes unseal themselves. ${recoveryThreshold} of the ${recoveryShares} recovery keys unseal a node by hand when
none of its seals can, and let their holders replace the keys or make a root token. These are the only copies: give each to a different
person now.
`;
}

function formatUnsealKeys(response: NodeResponse, { keyShares, keyThreshold }: InitOptions): string {
  const keys = getStringArrayField(response.data, 'keys_base64').map((key, at) => `Unseal Key ${at + 1}: ${key}`);
  return `${keys.join('\n')}

Initial Root Token: ${formatValue(response.data?.['root_token'])}

The cluster is initialized with ${keyShares} key shares and a threshold of ${keyThreshold}. These are the only copies of the
shares: give each to a different person now. Unsealing requires ${keyThreshold} of them; with fewer, the data is unrecoverable.
Next: lockstep unseal, ${keyThreshold} times on each node.
`;
}
