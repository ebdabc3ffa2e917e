import { execFile, spawnSync } from 'node:child_process';
import { promisify } from 'node:util';
import { rpcTable } from '@lockstep/server/listeners/grpc/rpc-table';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { startGrpcTestNode } from './grpc-node.fixture.ts';

const isInstalled = spawnSync('grpcurl', ['-version']).status === 0;
let node: TestNode;

beforeAll(async () => {
  node = await startGrpcTestNode();
});
beforeEach(({ skip }) => skip(!isInstalled, 'grpcurl is not installed'));
afterAll(async () => await node.close());

/** Runs grpcurl and returns its output, including that of a failure. */
async function grpcurl(flags: readonly string[], ...args: readonly string[]): Promise<string> {
  const { stdout, stderr } = await promisify(execFile)('grpcurl', [
    '-cacert',
    node.caFile,
    ...flags,
    node.grpc,
    ...args,
  ]).catch((error: { readonly stdout: string; readonly stderr: string }) => error);
  return stdout + stderr;
}

function call(method: string, message: object): Promise<string> {
  return grpcurl(['-H', `authorization: Bearer ${node.rootToken}`, '-d', JSON.stringify(message)], method);
}

describe('grpcurl without proto files', () => {
  test('lists the API without a token, and no internal service', async () => {
    expect((await grpcurl([], 'list')).trim().split('\n')).toEqual(
      ['grpc.health.v1.Health', ...Object.keys(rpcTable)].toSorted(),
    );
    expect(await grpcurl([], 'describe', 'lockstep.peer.v1.Peer')).toContain('not found');
  });

  test('describes every RPC, and messages with their comments', async () => {
    const description = await grpcurl([], 'describe');
    const methods = Object.values(rpcTable).flatMap((routes) => Object.keys(routes));
    expect(methods.filter((method) => !description.includes(`rpc ${method} (`))).toEqual([]);
    const message = await grpcurl([], 'describe', 'lockstep.kv.v1.PutMetadataRequest');
    expect(message).toContain('map<string, string> custom_metadata = 6;');
    expect(message).toMatch(/\/\/ Number of versions to retain.*\n\s*optional uint64 max_versions = 4;/);
  });

  test('calls RPCs, and sends an optional field that is zero', async () => {
    const put = { path: 'a', data_json: btoa('{"k":"v"}'), options: { cas: 0 } };
    expect(JSON.parse(await call('lockstep.kv.v1.KvService/Put', put))).toMatchObject({ version: '1' });
    expect(await call('lockstep.kv.v1.KvService/Put', put)).toContain('check-and-set');
    expect(JSON.parse(await call('lockstep.kv.v1.KvService/Get', { path: 'a' }))).toMatchObject({
      dataJson: put.data_json,
    });
  });

  test('decodes the standard error details', async () => {
    const output = await call('lockstep.transit.v1.TransitService/CreateKey', {
      name: 'k',
      auto_rotate_period: 'soon',
    });
    expect(output).toContain('Code: InvalidArgument');
    expect(output).toMatch(/google\.rpc\.ErrorInfo[^]*"reason": "INVALID_INPUT"/);
    expect(output).toMatch(/google\.rpc\.BadRequest[^]*"field": "auto_rotate_period"/);
  });
});
