import { resolve } from 'node:path';
import { createLocalError } from '../../program/failure.ts';
import type { Terminal } from '../../program/terminal.ts';
import { splitAddresses } from '../../connection/token-source.ts';
import { planConfiguration, replaceFiles } from './agent-files.ts';
import type { EnrollOptions } from './agent-options.ts';
import { overrideTrust } from '../host/token-trust.ts';

/**
 * Runs `lockstep agent enroll --group`. It writes no secret and sends no request, so that it can run while a machine
 * image is built. The agent of each machine enrolls when it starts.
 */
export function prepareImage(terminal: Terminal, options: EnrollOptions, token: string | undefined): void {
  const { group, login, address, config: configFile } = options;
  if (token !== undefined) throw createLocalError('a token excludes --group and --login');
  if (group === undefined || login === undefined || address === undefined)
    throw createLocalError(
      'a machine that enrolls itself needs --group, --login and --address',
      'For example: lockstep agent enroll --group web --login aws --address https://lockstep.example.com:8200',
    );
  if (options.tlsSkipVerify === true || (options.clientCert ?? options.clientKey ?? options.wrapTtl) !== undefined)
    throw createLocalError(
      'agent enroll does not support --tls-skip-verify, --client-cert, --client-key or --wrap-ttl',
      'To enroll with a certificate, use --login cert,cert_file=FILE,key_file=FILE.',
    );
  const trust = overrideTrust({ kind: 'system' }, options.caCert);
  const files = {
    configFile,
    regions: [['', splitAddresses(address)] as const],
    namespace: (options.namespace ?? options.ns ?? '').replace(/\/$/, ''),
    caPem: trust.kind === 'pem' ? trust.value : undefined,
    services: options.service ?? [],
  };
  replaceFiles(planConfiguration(files, { hostGroup: group, login: parseLogin(login) }));
  terminal.print(
    `Success! Wrote ${configFile}. Each machine with this file enrolls in the group ${group} when its agent starts.\n` +
      'To start the agent at each boot, run: systemctl enable lockstep-agent\n',
  );
}

/** Converts `METHOD,KEY=VALUE,…` to the agent's `login`, whose parser checks the keys. */
function parseLogin(text: string): { readonly [key: string]: string } {
  const [method = '', ...pairs] = text.split(',');
  const login = new Map([['method', method]]);
  for (const pair of pairs) {
    const [key = '', value] = pair.split(/=(.*)/s, 2);
    if (value === undefined || login.has(key))
      throw createLocalError('--login must have the form METHOD,KEY=VALUE,…, with each key once');
    login.set(key, key.endsWith('_file') ? resolve(value) : value);
  }
  return Object.fromEntries(login);
}
