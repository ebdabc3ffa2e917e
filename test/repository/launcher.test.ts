import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

test.each([
  ['v22.30.0', 1],
  ['v24.2.0', 1],
  ['v24.11.0', 1],
  ['v24.20.9', 1],
  ['v25.0.0', 1],
  [process.version, 0],
  ['v24.30.0', 0],
  ['v26.0.0', 0],
])('with only Node %s installed, the packaged command exits with %i', (version, status) => {
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-launcher-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'node'), `#!/bin/sh\necho ${version}\n`, { mode: 0o755 });
  const env = { PATH: `${folder}:/usr/bin:/bin` };
  expect(spawnSync('sh', [join(import.meta.dirname, '../../scripts/package/lockstep.sh')], { env }).status).toBe(
    status,
  );
});
