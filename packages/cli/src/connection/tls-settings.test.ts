import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { createTerminal, runCli } from '../program/run-cli.fixture.ts';

const cwd = mkdtempSync(join(tmpdir(), 'tls-settings-'));
afterAll(() => rmSync(cwd, { recursive: true }));
for (const command of [
  'req -x509 -newkey ed25519 -nodes -subj /CN=a -keyout a.key -out a.pem',
  'pkey -in a.key -aes128 -passout pass:word -out locked.key',
  'x509 -in a.pem -outform der -out a.cer',
])
  execFileSync('openssl', command.split(' '), { cwd, stdio: 'pipe' });

test.each([
  ['status --client-cert=./a.pem --client-key=./locked.key', 'locked.key has a private key with a passphrase'],
  ['status --client-cert=./a.key --client-key=./a.pem', 'the certificate and the key may be swapped'],
  ['status --ca-cert=./a.key', 'a.key has no PEM certificate'],
  ['run --ca-cert=./a.key --env A=secret/a#b -- true', 'a.key has no PEM certificate'],
  ['write pki/intermediate/set-signed certificate=@./a.cer', 'a.cer is in DER, but the API takes PEM'],
])('lockstep %s names the file and the cause', async (line, message) => {
  const terminal = createTerminal(cwd, { LOCKSTEP_ADDR: 'https://127.0.0.1:1', LOCKSTEP_TOKEN: 'token' });
  const { code, err } = await runCli(line.replaceAll('./', `${cwd}/`), terminal);
  expect(err).toContain(message);
  expect(code).not.toBe(0);
});
