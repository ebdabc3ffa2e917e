import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { TrialAuthority } from '@lockstep/auth/cert/trial-authority.fixture';
import { openRealNode } from '../support/real-node.fixture.ts';
import { expect, test } from 'vitest';
import { aroundCommands, commandsOf } from './page-commands.ts';
import { root } from '../../scripts/source-tree.ts';

const withinMs = 120_000;

test('every command of docs/auth/cert.md does what the page says', { timeout: withinMs }, async () => {
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-cert-'));
  const authority = await TrialAuthority.root('authority', Date.now());
  const web = await authority.issue({ commonName: 'web.example.com' });
  const crl = await authority.crl([], Date.now() + 3_600_000);
  const publisher = createServer((_request, response) => response.end(crl));
  await new Promise<void>((resolve) => {
    publisher.listen(0, '127.0.0.1', resolve);
  });
  const { port } = publisher.address() as { readonly port: number };
  const node = await openRealNode({ hasTls: true });
  try {
    const key = web.signer.key.export({ type: 'pkcs8', format: 'pem' });
    const files = { 'ca.pem': authority.pem, 'web.pem': web.pem, 'web.key': key };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
    const env = {
      ...aroundCommands,
      HOME: folder,
      LOCKSTEP_PROGRAM: join(root, 'packages', 'cli', 'src', 'main.ts'),
      LOCKSTEP_ADDR: node.files.http,
      LOCKSTEP_CACERT: join(dirname(dirname(node.files.configFile)), 'ca.pem'),
      LOCKSTEP_TOKEN: node.rootToken,
      PUBLISHER: `http://127.0.0.1:${port}`,
    };
    const script = commandsOf(readFileSync(join(root, 'docs/auth/cert.md'), 'utf8'));
    const standIn = 'lockstep() { node "$LOCKSTEP_PROGRAM" "$@"; }\n';
    const { stdout } = await promisify(execFile)('bash', ['-c', standIn + script], { cwd: folder, env });
    expect(stdout).toMatch(/^token_policies +\[default web\]$/m);
  } finally {
    await node.close();
    publisher.close();
    rmSync(folder, { recursive: true });
  }
});
