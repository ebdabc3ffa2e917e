// The clients, in the order of the tables in docs/reference/clients.md.
import { join } from 'node:path';
import { goModule, type Installation, installed, java, opentofu, python, sources, vault } from './install.ts';
import type { Command } from './run-program.ts';

export interface Client {
  readonly name: string;
  /** Whether the client is in the default set, which CI runs. */
  readonly isQuick: boolean;
  readonly needs?: Installation;
  readonly command: Command;
}

const inNode = (file: string, ...args: string[]): Command => [process.execPath, join(sources, file), ...args];
const inGo = (name: string) => ({ name, needs: goModule(name), command: [join(installed, name, 'checks')] as const });
const inJava = (file: string): Command => [
  'java',
  '-XX:TieredStopAtLevel=1',
  '-cp',
  join(installed, java.name, '*'),
  join(sources, 'java', file),
];

export const clients: readonly Client[] = [
  { name: 'hvac', isQuick: true, needs: python, command: ['python', join(sources, 'with-hvac.py')] },
  { name: 'bao', isQuick: true, needs: python, command: ['sh', join(sources, 'command-line.sh'), 'bao'] },
  { name: 'bao-agent', isQuick: true, needs: python, command: inNode('agent.mjs', 'bao') },
  { name: 'bao-proxy', isQuick: true, needs: python, command: inNode('proxy.mjs', 'bao') },
  { name: 'vault', isQuick: false, needs: vault, command: ['sh', join(sources, 'command-line.sh'), 'vault'] },
  { name: 'vault-agent', isQuick: false, needs: vault, command: inNode('agent.mjs', 'vault') },
  { name: 'vault-proxy', isQuick: false, needs: vault, command: inNode('proxy.mjs', 'vault') },
  { ...inGo('go'), isQuick: true },
  { name: 'node-vault', isQuick: true, command: inNode('node-vault.mjs') },
  { name: 'java', isQuick: false, needs: java, command: inJava('JavaDriver.java') },
  { name: 'spring', isQuick: false, needs: java, command: inJava('SpringVault.java') },
  {
    name: 'opentofu',
    isQuick: false,
    needs: opentofu,
    command: inNode('opentofu.mjs', join(installed, opentofu.name)),
  },
  { ...inGo('external-secrets'), isQuick: false },
];
