// Test fixtures: a PKI mount with a root CA and a role.
import { randomBytes, X509Certificate } from 'node:crypto';
import type { Caller, Reply } from '@lockstep/contract/engine';
import { type EngineHarness, tryEngine } from '@lockstep/contract/try-engine';
import { pki } from './engine.ts';

export type RawFields = { readonly [name: string]: unknown };

export interface TestPkiMount extends EngineHarness {
  readonly root: RawFields;
}

/**
 * Creates a mount with an EC root and a role `web` for subdomains of example.com. `root` and `role` override their
 * fields.
 */
export async function createTestPkiMount({
  root = {},
  role = {},
  startMs,
  caller,
}: {
  readonly root?: RawFields;
  readonly role?: RawFields;
  /** Initial clock value. Pass the real time for external tools that use the system clock. */
  readonly startMs?: number;
  readonly caller?: Caller;
} = {}): Promise<TestPkiMount> {
  const engine = tryEngine(pki, {
    random: randomBytes,
    mountPath: 'pki/',
    ...(startMs === undefined ? {} : { startMs }),
    ...(caller === undefined ? {} : { caller }),
  });
  const created = await engine.request('write', 'root/generate/internal', {
    common_name: 'Trial Root',
    key_type: 'ec',
    ttl: '720h',
    ...root,
  });
  await engine.request('write', 'roles/web', buildTestRoleFields(role));
  return { ...engine, root: getReplyData(created) };
}

export function buildTestRoleFields(changes: RawFields): RawFields {
  return { allowed_domains: 'example.com', allow_subdomains: true, key_type: 'any', ttl: '24h', ...changes };
}

export function getReplyData(reply: Reply): RawFields {
  if (reply.data === undefined) throw new Error('the reply has no data');
  return reply.data;
}

export function getStringField(values: RawFields, name: string): string {
  const value = values[name];
  if (typeof value !== 'string') throw new Error(`${name} is not a string`);
  return value;
}

export async function issue(engine: EngineHarness, fields: RawFields, path = 'issue/web'): Promise<RawFields> {
  return getReplyData(await engine.request('write', path, fields));
}

export function parseIssuedCertificate(values: RawFields): X509Certificate {
  return new X509Certificate(getStringField(values, 'certificate'));
}
