import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { certificate } from '../signed-token/tls-server.fixture.ts';

test('TLS still works in a process that reads a certificate’s names first', () => {
  const script = `
    import { X509Certificate } from 'node:crypto';
    import { namesOf } from './names-of.ts';
    const { commonName } = namesOf(new X509Certificate(${JSON.stringify(certificate)}));
    (await import('node:tls')).createSecureContext();
    process.stdout.write(commonName);`;
  const options = { cwd: import.meta.dirname, input: script, encoding: 'utf8' } as const;
  expect(execFileSync(process.execPath, ['--input-type=module'], options)).toBe('test api server');
});
