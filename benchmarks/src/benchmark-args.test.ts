import { expect, test } from 'vitest';
import { benchmarks } from './benches.ts';
import { BenchmarkArgs } from '@lockstep/test/support/benchmark-args';

const ignore = (): void => undefined;

test.each<readonly [values: { readonly [name: string]: string | boolean }, message: string]>([
  [{ connections: '0' }, '--connections must be a whole number from 1 to 4096'],
  [{ seconds: '1.5' }, '--seconds must be a whole number'],
  [{ p99: '100', rate: '5' }, '--p99 and --rate exclude each other'],
  [{ 'ca-file': 'ca.pem' }, '--ca-file needs --address'],
  [{ rounds: '2' }, '--rounds is for --against-nodes'],
  [{ address: 'https://a:8200', 'kill-leader': true }, '--kill-leader and --address exclude each other'],
  [{ address: 'https://a:8200', 'disk-delay': '5' }, '--address and --disk-delay exclude each other'],
  [{ address: 'https://a:8200', transport: 'grpc' }, '--address supports only HTTP'],
])('rejects pki-issue with %j: %s', async (values, message) => {
  const run = async (): Promise<object | undefined> =>
    await benchmarks['pki-issue']?.run(new BenchmarkArgs({ ...values, name: 'pki-issue' }), ignore, ignore);
  await expect(run()).rejects.toThrow(message);
});

test('rejects tls-connect over gRPC, whose clients share connections', async () => {
  const args = new BenchmarkArgs({ name: 'tls-connect', transport: 'grpc' });
  const run = async (): Promise<object | undefined> => await benchmarks['tls-connect']?.run(args, ignore, ignore);
  await expect(run()).rejects.toThrow('tls-connect supports only HTTP');
});

test('explains how to install OpenBao if it is missing', async () => {
  const args = new BenchmarkArgs({ name: 'against', word: 'bao', bao: '/nowhere/bao' });
  const run = async (): Promise<object | undefined> => await benchmarks['against']?.run(args, ignore, ignore);
  await expect(run()).rejects.toThrow('cannot run `/nowhere/bao`; install it with .ci/install-tools');
});

test('rejects a selection of operations that matches no row', async () => {
  const args = new BenchmarkArgs({ name: 'operations', only: 'kv2,kv3' });
  const run = async (): Promise<object | undefined> => await benchmarks['operations']?.run(args, ignore, ignore);
  await expect(run()).rejects.toThrow("no row's name starts with kv3");
});

test('accepts a count at its maximum and rejects a larger one', () => {
  expect(new BenchmarkArgs({ nodes: '9' }).count('nodes', 3, 9)).toBe(9);
  expect(new BenchmarkArgs({}).count('nodes', 3, 9)).toBe(3);
  expect(() => new BenchmarkArgs({ nodes: '10' }).count('nodes', 3, 9)).toThrow('--nodes must be');
});

test('rejects a value outside the allowed set', () => {
  expect(new BenchmarkArgs({ transport: 'http' }).oneOf('transport', ['grpc', 'http'])).toBe('http');
  expect(new BenchmarkArgs({}).oneOf('transport', ['grpc', 'http'])).toBe('grpc');
  expect(() => new BenchmarkArgs({ transport: 'ftp' }).oneOf('transport', ['grpc', 'http'])).toThrow(
    '--transport must be grpc or http',
  );
});
