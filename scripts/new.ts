// `npm run generate -- engine NAME` creates a working engine package and registers it.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { renderEngineFiles, listEngineRegistrationEdits } from './new-engine.ts';
import { repositoryRoot } from './source-tree.ts';

const usage = 'usage: npm run generate -- engine NAME      (one word in lower case, as in `secrets enable NAME`)';

function main([kind, name = '']: readonly string[]): number {
  if (kind !== 'engine' || !/^[a-z][a-z0-9]{1,30}$/.test(name)) {
    console.error(usage);
    return 2;
  }
  if (existsSync(join(repositoryRoot, 'packages', `engine-${name}`))) {
    console.error(`packages/engine-${name} already exists`);
    return 1;
  }
  for (const [path, text] of renderEngineFiles(name)) {
    mkdirSync(dirname(join(repositoryRoot, path)), { recursive: true });
    writeFileSync(join(repositoryRoot, path), text);
    console.log(`wrote    ${path}`);
  }
  for (const { path, before, text } of listEngineRegistrationEdits(name)) {
    const content = readFileSync(join(repositoryRoot, path), 'utf8');
    if (!content.includes(before))
      throw new Error(`${path} has no line ${before.trim()}; register the engine there manually`);
    writeFileSync(
      join(repositoryRoot, path),
      content.replace(before, () => text + before),
    );
    console.log(`extended ${path}`);
  }
  // Link the new package, then update the pnpm and proto lock files.
  const written = [...renderEngineFiles(name).keys()].filter((path) => path.endsWith('.ts'));
  if (!runScript('setup.mjs', '--change-lock') || !runScript('fix.ts', ...written)) return 1;
  console.log(`
Try the new engine:
  npm test -- packages/engine-${name}
  npm start                     then: scripts/lockstep secrets enable ${name}
For the full test suite to pass, add its final facts to test/integration/recordings/scenario.fixture.ts, then run npm run generate -- recording.
Update docs/reference/api.md with npm run generate -- api-docs, and add the engine to ARCHITECTURE.md's code map.`);
  return 0;
}

function runScript(script: string, ...args: readonly string[]): boolean {
  const program = join(import.meta.dirname, script);
  return spawnSync(process.execPath, [program, ...args], { cwd: repositoryRoot, stdio: 'inherit' }).status === 0;
}

process.exitCode = main(process.argv.slice(2));
