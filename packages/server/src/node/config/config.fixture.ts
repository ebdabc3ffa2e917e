import type { DynamicMembershipConfig } from './config.ts';
import { readStartConfig } from './read-config.ts';

/** Reads a minimal valid configuration with `overrides` applied, as if it were the content of `file`. */
export function readTestConfig(overrides: object, file = 'node.json'): DynamicMembershipConfig {
  const listener = { address: '127.0.0.1:1' };
  const content = {
    node: { name: 'a' },
    data_dir: 'data',
    audit: [{ type: 'file', path: 'audit.log' }],
    http: listener,
    grpc: listener,
    peer: listener,
    ...overrides,
  };
  const start = readStartConfig({ file, content });
  if (start.kind !== 'dynamic') throw new Error('overrides must not include members');
  return start.config;
}
