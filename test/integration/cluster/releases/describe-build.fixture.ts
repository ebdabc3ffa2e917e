import { hash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { newestFactVersion } from '@lockstep/contract/fact-version';
import { version } from '@lockstep/server/version';
import type { FrozenRelease } from '../../../../scripts/frozen-releases.ts';
import { readProtoLock } from '../../../../scripts/proto-lock.ts';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import { listMountTypes } from '../../../support/mount-types.fixture.ts';
import { recordingsFolder } from '../../../support/recording.fixture.ts';
import { extractFieldSchemas, getObject } from '../../api/openapi/request-fields.fixture.ts';

type Operations = FrozenRelease['operations'];

/** Describes the stored format and the HTTP API of this build. */
export async function describeBuild(): Promise<FrozenRelease> {
  const stored = Object.entries(readProtoLock()).filter(([name]) => /^lockstep\.(facts|log)\./.test(name));
  return {
    version,
    factVersion: newestFactVersion,
    recordingHash: hashRecording(newestFactVersion),
    schemaHash: hash('sha256', JSON.stringify(stored)),
    operations: await listOperations(),
  };
}

export function hashRecording(factVersion: number): string {
  const folder = join(recordingsFolder, `v${factVersion}`);
  return hash(
    'sha256',
    Buffer.concat(
      readdirSync(folder)
        .toSorted()
        .map((name) => readFileSync(join(folder, name))),
    ),
  );
}

/** Lists the changes after which a request that `released` accepts can fail, or have another effect. */
export function findIncompatibleOperations(released: Operations, current: Operations): readonly string[] {
  return Object.entries(released).flatMap(([operation, fields]) => {
    const before = fields.split(' ').filter(Boolean);
    const after = current[operation]?.split(' ');
    if (after === undefined) return [`${operation} was removed`];
    const lost = before.filter((field) => !after.includes(field) && !after.includes(field.replace(/!$/, '')));
    const required = after.filter((field) => field.endsWith('!') && !before.includes(field));
    return [
      ...lost.map((field) => `${operation} had ${field}`),
      ...required.map((field) => `${operation} requires ${field}`),
    ];
  });
}

async function listOperations(): Promise<Operations> {
  await using cluster = await TestCluster.start({ isInProcess: true });
  const node = cluster.first;
  for (const type of listMountTypes('secret')) await node.data('POST', `sys/mounts/${type}`, { type });
  for (const type of listMountTypes('auth')) await node.data('POST', `sys/auth/${type}`, { type });
  const { body } = await node.call('GET', 'sys/internal/specs/openapi');
  const paths = new Map(
    Object.entries(getObject(body, 'paths')).map(([path, item]) => [path.replaceAll(/^\/|\/$/g, ''), item]),
  );
  return Object.fromEntries(
    [...extractFieldSchemas(body)].map(([operation, fields]) => {
      const [method = '', path = ''] = operation.split(' ');
      const terms = [...describeAccess(paths.get(path), method), ...Object.entries(fields).flatMap(describeField)];
      return [operation, terms.join(' ')];
    }),
  );
}

function describeAccess(pathItem: unknown, method: string): readonly string[] {
  const operation = getObject(pathItem, method);
  return [
    ...('x-vault-unauthenticated' in getObject(pathItem) ? [] : ['(token)!']),
    ...('x-lockstep-sudo' in operation ? ['(sudo)!'] : []),
    // A read shares its GET operation with the list of the same path.
    ...(method === 'get' && !('x-vault-list' in operation) ? ['(read)'] : []),
  ];
}

function describeField([name, schema]: readonly [string, unknown]): readonly string[] {
  const { type, required, enum: allowed = [], default: initial, 'x-lockstep-default': creation } = getObject(schema);
  const encode = (value: unknown): string => encodeURI(typeof value === 'string' ? value : JSON.stringify(value));
  const fallback = getObject(creation)['value'] ?? initial;
  return [
    `${name}:${typeof type === 'string' ? type : 'any'}${required === true ? '!' : ''}`,
    ...[allowed].flat().map((value) => `${name}=${encode(value)}`),
    ...(fallback === undefined ? [] : [`${name}?=${encode(fallback)}`]),
  ];
}
