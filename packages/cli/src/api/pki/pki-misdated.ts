import type { JsonObject } from '@lockstep/client/client';
import type { Command } from 'commander';
import { isJsonObject } from '@lockstep/contract/json';
import { type ApiClient, listIfAny } from '../../connection/api.ts';
import { command, type SessionFactory } from '../../program/command.ts';
import { listNonBuiltInMounts } from '../../config/cluster-file/list-resources.ts';
import { createLocalError } from '../../program/failure.ts';
import { formatJson, formatPrintable } from '../../program/output.ts';
import { formatFittedTable } from '../../program/terminal-width.ts';

interface MisdatedOptions {
  readonly mount?: string;
  readonly revoke?: boolean;
}

const columns = {
  Mount: 'mount',
  Serial: 'serial_number',
  Name: 'common_name',
  'Not before': 'not_before',
  CA: 'is_ca',
  Revoked: 'revoked',
};

/** Builds `lockstep pki misdated`. */
export function buildMisdatedCommand(connect: SessionFactory): Command {
  return command('misdated', 'list the stored certificates that were issued under a wrong cluster time', [
    'lockstep pki misdated',
    'lockstep pki misdated --mount=pki --revoke',
  ])
    .setProperties({ isSingleRequest: true })
    .option('--mount <path>', 'search only this mount instead of every PKI mount of the namespace')
    .option('--revoke', 'also revoke them, except CA certificates')
    .action(async (options: MisdatedOptions, self: Command) => {
      const { api, format, terminal } = connect(self);
      const found: JsonObject[] = [];
      for (const mount of options.mount === undefined ? await listPkiMounts(api) : [options.mount])
        for await (const [serial_number, details] of searchMount(api, mount)) {
          const { common_name = '', names = [], role = '', not_before = '', not_after = '', is_ca = false } = details;
          const response =
            options.revoke === true && is_ca === false
              ? await api.call('write', `${mount}/revoke`, { serial_number })
              : undefined;
          const revoked = response?.data?.['state'] === 'revoked';
          found.push({ mount, serial_number, common_name, names, role, not_before, not_after, is_ca, revoked });
        }
      terminal.print(format === 'json' ? formatJson(found) : formatCertificates(found));
    });
}

async function listPkiMounts(api: ApiClient): Promise<readonly string[]> {
  const mounts = await listNonBuiltInMounts(api, 'sys/mounts');
  return Object.keys(mounts).filter((path) => mounts[path]?.['type'] === 'pki');
}

async function* searchMount(
  api: ApiClient,
  mount: string,
): AsyncGenerator<readonly [serial: string, details: JsonObject]> {
  for (let after = ''; ;) {
    const response = await listIfAny(api, `${mount}/certs/detailed`, { misdated: true, after });
    // Vault ignores the filter, and returns every certificate.
    if (response !== undefined && response.data?.['misdated'] !== true)
      throw createLocalError(
        `the server of "${mount}" cannot search for misdated certificates; select another mount with --mount`,
      );
    const { key_info: page, next_after: next } = response?.data ?? {};
    for (const [serial, details] of Object.entries(isJsonObject(page) ? page : {}))
      if (isJsonObject(details)) yield [serial, details];
    if (typeof next !== 'string' || next === after) return;
    after = next;
  }
}

function formatCertificates(found: readonly JsonObject[]): string {
  if (found.length === 0) return 'No stored certificate is misdated.\n';
  const rows = found.map((one) => Object.values(columns).map((field) => formatPrintable(one[field])));
  return formatFittedTable(Object.keys(columns), rows);
}
