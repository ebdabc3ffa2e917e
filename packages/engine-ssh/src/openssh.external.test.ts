import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { randomBytes } from 'node:crypto';
import { promisify } from 'node:util';
import type { JsonObject } from '@lockstep/contract/json';
import { type EngineHarness, tryEngine } from '@lockstep/contract/try-engine';
import { afterAll, expect, test } from 'vitest';
import { ssh } from './engine.ts';

// Interoperability tests: OpenSSH must parse the engine's certificates and accept them for login.
const run = promisify(execFile);
const folder = mkdtempSync(join(tmpdir(), 'lockstep-ssh-'));
const sshd = '/usr/sbin/sshd';
const user = userInfo().username;
const hasKeygen = await run('ssh-keygen', ['-?']).then(
  () => true,
  (fault: { readonly code?: unknown }) => fault.code !== 'ENOENT',
);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const file = (name: string): string => join(folder, name);
const read = (name: string): string => readFileSync(file(name), 'utf8');

async function keyPair(name: string, ...options: readonly string[]): Promise<string> {
  await run('ssh-keygen', ['-q', '-N', '', '-f', file(name), ...options]);
  return read(`${name}.pub`);
}

async function mount(ca: { readonly [name: string]: unknown }): Promise<EngineHarness> {
  const engine = tryEngine(ssh, { random: randomBytes, startMs: Date.now() });
  await engine.request('write', 'config/ca', ca);
  await engine.request('write', 'roles/people', {
    key_type: 'ca',
    allow_user_certificates: true,
    allow_host_certificates: true,
    allowed_users: '*',
    allowed_domains: 'example.com',
    allow_subdomains: true,
    // An HCL block becomes a list of one object.
    default_extensions: [{ 'permit-pty': '' }],
    ttl: '5m',
  });
  return engine;
}

async function write(
  engine: EngineHarness,
  path: string,
  body: JsonObject,
): Promise<{ readonly [name: string]: string }> {
  return (await engine.request('write', path, body)).data as { readonly [name: string]: string };
}

async function inspectCertificate(certificate: string | undefined): Promise<string> {
  writeFileSync(file('shown-cert.pub'), certificate ?? '');
  return (await run('ssh-keygen', ['-L', '-f', file('shown-cert.pub')])).stdout;
}

test.for([
  ['rsa', ['-t', 'rsa', '-b', '2048'], 'ed25519', 'RSA-CERT'],
  ['ed25519', ['-t', 'ed25519'], 'ssh-rsa', 'ED25519-CERT'],
  ['ecdsa', ['-t', 'ecdsa', '-b', '384'], 'ecdsa-sha2-nistp521', 'ECDSA-CERT'],
] as const)(
  'ssh-keygen parses every field of a certificate for a %s key',
  async ([name, options, type, expectedMessage], context) => {
    if (!hasKeygen) return context.skip('ssh-keygen is not installed');
    const engine = await mount({ key_type: type, key_bits: type === 'ssh-rsa' ? 3072 : 0 });
    const public_key = await keyPair(`for-${name}`, ...options);
    const { signed_key, serial_number } = await write(engine, 'sign/people', {
      public_key,
      valid_principals: 'ada,grace',
      critical_options: { 'force-command': '/bin/true', 'source-address': '10.0.0.0/8' },
      extensions: {},
    });
    const text = await inspectCertificate(signed_key);
    for (const part of [
      expectedMessage,
      'user certificate',
      'ada',
      'grace',
      'force-command /bin/true',
      'source-address 10.0.0.0/8',
      'permit-pty',
    ])
      expect(text).toContain(part);
    expect(text).toContain(`Serial: ${BigInt(`0x${serial_number}`)}`);
  },
);

test.for(['rsa', 'ecdsa', 'ed25519'])(
  'signs with a %s CA key from ssh-keygen in each private key format',
  async (type, context) => {
    if (!hasKeygen) return context.skip('ssh-keygen is not installed');
    const subject = await keyPair(`subject-${type}`, '-t', 'ed25519');
    for (const form of ['RFC4716', 'PEM']) {
      if (form === 'PEM' && type === 'ed25519') continue;
      const name = `authority-${type}-${form}`;
      const public_key = await keyPair(name, '-t', type, '-m', form);
      const engine = await mount({ private_key: read(name), public_key, generate_signing_key: false });
      const { signed_key } = await write(engine, 'sign/people', { public_key: subject, valid_principals: 'ada' });
      const { stdout } = await run('ssh-keygen', ['-l', '-f', file(`${name}.pub`)]);
      expect(await inspectCertificate(signed_key)).toContain(stdout.split(' ')[1]);
    }
  },
);

test('sshd accepts a user certificate only for its principal, and ssh accepts a host certificate', async (context) => {
  if (!hasKeygen || !existsSync(sshd)) return context.skip('openssh-server is not installed');
  if (process.getuid?.() === 0) mkdirSync('/run/sshd', { recursive: true });
  const engine = await mount({ key_type: 'rsa', key_bits: 2048 });
  const ca = (await engine.request('read', 'public_key')).raw?.body.toString() ?? '';
  writeFileSync(file('authority.pub'), Buffer.from((await engine.request('read', 'public_key')).raw?.body ?? []));
  const host = await write(engine, 'sign/people', {
    public_key: await keyPair('host', '-t', 'ed25519'),
    cert_type: 'host',
    valid_principals: 'a.example.com',
  });
  writeFileSync(file('host-cert.pub'), host['signed_key'] ?? '');
  writeFileSync(file('known_hosts'), `@cert-authority *.example.com ${ca}`);
  const port = await freePort();
  const server = await startServer(port);
  const logIn = async (principal: string): Promise<string> => {
    const issued = await write(engine, 'issue/people', { key_type: 'ed25519', valid_principals: principal });
    writeFileSync(file('id'), issued['private_key'] ?? '', { mode: 0o600 });
    writeFileSync(file('id-cert.pub'), issued['signed_key'] ?? '');
    const options = [
      'UserKnownHostsFile=known_hosts',
      'HostKeyAlias=a.example.com',
      'BatchMode=yes',
      'IdentitiesOnly=yes',
    ];
    const flags = ['-F', 'none', '-i', file('id'), '-p', String(port), ...options.flatMap((option) => ['-o', option])];
    const session = run('ssh', [...flags, `${user}@127.0.0.1`, 'echo let in'], { cwd: folder });
    return await session.then(
      ({ stdout }) => stdout,
      (fault: { readonly stderr: string }) => fault.stderr,
    );
  };
  try {
    expect(await logIn(user)).toBe('let in\n');
    expect(await logIn('other-user')).toContain('Permission denied');
  } finally {
    server.kill();
  }
});

async function freePort(): Promise<number> {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const address = server.address();
  await new Promise((resolve) => server.close(resolve));
  return typeof address === 'object' && address !== null ? address.port : 0;
}

async function startServer(port: number): Promise<ChildProcess> {
  const settings = [
    `ListenAddress 127.0.0.1:${port}`,
    `HostKey ${file('host')}`,
    `HostCertificate ${file('host-cert.pub')}`,
    `TrustedUserCAKeys ${file('authority.pub')}`,
    `PidFile ${file('pid')}`,
    'PermitRootLogin yes',
    'PasswordAuthentication no',
    'KbdInteractiveAuthentication no',
    'AuthorizedKeysFile none',
    'StrictModes no',
    'UsePAM no',
  ];
  writeFileSync(file('sshd_config'), `${settings.join('\n')}\n`);
  const server = spawn(sshd, ['-D', '-e', '-f', file('sshd_config')], { stdio: ['ignore', 'ignore', 'pipe'] });
  await new Promise<void>((resolve, reject) => {
    let output = '';
    server.stderr.on('data', (text: Buffer) => {
      output += text.toString();
      if (output.includes('Server listening')) resolve();
    });
    server.once('exit', () => reject(new Error(`sshd exited: ${output}`)));
  });
  return server;
}
