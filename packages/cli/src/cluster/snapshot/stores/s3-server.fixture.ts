import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Secret } from '@lockstep/contract/secret';
import type { S3Options } from './s3-store.ts';

/** An S3-compatible test server on loopback, with one empty bucket. */
export interface S3Server {
  readonly bucket: string;
  readonly options: S3Options & { readonly endpoint: string };
  /** Environment variables that point the AWS SDK and tools at this server. */
  readonly environment: { readonly [name: string]: string };
  readonly close: () => Promise<void>;
}

const readyTimeoutMs = 60_000;
const pollIntervalMs = 100;
const id = 'backup';
const secret = 'canary-s3-secret';

/**
 * S3 servers to test against. `.ci/run setup` installs moto. SeaweedFS also verifies signatures and stores objects on
 * disk.
 */
export const s3Servers: readonly [readonly [name: string, program: string], readonly [name: string, program: string]] =
  [
    ['moto', process.env['MOTO_SERVER'] ?? 'moto_server'],
    ['SeaweedFS', process.env['WEED'] ?? 'weed'],
  ];

/** Starts an S3 test server, or returns undefined if the program is not installed. */
export async function startS3(name: string, program: string): Promise<S3Server | undefined> {
  if (spawnSync(program, [name === 'moto' ? '--help' : 'version'], { stdio: 'ignore' }).status !== 0) return undefined;
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-s3-'));
  const port = await freePort();
  const args = name === 'moto' ? ['-H', '127.0.0.1', '-p', String(port)] : await weedArguments(folder, port);
  const server = spawn(program, args, { stdio: 'ignore' });
  const endpoint = `http://127.0.0.1:${port}`;
  const options = {
    region: 'eu-central-1',
    endpoint,
    pathStyle: true,
    accessKey: { id, secret: Secret.fromText(secret) },
  };
  await makeBucket(server, endpoint);
  return {
    bucket: 'backups',
    options,
    environment: {
      AWS_ACCESS_KEY_ID: id,
      AWS_SECRET_ACCESS_KEY: secret,
      AWS_REGION: 'eu-central-1',
      AWS_ENDPOINT_URL: endpoint,
    },
    close: async () => {
      const ended = server.exitCode === null && server.signalCode === null ? once(server, 'exit') : undefined;
      server.kill('SIGKILL');
      await ended;
      rmSync(folder, { recursive: true, force: true });
    },
  };
}

async function weedArguments(folder: string, port: number): Promise<readonly string[]> {
  const config = join(folder, 's3.json');
  const credentials = [{ accessKey: id, secretKey: secret }];
  writeFileSync(config, JSON.stringify({ identities: [{ name: 'backup', credentials, actions: ['Admin'] }] }));
  const ports: string[] = [];
  for (const service of ['master', 'volume', 'filer'])
    ports.push(`-${service}.port=${await freePort()}`, `-${service}.port.grpc=${await freePort()}`);
  const s3 = ['-s3', `-s3.port=${port}`, `-s3.port.grpc=${await freePort()}`, `-s3.config=${config}`];
  return [
    'server',
    '-ip=127.0.0.1',
    '-ip.bind=127.0.0.1',
    `-dir=${folder}`,
    '-master.volumeSizeLimitMB=64',
    ...ports,
    ...s3,
  ];
}

async function makeBucket(server: ChildProcess, endpoint: string): Promise<void> {
  const { S3Client, CreateBucketCommand } = await import('@aws-sdk/client-s3');
  const credentials = { accessKeyId: id, secretAccessKey: secret };
  const client = new S3Client({ region: 'us-east-1', endpoint, forcePathStyle: true, credentials, maxAttempts: 1 });
  const deadline = performance.now() + readyTimeoutMs;
  for (;;) {
    try {
      await client.send(new CreateBucketCommand({ Bucket: 'backups' }));
      return;
    } catch (error) {
      if (server.exitCode !== null || performance.now() > deadline) throw error;
      await new Promise((resolve) => setTimeout(resolve, pollIntervalMs));
    }
  }
}

async function freePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = server.address();
  server.close();
  await once(server, 'close');
  if (address === null || typeof address === 'string') throw new Error('the server has no TCP port');
  return address.port;
}
